import Base
import HTTPAPI
import JSONWire
import Names

extension ConfigurationReader {
    func dns(_ root: inout ObjectReader) throws(FieldError) -> Configuration.DNS {
        var reader = try section("dns", of: &root)
        let upstreams = try reader.value("upstreams").map { value throws(FieldError) in
            try Self.upstreams(value, path: reader.path(of: "upstreams"))
        }
        let profile: Configuration.DNS.Profile = try choice("profile", of: &reader) ?? .waggle
        var faults: [String] = []
        var dns = Configuration.DNS(
            upstreams: upstreams,
            domains: try domains(&reader, &faults),
            profile: profile,
            ttl: try ttl(&reader, profile: profile),
            zoneFiles: try zoneFiles(&reader),
            forwardLimit: try reader.int("forwardLimit", in: 1...65535) ?? 1024,
            cacheEntries: try reader.int("cacheEntries", in: 0...Self.cacheEntriesMax) ?? 10000,
            threads: try reader.int("threads", in: 1...Self.threadsMax) ?? 1,
            external: try external(&reader)
        )
        try reader.finish()
        dns.faults = faults
        return dns
    }

    private func external(_ dns: inout ObjectReader) throws(FieldError) -> Configuration.External? {
        var reader = try section("external", of: &dns)
        let wanted = "a domain name of up to 100 characters, such as swarm.example.com"
        let zone = try reader.parsed("zone", as: wanted) { text in
            NameRule.typed(text).flatMap { $0.utf8.count <= 100 ? try? DomainName($0) : nil }
        }
        let listen = try reader.parsed("listen", as: "ADDRESS:PORT, such as 0.0.0.0:5353") { text in
            SocketEndpoint(text).flatMap { $0.port == 0 ? nil : $0 }
        }
        let rateLimit = try reader.int("rateLimit", in: 0...10_000_000)
        try reader.finish()
        if zone == nil, listen != nil || rateLimit != nil {
            throw FieldError(
                path: reader.path(of: "zone"),
                .wrong(found: "nothing", allowed: wanted)
            )
        }
        return zone.map { .init(zone: $0, listen: listen, rateLimit: rateLimit ?? 1_000) }
    }

    /// dockerd's answers have a TTL of 600 s; ours are shorter, because tasks change often.
    private func ttl(
        _ dns: inout ObjectReader,
        profile: Configuration.DNS.Profile
    ) throws(FieldError) -> Configuration.TTL {
        var reader = try section("ttl", of: &dns)
        let range = 0...Self.ttlSecondsMax
        let standard = profile == .docker ? (task: 600, vip: 600) : (task: 5, vip: 30)
        let ttl = Configuration.TTL(
            task: UInt32(try reader.seconds("task", in: range) ?? standard.task),
            vip: UInt32(try reader.seconds("vip", in: range) ?? standard.vip),
            negative: UInt32(try reader.seconds("negative", in: range) ?? 5)
        )
        try reader.finish()
        return ttl
    }

    private func domains(
        _ dns: inout ObjectReader,
        _ faults: inout [String]
    ) throws(FieldError) -> [Configuration.DomainRule] {
        var reader = try section("domains", of: &dns)
        var (rules, seen) = ([Configuration.DomainRule](), Set<DomainName>())
        let plain = Set(reader.keys.compactMap { try? DomainName($0) })
        for key in reader.keys {
            let (path, typed, literal) = (
                reader.path(of: key), DomainKey(key), try? DomainName(key)
            )
            let found = JSONValue.string(key).shown
            guard literal != nil || typed.advice == nil else {
                throw FieldError(path: path, .wrong(found: found, allowed: "a domain name as key"))
            }
            if let literal, !seen.insert(literal).inserted {
                throw FieldError(path: path, .wrong(found: "\(found) again", allowed: "each once"))
            }
            guard let value = reader.value(key) else { continue }
            let upstreams = try Self.upstreams(value, path: path)
            guard !upstreams.isEmpty else {
                throw reader.wrong(key, value, "a list of one upstream or more")
            }
            if let advice = typed.advice {
                faults.append("dns.domains: no name is under \(found); \(advice)")
            }
            for domain in typed.domains {
                if rules.contains(where: { $0.domain == domain })
                    || domain != literal && plain.contains(domain)
                {
                    faults.append(
                        "dns.domains: \(found) names \(domain) again; keep one entry for it"
                    )
                } else {
                    rules.append(Configuration.DomainRule(domain: domain, upstreams: upstreams))
                }
            }
        }
        return rules
    }

