import Base
package import JSONWire
package import SwarmCore

/// The filters of a prune of networks, containers or images.
package struct PruneFilter: Sendable {
    private let filters: Filters
    private let createdBefore: Timestamp?

    /// Throws: `DockerFault` for a filter that Docker refuses too.
    package init(_ request: DockerRequest, at now: Timestamp) throws(DockerFault) {
        filters = try Filters(
            request,
            allowed: Set(
                ["label", "label!", "until"]
                    + (request.route == .image(.prune) ? ["dangling"] : [])
            )
        )
        createdBefore = try filters.values("until").map { text throws(DockerFault) in
            if let time = ClientTime.timestamp(text) { return time }
            guard let age = Duration(go: text) else {
                throw DockerFault(400, "invalid filter 'until=\(text)'")
            }
            return now.advanced(by: .zero - age)
        }.min()
    }

    /// Whether a prune of images removes those with a tag too.
    package var removesTagged: Bool {
        filters.values("dangling").contains { ["false", "0"].contains($0) }
    }

    /// Whether an unused object is removed.
    func admits(_ labels: Labels, created: Timestamp) -> Bool {
        filters.admits(labels: labels)
            && (filters.values("label!").isEmpty || !filters.admits(labels: labels, key: "label!"))
            && createdBefore.map { created < $0 } ?? true
    }

    /// Whether a stopped container or an unused image of the engine's list is removed.
    package func admits(container: JSONValue) -> Bool {
        var labels = Labels()
        for label in container["Labels"]?.objectValue ?? [] {
            labels[label.key] = label.value.stringValue ?? ""
        }
        // The list has whole seconds; in doubt the container stays.
        let seconds = Int64(UInt32(clamping: container["Created"]?.intValue ?? 0))
        return admits(labels, created: Timestamp(nanoseconds: (seconds + 1) * 1_000_000_000))
    }
}

/// The filters of `docker volume prune`.
package struct VolumePruneFilter: Sendable {
    /// Whether the prune is for named volumes too, as each one was before API 1.42.
    private let removesNamed: Bool
    private let filters: Filters

    /// Throws: `DockerFault` for a filter that Docker refuses too.
    package init(_ request: DockerRequest) throws(DockerFault) {
        filters = try Filters(request, allowed: ["all", "label", "label!"])
        removesNamed =
            request.version < DockerVersion(major: 1, minor: 42)
            || filters.values("all").contains { ["true", "1", "t"].contains($0.lowercased()) }
    }

    /// Whether an unused volume with these labels is removed.
    package func admits(_ own: [String: String]) -> Bool {
        guard removesNamed || own["com.docker.volume.anonymous"] != nil else { return false }
        var labels = Labels()
        for key in own.keys.sorted() { labels[key] = own[key] }
        return filters.admits(labels: labels)
            && (filters.values("label!").isEmpty || !filters.admits(labels: labels, key: "label!"))
    }
}
