import JSONWire
package import SwarmCore

/// A request to the Docker Engine API, without its transport.
package struct DockerRequest: Sendable {
    /// In upper case; HEAD counts as GET.
    package let method: String
    /// The decoded segments of the path after the version.
    package private(set) var path: [String]
    package private(set) var route: DockerRoute
    package var version: DockerVersion
    /// Whether the path began with the version.
    package private(set) var namesVersion = false
    package var query: [(name: String, value: String)]
    /// Such as `application/json`; empty if there is no such header.
    package var contentType: String
    /// The value of `X-Registry-Auth`: credentials for a registry, in JSON and base64.
    package var registryAuth: String?
    package var body: [UInt8]

    /// `path` has all segments, with or without a version such as `v1.50`.
    ///
    /// Throws: `DockerFault` for a version that is not among `versions`.
    package init(
        method: String,
        path: [String],
        query: [(name: String, value: String)] = [],
        contentType: String = "",
        registryAuth: String? = nil,
        body: [UInt8] = [],
        versions: ClosedRange<DockerVersion> = DockerVersion.own
    ) throws(DockerFault) {
        self.method = method
        self.path = path
        self.query = query
        self.contentType = contentType
        // Docker takes an empty header for none.
        self.registryAuth = registryAuth == "" ? nil : registryAuth
        self.body = body
        version = versions.upperBound
        route = DockerRoute(method: method, path: path)
        guard let named = DockerVersion(in: path) else { return }
        try named.check(in: versions)
        version = named
        namesVersion = true
        self.path.removeFirst()
    }

    /// Replaces one segment of the path, such as the name of a container.
    package mutating func replaceSegment(at place: Int, with text: String) {
        path[place] = text
        route = DockerRoute(method: method, path: path)
    }

    /// What precedes the path for an engine that serves these versions, such as `/v1.41`.
    ///
    /// Empty if the client named none and the engine's newest will do: podman's own routes have
    /// another kind of version.
    package func prefix(for served: ClosedRange<DockerVersion>) -> String {
        let nearest = min(max(version, served.lowerBound), served.upperBound)
        return namesVersion || nearest < served.upperBound ? "/v\(nearest)" : ""
    }

    /// The value of a parameter; nil if it is absent.
    func parameter(_ name: String) -> String? { query.first { $0.name == name }?.value }

    /// A parameter that is true unless it is absent, empty, `0`, `no`, `false` or `none`.
    func flag(_ name: String) -> Bool {
        !["", "0", "no", "false", "none"].contains((parameter(name) ?? "").lowercased())
    }

    /// A parameter that must be written as a Boolean of Go.
    func strictFlag(_ name: String) throws(DockerFault) -> Bool {
        let text = parameter(name) ?? ""
        if ["1", "t", "T", "TRUE", "true", "True"].contains(text) { return true }
        if ["", "0", "f", "F", "FALSE", "false", "False"].contains(text) { return false }
        throw DockerFault(
            400,
            "invalid value for \(name): \(text): strconv.ParseBool: parsing \"\(text)\": "
                + "invalid syntax"
        )
    }

    /// A time in the query; nil if there is none.
    package func time(_ name: String) throws(DockerFault) -> Timestamp? {
        let text = parameter(name) ?? ""
        if text == "" || text == "0" { return nil }
        guard let time = ClientTime.timestamp(text) else {
            throw DockerFault(400, "invalid value for \"\(name)\": \(text)")
        }
        return time
    }

    /// The body as an object; an empty body is an empty object.
    func object() throws(DockerFault) -> Fields {
        guard !body.isEmpty else { return try Fields(.null) }
        let type = contentType.prefix { $0 != ";" }
        guard type.lowercased() == "application/json" else {
            throw DockerFault(
                400,
                "unsupported Content-Type header (\(contentType)): must be 'application/json'"
            )
        }
        let value: JSONValue
        do throws(JSONError) {
            value = try JSONValue(parsing: body, limits: .request)
        } catch {
            if case .trailing = error.reason {
                throw DockerFault(400, "unexpected content after JSON")
            }
            throw DockerFault(400, "invalid JSON: \(error)")
        }
        return try Fields(value)
    }
}

/// A version of the Docker Engine API, such as 1.50.
package struct DockerVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let major: UInt32
    package let minor: UInt32

    package static let oldest = DockerVersion(major: 1, minor: 24)
    package static let newest = DockerVersion(major: 1, minor: 51)
    /// What a node serves with any engine; it also serves the other versions of its engine.
    package static let own = oldest...newest

    package init(major: UInt32, minor: UInt32) {
        self.major = major
        self.minor = minor
    }

    /// Returns nil unless the text is two numbers with a dot.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, let major = UInt32(parts[0]), let minor = UInt32(parts[1]) else {
            return nil
        }
        self.init(major: major, minor: minor)
    }

    /// The version with which a path begins, such as `v1.50`; nil if it has none.
    package init?(in path: [String]) {
        guard let first = path.first, first.hasPrefix("v") else { return nil }
        self.init(first.dropFirst())
    }

    package var description: String { "\(major).\(minor)" }

    package static func < (left: DockerVersion, right: DockerVersion) -> Bool {
        (left.major, left.minor) < (right.major, right.minor)
    }

    fileprivate func check(in versions: ClosedRange<DockerVersion>) throws(DockerFault) {
        if self < versions.lowerBound {
            throw DockerFault(
                400,
                "client version \(self) is too old. Minimum supported API version is "
                    + "\(versions.lowerBound), please upgrade your client to a newer version"
            )
        }
        if self > versions.upperBound {
            throw DockerFault(
                400,
                "client version \(self) is too new. Maximum supported API version is "
                    + "\(versions.upperBound)"
            )
        }
    }
}