    /// Reads a list of upstreams, or a single one.
    private static func upstreams(
        _ value: JSONValue,
        path: String
    ) throws(FieldError) -> [UpstreamChoice] {
        guard case .array(let elements) = value else {
            return [try UpstreamChoice(value, path: path)]
        }
        var upstreams: [UpstreamChoice] = []
        for (index, element) in elements.enumerated() {
            let upstream = try UpstreamChoice(element, path: "\(path)[\(index)]")
            guard !upstreams.contains(upstream) else {
                let found = "\(element.shown) again"
                throw FieldError(
                    path: "\(path)[\(index)]",
                    .wrong(found: found, allowed: "no duplicates")
                )
            }
            upstreams.append(upstream)
        }
        return upstreams
    }

    private func zoneFiles(
        _ dns: inout ObjectReader
    ) throws(FieldError) -> [Configuration.ZoneFile] {
        let path = dns.path(of: "zoneFiles")
        guard let value = dns.value("zoneFiles") else { return [] }
        // A single value counts as a list.
        guard case .array(let elements) = value else { return [try zoneFile(value, path: path)] }
        var files: [Configuration.ZoneFile] = []
        var seen: Set<Configuration.ZoneFile> = []
        for (index, element) in elements.enumerated() {
            let file = try zoneFile(element, path: "\(path)[\(index)]")
            guard seen.insert(file).inserted else {
                let found = "\(element.shown) again"
                throw FieldError(
                    path: "\(path)[\(index)]",
                    .wrong(found: found, allowed: "no duplicates")
                )
            }
            files.append(file)
        }
        guard files.count <= Self.zoneFilesMax else {
            throw dns.wrong("zoneFiles", value, "a list of at most \(Self.zoneFilesMax)")
        }
        return files
    }

    private static let zoneFilesMax = 1024

    /// Reads a path, or an object with a zone and a path.
    private func zoneFile(
        _ value: JSONValue,
        path: String
    ) throws(FieldError) -> Configuration.ZoneFile {
        if case .string(let text) = value {
            if let file = zonePath(text) { return .init(path: file) }
            throw FieldError(path: path, .wrong(found: value.shown, allowed: "the path of a file"))
        }
        guard case .object = value else {
            throw FieldError(path: path, .wrong(found: value.shown, allowed: Self.zoneFileWanted))
        }
        var reader = try ObjectReader(value, path: path)
        let wanted = "the zone's name, such as x.example"
        let zone = try reader.parsed("zone", as: wanted) { text in
            (try? DomainName(text)).flatMap { $0.isRoot ? nil : $0 }
        }
        let file = try reader.parsed("file", as: "the path of a file") { zonePath($0) }
        try reader.finish()
        guard let zone else { throw reader.missing("zone", allowed: wanted) }
        guard let file else { throw reader.missing("file", allowed: "the path of a file") }
        return Configuration.ZoneFile(path: file, zone: zone)
    }

    private static let zoneFileWanted =
        #"the path of a file, or {"zone": "x.example", "file": PATH}"#

    /// Resolves a path relative to the file that names it; nil for an invalid path.
    private func zonePath(_ text: String) -> String? {
        if text.isEmpty || text.utf8.contains(0) { return nil }
        let folder = document.isFromFile("dns.zoneFiles") ? document.folder : ""
        return text.hasPrefix("/") ? text : folder + text
    }
}
