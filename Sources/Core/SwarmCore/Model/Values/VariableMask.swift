/// Hides the values of a container's variables, and its other free texts, in texts that others may read.
package struct VariableMask {
    /// What stands for a value that must not be shown.
    package static let hidden = "(hidden)"
    /// Shorter values are too likely to be part of other text by chance.
    private static let bytesMin = 8
    /// After these words, engines quote a variable in ways of their own.
    private static let quotes = ["environment variable", "invalid environment"]

    /// The values by their first `bytesMin` bytes.
    private var values: [UInt64: [[UInt8]]] = [:]

    /// Takes lines such as `NAME=VALUE`, and texts that are hidden as a whole.
    package init(environment: [String], texts: [String] = []) {
        for text in environment.map({ $0.drop { $0 != "=" }.dropFirst() }) + texts.map({ $0[...] })
        {
            let value = Array(text.utf8)
            if value.count >= Self.bytesMin {
                values[Self.key(value[...]), default: []].append(value)
            }
        }
    }

    /// The text with `hidden` for each value, also for one that the end of the text has cut.
    package func apply(to text: String) -> String {
        if values.isEmpty { return text }
        let isCut = text.hasSuffix("…")
        var rest = Array((isCut ? text.dropLast() : text[...]).utf8)[...]
        var out: [UInt8] = []
        while let byte = rest.first {
            let lengths = (rest.count < Self.bytesMin ? [] : values[Self.key(rest)] ?? [])
                .filter { rest.starts(with: $0) || isCut && $0.starts(with: rest) }.map(\.count)
            if let length = lengths.max() {
                out += Self.hidden.utf8
                rest = rest.dropFirst(length)
            } else {
                out.append(byte)
                rest.removeFirst()
            }
        }
        return String(decoding: out, as: UTF8.self) + (isCut ? "…" : "")
    }

    /// The same for an engine's error, which may also quote a short or an escaped value.
    func apply(toError error: String) -> String {
        let start = Self.quotes.compactMap { error.firstRange(of: $0)?.upperBound }.min()
        guard let sign = start.flatMap({ error[$0...].firstIndex(of: "=") }) else {
            return apply(to: error)
        }
        return apply(to: String(error[...sign])) + Self.hidden
    }

    private static func key(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.prefix(bytesMin).reduce(0) { $0 << 8 | UInt64($1) }
    }
}

extension SwarmTask {
    /// The start of the error after failed health checks.
    static let unhealthy = "unhealthy container"

    /// An error of the task without the values of its variables and the like, or what its health check has printed.
    func masked(_ error: String) -> String {
        if error == "" { return error }
        if TaskCondition(error: error) == .unhealthy { return Self.unhealthy }
        let spec = template.value.spec
        return VariableMask(environment: spec.container?.environment ?? [], texts: spec.freeTexts)
            .apply(toError: error)
    }
}

extension TaskSpec {
    /// What an engine may quote in an error, and what is no name, image or mount path.
    fileprivate var freeTexts: [String] {
        guard let container else { return [] }
        let drivers = [logDriver] + container.mounts.map { $0.volume?.driver }
        let maps =
            drivers.compactMap { $0?.options } + networks.map(\.options) + [container.sysctls]
        let lists: [[String]] = [
            container.command, container.arguments, container.groups, container.hosts,
            container.capabilitiesAdded, container.capabilitiesDropped,
            container.healthCheck?.test ?? [], container.dns?.options ?? [],
            container.dns?.search ?? [], container.dns?.nameservers ?? [],
            [container.directory, container.user, container.hostname, container.stopSignal],
            container.mounts.compactMap { $0.tmpfs?.options },
            maps.flatMap { $0.entries.map(\.value) },
        ]
        return Array(lists.joined())
    }
}
