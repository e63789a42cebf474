import Base
package import JSONWire
package import Names

extension ServicePort {
    static let wanted = "PROTO:NAME:PORT such as tcp:http:8080, with tcp, udp or sctp"

    /// `tcp:http:8080` yields `_http._tcp.SERVICE` SRV records; the name is a label of at most 62 bytes.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 3, let transport = Transport(rawValue: parts[0].lowercased()),
            parts[1].utf8.count < NameRule.labelBytesMax, NameRule.isLabel(parts[1].utf8),
            parts[2].utf8.allSatisfy({ (48...57).contains($0) }),
            let port = UInt16(parts[2]), port > 0
        else { return nil }
        // `_http` is how the SRV name has it.
        let name = parts[1].dropFirst(
            parts[1].count > 1 && parts[1].first == "_" && parts[1].dropFirst().first != "_" ? 1 : 0
        )
        self.init(transport: transport, name: String(name), port: port)
    }
}

extension EndpointRequest {
    /// Throws: `FieldError` for an unknown or missing key, a wrong type or an invalid value.
    package init(_ value: JSONValue, path: String = "", isStored: Bool = false) throws(FieldError) {
        var reader = try ObjectReader(value, path: path)
        reader.isStored = isStored
        let network = try reader.requiredName("network")
        self.init(network: network, name: try reader.requiredName("name"))
        try readAddresses(&reader)
        service = try reader.name("service")
        serviceID = try reader.id("serviceId")
        aliases = try Self.names(&reader, "alias", "aliases")
        taskAliases = try Self.names(&reader, "taskAlias", "taskAliases")
        containerID = try reader.parsed("containerId", as: NameRule.containerWanted) {
            NameRule.isContainerID($0) ? $0.lowercased() : nil
        }
        ports = try reader.list("port", plural: "ports", as: ServicePort.wanted) { ServicePort($0) }
        id = try reader.id("id")
        tie = try Self.tie(&reader)
        check = try Self.check(&reader)
        try reader.finish()
        if target == nil { try requireAddress(reader) } else { try requireOnlyTarget(reader) }
        try requireService(reader)
    }

    private mutating func readAddresses(_ reader: inout ObjectReader) throws(FieldError) {
        ip = try Self.ipv4(&reader, "ip")
        ip6 = try Self.ipv6(&reader, "ip6")
        findsAddress = try reader.bool("findAddress") ?? false
        target = try reader.parsed("target", as: "a host name; an address belongs in ip or ip6") {
            NameRule.typed($0).flatMap { IPv4Address($0) == nil ? $0 : nil }
        }
        vip = try Self.ipv4(&reader, "vip")
        vip6 = try Self.ipv6(&reader, "vip6")
    }

    private func requireAddress(_ reader: ObjectReader) throws(FieldError) {
        let given = ip != nil ? "ip" : ip6 != nil ? "ip6" : nil
        guard findsAddress else {
            if given == nil { throw reader.missing("ip", allowed: "an IPv4 address") }
            return
        }
        let path = reader.path(of: "findAddress")
        if let given { throw FieldError(path: path, .conflict(with: reader.path(of: given))) }
        switch tie {
        case .sandbox, .pid: return
        case .none, .ttl:
            throw reader.missing("sandbox", allowed: "a sandbox or a pid together with \(path)")
        }
    }

    private func requireOnlyTarget(_ reader: ObjectReader) throws(FieldError) {
        let others = [
            ("ip", ip != nil), ("ip6", ip6 != nil), ("findAddress", findsAddress),
            ("service", service != nil),
            ("serviceId", serviceID != nil), ("vip", vip != nil), ("vip6", vip6 != nil),
            ("port", !ports.isEmpty), ("check", check != nil),
        ]
        guard let (key, _) = others.first(where: \.1) else { return }
        throw FieldError(path: reader.path(of: key), .conflict(with: reader.path(of: "target")))
    }

    private static func ipv4(
        _ reader: inout ObjectReader,
        _ key: String
    ) throws(FieldError) -> IPv4Address? {
        try reader.parsed(key, as: "an IPv4 address") { text in
            IPv4Address(text).flatMap { IPAddress.v4($0).isUnspecified ? nil : $0 }
        }
    }

