import SwarmCore
import Base
import HTTPAPI
import JSONWire

extension ConfigurationReader {
    func gossip(_ root: inout ObjectReader) throws(FieldError) -> Configuration.Gossip? {
        if root.isNull("gossip") { return nil }
        var reader = try section("gossip", of: &root)
        let bind = try endpoint("bind", of: &reader)
        let advertise = try advertised(&reader, port: bind?.port ?? Self.gossipPort)
        let join = try reader.list("join", as: GossipRoute.addressWanted) {
            SeedAddress($0, defaultPort: Self.gossipPort).flatMap(Self.reachable)
        }
        guard join.count <= GossipRoute.addressesMax else {
            throw FieldError(
                path: reader.path(of: "join"),
                .wrong(
                    found: "\(join.count) of them",
                    allowed: "\(GossipRoute.addressesMax) at most"
                )
            )
        }
        let profile: Configuration.Gossip.Profile = try choice("profile", of: &reader) ?? .lan
        let delegate: Configuration.Gossip.Delegate =
            try choice("delegate", of: &reader) ?? .networkdb
        let keys = try keys(&reader)
        let isInsecure = try reader.bool("insecure") ?? false
        let loopbackPort = try reader.int("loopbackPort", in: 0...65_535).map { UInt16($0) }
        try reader.finish()
        // Secure default: listen on loopback only, unless other nodes are configured.
        let isAlone = advertise == nil && join.isEmpty && keys.isEmpty
        let speaksV6 =
            advertise?.address.isV6
            ?? (join.contains(where: \.isV6) && !join.contains(where: \.isV4))
        // `::` also accepts IPv4.
        let all: IPAddress = speaksV6 ? .v6(IPv6Address(high: 0, low: 0)) : .v4(IPv4Address(0))
        let address = isAlone ? .v4(IPv4Address(127, 0, 0, 1)) : all
        let port = isAlone ? loopbackPort ?? Self.gossipPort : Self.gossipPort
        var gossip = Configuration.Gossip(
            bind: bind ?? SocketEndpoint(address: address, port: port),
            isExplicit: bind != nil || !isAlone,
            advertise: advertise,
            join: join,
            profile: profile,
            delegate: delegate,
            keys: keys
        )
        gossip.isInsecure = isInsecure
        return gossip
    }

    /// Keys are secret, so errors contain their position and length but not their text.
    private func keys(
        _ gossip: inout ObjectReader
    ) throws(FieldError) -> [Configuration.GossipKey] {
        var keys: [Configuration.GossipKey] = []
        for (index, text) in (try gossip.strings("keys") ?? []).enumerated() {
            let path = "\(gossip.path(of: "keys"))[\(index)]"
            let bytes = Base64.decode(text) ?? []
            guard [16, 24, 32].contains(bytes.count) else {
                let wanted = "base64 of 16, 24 or 32 bytes"
                let found = "a string of \(text.count) characters"
                throw FieldError(path: path, .wrong(found: found, allowed: wanted))
            }
            let key = Configuration.GossipKey(bytes: bytes)
            guard !keys.contains(key) else {
                throw FieldError(
                    path: path,
                    .wrong(found: "a key again", allowed: "each key once")
                )
            }
            guard keys.count < 16 else {
                throw FieldError(path: path, .wrong(found: "a 17th key", allowed: "16 at most"))
            }
            keys.append(key)
        }
        return keys
    }

    func cluster(_ root: inout ObjectReader) throws(FieldError) -> Configuration.Cluster? {
        guard root.value("cluster") != nil, !root.isNull("cluster") else { return nil }
        var reader = try section("cluster", of: &root)
        let any = SocketEndpoint(address: .v4(IPv4Address(0)), port: Self.clusterPort)
        let listen = try endpoint("listen", of: &reader) ?? any
        let cluster = Configuration.Cluster(
            listen: listen,
            advertise: try advertised(&reader, port: listen.port),
            begins: try reader.bool("init") ?? false
        )
        try reader.finish()
        return cluster
    }

