import Base
import HTTPAPI
import JSONWire

/// The configuration file with the environment and flags merged into it, and the source of each
/// value.
struct ConfigurationDocument {
    /// Variables without a key: the socket for commands, and the executable for tests.
    private static let otherVariables = [APISocketPath.variable, "WAGGLE_BIN"]

    private(set) var root: JSONValue = .object([])
    private let file: String?
    /// Sources by dotted path; a missing path came from the file.
    private var sources: [String: ConfigurationError.Source] = [:]
    /// Whether an environment variable or flag has replaced another value.
    private(set) var hidesValue = false

    init(file: String?) {
        self.file = file
    }

    /// The folder of the file with its trailing slash, where relative paths start; empty for the
    /// working directory.
    var folder: String {
        guard let file, let slash = file.lastIndex(of: "/") else { return "" }
        return String(file[...slash])
    }

    /// Whether the value of this key comes from the file and not from a variable or flag.
    func isFromFile(_ dotted: String) -> Bool { sources[dotted] == nil }

    /// The source of the value at a path, which may continue below a key: `dns.upstreams[2].from`.
    func source(of path: String) -> ConfigurationError.Source {
        let key = sources.keys.first { key in
            path == key || path.hasPrefix(key + "[") || path.hasPrefix(key + ".")
        }
        if let key, let source = sources[key] { return source }
        return file.map { .file($0) } ?? .machine
    }

    mutating func read(
        _ file: String,
        _ readFile: (String) throws -> [UInt8]
    ) throws(ConfigurationError) {
        let bytes: [UInt8]
        do {
            bytes = try readFile(file)
        } catch {
            throw .unreadable(file: file, why: "\(error)")
        }
        do {
            root = try JSONValue(file: bytes)
        } catch {
            throw .malformed(file: file, error)
        }
    }

    /// Merges the variables into the document and returns warnings.
    ///
    /// Throws: `.unknownVariable` and `.contradiction`.
    mutating func overlay(environment: [String: String]) throws(ConfigurationError) -> [String] {
        for key in ConfigurationKey.all {
            guard let text = environment[key.variable] else { continue }
            // The systemd unit sets this one, which must not undo `"gossip": null`.
            if key.dotted == "gossip.loopbackPort", root["gossip"] == .null { continue }
            set(key, key.value(of: text), source: .variable(key.variable))
        }
        try overlaySocket(environment)
        var warnings: [String] = []
        for name in environment.keys.sorted() where name.hasPrefix("WAGGLE_") {
            let isKnown = ConfigurationKey.all.contains { $0.variable == name }
            if isKnown || Self.otherVariables.contains(name) { continue }
            let section = ConfigurationKey.sections.first { section in
                let prefix = ConfigurationKey.variable([section])
                return name == prefix || name.hasPrefix(prefix + "_")
            }
            guard let section else {
                warnings.append("unknown environment variable \(name) is ignored")
                continue
            }
            let allowed = ConfigurationKey.all.filter { $0.path.first == section }
            throw .unknownVariable(name, allowed: allowed.map(\.variable))
        }
        return warnings
    }

    /// `WAGGLE_SOCKET` names the socket for all commands, and thus for the daemon too.
    private mutating func overlaySocket(
        _ environment: [String: String]
    ) throws(ConfigurationError) {
        let common = APISocketPath.variable
        guard let path = environment[common], !path.isEmpty else { return }
        for key in ConfigurationKey.all where key.dotted == "api.socket" {
            if let own = environment[key.variable], own != path {
                throw .contradiction(common, key.variable)
            }
            set(key, .string(path), source: .variable(common))
        }
    }

    /// Merges the values of flags into the document.
    mutating func overlay(flags: [String: JSONValue]) {
        let known = ConfigurationKey.all.compactMap(\.flag)
        assert(flags.keys.allSatisfy(known.contains), "a flag without a key: \(flags.keys)")
        for key in ConfigurationKey.all {
            guard let flag = key.flag, let value = flags[flag] else { continue }
            set(key, value, source: .flag(flag))
        }
    }

    private mutating func set(
        _ key: ConfigurationKey,
        _ value: JSONValue,
        source: ConfigurationError.Source
    ) {
        guard let changed = Self.setting(value, at: key.path[...], in: root) else { return }
        let hidden = key.path.reduce(Optional(root)) { parent, name in parent?[name] }
        if hidden != nil { hidesValue = true }
        root = changed
        sources[key.dotted] = source
    }

    /// `parent` with `value` at `path`; nil if the path crosses a value that is no object, which
    /// decoding then reports as an error of the file.
    private static func setting(
        _ value: JSONValue,
        at path: ArraySlice<String>,
        in parent: JSONValue
    ) -> JSONValue? {
        guard let key = path.first else { return value }
        guard case .object = parent else { return nil }
        var changed = parent
        var child = parent[key] ?? .object([])
        if child == .null, ConfigurationKey.nullable.contains(key) { child = .object([]) }
        guard let inner = setting(value, at: path.dropFirst(), in: child) else { return nil }
        changed[key] = inner
        return changed
    }
}