    private static func ipv6(
        _ reader: inout ObjectReader,
        _ key: String
    ) throws(FieldError) -> IPv6Address? {
        try reader.parsed(key, as: "an IPv6 address") { text in
            IPv6Address(text).flatMap { IPAddress.v6($0).isUnspecified ? nil : $0 }
        }
    }

    private static func names(
        _ reader: inout ObjectReader,
        _ key: String,
        _ plural: String
    ) throws(FieldError) -> [String] {
        try reader.list(key, plural: plural, as: NameRule.nameWanted) {
            NameRule.typed($0)
        }
    }

    private static func check(_ reader: inout ObjectReader) throws(FieldError) -> EndpointCheck? {
        let wanted = "tcp:PORT, http:PORT/PATH or https:PORT/PATH"
        var check = try reader.parsed("check", as: wanted) { EndpointCheck($0) }
        if let seconds = try reader.seconds("checkInterval", in: EndpointCheck.intervals) {
            if check == nil { throw reader.missing("check", allowed: wanted) }
            check?.intervalSeconds = seconds
        }
        guard let host = try reader.name("checkHost") else { return check }
        guard let kind = check?.kind else {
            throw reader.missing("check", allowed: "http:PORT/PATH or https:PORT/PATH")
        }
        if kind == .tcp {
            throw FieldError(path: reader.path(of: "checkHost"), .conflict(with: "a TCP check"))
        }
        check?.host = host
        return check
    }

    private static func tie(_ reader: inout ObjectReader) throws(FieldError) -> Tie {
        let sandbox = try reader.name("sandbox")
        let pid = try reader.int("pid", in: 1...SandboxRequest.pidMax)
        let ttl = try reader.seconds("ttl", in: 1...ttlSecondsMax)
        var ties: [(key: String, tie: Tie)] = []
        if let sandbox { ties.append(("sandbox", .sandbox(sandbox))) }
        if let pid { ties.append(("pid", .pid(pid))) }
        if let ttl { ties.append(("ttl", .ttl(ttl))) }
        if ties.count > 1 {
            throw FieldError(
                path: reader.path(of: ties[1].key),
                .conflict(with: reader.path(of: ties[0].key))
            )
        }
        return ties.first?.tie ?? .none
    }

    /// Checks that a service is named if other fields describe one.
    private func requireService(_ reader: ObjectReader) throws(FieldError) {
        guard service == nil else { return }
        let needs = [
            ("serviceId", serviceID != nil), ("vip", vip != nil), ("vip6", vip6 != nil),
            ("port", !ports.isEmpty),
        ]
        if let need = needs.first(where: { $0.1 }) {
            throw reader.missing(
                "service",
                allowed: "a service's name together with \(reader.path(of: need.0))"
            )
        }
    }

    /// The body that `init(_:path:)` reads, without missing values.
    package var json: JSONValue {
        var json: JSONValue = ["network": .string(network), "name": .string(name)]
        let texts: [(String, String?)] = [
            ("ip", ip?.description), ("ip6", ip6?.description), ("service", service),
            ("serviceId", serviceID), ("vip", vip?.description), ("vip6", vip6?.description),
            ("containerId", containerID), ("id", id), ("target", target),
            ("checkHost", check?.host),
        ]
        for (key, text) in texts {
            json[key] = text.map { .string($0) }
        }
        if findsAddress { json["findAddress"] = .bool(true) }
        json["check"] = check.map { .string("\($0)") }
        json["checkInterval"] = check.map { .integer($0.intervalSeconds) }
        if !aliases.isEmpty { json["alias"] = .strings(aliases) }
        if !taskAliases.isEmpty { json["taskAlias"] = .strings(taskAliases) }
        if !ports.isEmpty { json["port"] = .strings(ports.map { $0.description }) }
        switch tie {
        case .none: break
        case .sandbox(let name): json["sandbox"] = .string(name)
        case .pid(let pid): json["pid"] = .integer(pid)
        case .ttl(let seconds): json["ttl"] = .integer(seconds)
        }
        return json
    }
}
