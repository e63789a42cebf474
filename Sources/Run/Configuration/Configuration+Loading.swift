import HTTPAPI
import JSONWire

extension Configuration {
    /// Values of command line flags.
    package struct Flags: Hashable, Sendable {
        package var name: String?
        package var stateDirectory: String?
        package var socket: String?
        /// Empty without the flag.
        package var upstreams: [String] = []
        package var gossipBind: String?
        package var gossipAdvertise: String?
        /// Empty without the flag.
        package var gossipJoin: [String] = []
        package var engine: String?
        package var logLevel: String?

        package init() {}

        var values: [String: JSONValue] {
            var values: [String: JSONValue] = [:]
            values["--name"] = name.map { .string($0) }
            values["--state-dir"] = stateDirectory.map { .string($0) }
            values["--socket"] = socket.map { .string($0) }
            if !upstreams.isEmpty { values["--upstream"] = .strings(upstreams) }
            values["--gossip-bind"] = gossipBind.map { .string($0) }
            values["--gossip-advertise"] = gossipAdvertise.map { .string($0) }
            if !gossipJoin.isEmpty { values["--gossip-join"] = .strings(gossipJoin) }
            values["--engine"] = engine.map { .string($0) }
            values["--log-level"] = logLevel.map { .string($0) }
            return values
        }
    }

    /// Properties of the host that defaults depend on.
    package struct Surroundings: Hashable, Sendable {
        package var environment: [String: String]
        package var isRoot: Bool
        package var hostName: String

        package init(environment: [String: String], isRoot: Bool, hostName: String) {
            self.environment = environment
            self.isRoot = isRoot
            self.hostName = hostName
        }
    }

    /// Merges flags, environment, file and defaults, in this order of precedence.
    ///
    /// Unknown keys, wrong types and invalid values are errors, even where another source
    /// overrides them. So is an unknown variable that begins with the name of a section. Any other
    /// unknown `WAGGLE_` variable causes a warning, since container engines generate such names
    /// for a service called `waggle`. Relative paths of zone files start at the folder of the file
    /// that names them.
    ///
    /// Throws: `ConfigurationError` for the first fault.
    package static func load(
        file: String?,
        flags: Flags,
        surroundings: Surroundings,
        readFile: (_ path: String) throws -> [UInt8]
    ) throws(ConfigurationError) -> Configuration {
        var document = ConfigurationDocument(file: file)
        if let file { try document.read(file, readFile) }
        let ofFile = document
        let warnings = try document.overlay(environment: surroundings.environment)
        if document.hidesValue { _ = try read(ofFile, .unfailing) }
        let ofEnvironment = document
        document.overlay(flags: flags.values)
        if document.hidesValue { _ = try read(ofEnvironment, .unfailing) }
        var configuration = try read(document, surroundings)
        configuration.warnings = warnings
        return configuration
    }

    private static func read(
        _ document: ConfigurationDocument,
        _ surroundings: Surroundings
    ) throws(ConfigurationError) -> Configuration {
        do {
            var reader = ConfigurationReader(document: document, surroundings: surroundings)
            return try reader.configuration()
        } catch {
            throw .field(document.source(of: error.path), error)
        }
    }
}

extension Configuration.Surroundings {
    /// Surroundings in which every default is valid, to check values that another source
    /// overrides.
    fileprivate static let unfailing = Self(environment: [:], isRoot: true, hostName: "n")
}