    func overlay(_ root: inout ObjectReader) throws(FieldError) -> Configuration.Overlay {
        var reader = try section("overlay", of: &root)
        let balances = try reader.bool("balance") ?? false
        let limitsForwarding = try reader.bool("limitForwarding") ?? true
        let outboundIPv6 = try reader.bool("outboundIPv6") ?? false
        let isEncrypted = try reader.bool("encrypted") ?? true
        let isGiven = reader.value("publish") != nil
        let wanted = "subnets such as 10.9.0.0/16, or 0.0.0.0/0 and ::/0 for all addresses"
        let publish = try reader.list("publish", as: wanted) { CIDR($0) }
        let gateway = try reader.parsed("gatewaySubnet", as: "an IPv4 subnet from /8 to /28") {
            text in
            CIDR(text).flatMap { !$0.network.isV6 && (8...28).contains($0.prefixBits) ? $0 : nil }
        }
        try reader.finish()
        let everywhere = CIDR(around: .v4(IPv4Address(0)), prefixBits: 0).map { [$0] } ?? []
        return Configuration.Overlay(
            balances: balances,
            publish: isGiven ? publish : everywhere,
            limitsForwarding: limitsForwarding,
            gatewaySubnet: gateway,
            outboundIPv6: outboundIPv6,
            isEncrypted: isEncrypted,
            isPublishChosen: isGiven
        )
    }

    func engine(
        _ root: inout ObjectReader
    ) throws(FieldError) -> (socket: Configuration.Engine, allowed: Configuration.Allowed) {
        if root.isNull("engine") { return (.absent, .init()) }
        var reader = try section("engine", of: &root)
        let socket = try reader.absolutePath("socket")
        let wanted = "paths such as /dev/dri or /dev/ttyUSB*"
        let devices = try reader.list("devices", as: wanted) { path in
            path.hasPrefix("/dev/") && path.last != "/" && !path.contains("..") ? path : nil
        }
        let options = SecurityOption.allCases.filter(\.loosens).map(\.rawValue).joined(
            separator: ", "
        )
        let security = try reader.list("security", as: "some of \(options)") { SecurityOption($0) }
        try reader.finish()
        return (
            socket.map { .socket($0) } ?? .standard, .init(devices: devices, security: security)
        )
    }

    func metrics(_ root: inout ObjectReader) throws(FieldError) -> Configuration.Metrics {
        var reader = try section("metrics", of: &root)
        let isExplicit = reader.value("listen") != nil
        let isOff = reader.isNull("listen")
        let listen = isOff ? nil : try endpoint("listen", of: &reader, orNull: true)
        let nameSample = try reader.int("nameSample", in: 0...Self.nameSampleMax) ?? 16
        try reader.finish()
        let local = SocketEndpoint(
            address: .v4(IPv4Address(127, 0, 0, 1)),
            port: Self.metricsPort
        )
        return Configuration.Metrics(
            listen: isOff ? nil : listen ?? local,
            isExplicit: isExplicit,
            nameSample: nameSample
        )
    }

    func log(_ root: inout ObjectReader) throws(FieldError) -> Configuration.Log {
        var reader = try section("log", of: &root)
        let log = Configuration.Log(
            level: try choice("level", of: &reader) ?? .info,
            format: try choice("format", of: &reader) ?? .text,
            querySample: try queries(&reader)
        )
        try reader.finish()
        return log
    }

    /// `N`, or `{"sample": N}`, which leaves room for more keys; null and 0 log nothing.
    private func queries(_ log: inout ObjectReader) throws(FieldError) -> Int {
        let range = 0...Self.querySampleMax
        if log.isNull("queries") { return 0 }
        guard case .object? = log.value("queries") else {
            return try log.int("queries", in: range) ?? 0
        }
        var reader = try section("queries", of: &log)
        guard let sample = try reader.int("sample", in: range) else {
            let wanted = "an integer from 0 to \(Self.querySampleMax)"
            throw reader.missing("sample", allowed: wanted)
        }
        try reader.finish()
        return sample
    }
}
