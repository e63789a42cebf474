package import Base
package import JSONWire

/// A request to the gossip service.
package enum GossipRoute: Sendable, Hashable {
    /// `isAll` includes earlier runs of nodes.
    case members(isAll: Bool, watch: UInt64?)
    case forget(String)
    case join(Join)
    /// What the next node needs to join.
    case invitation
    case leave
    case keys
    /// The key in base64, which the key store parses, so that no error can reveal it.
    case addKey(String)
    case useKey(String)
    case removeKey(String)

    /// Default port of a peer.
    package static let port: UInt16 = 7946
    /// Maximum peers in one request.
    package static let addressesMax = 64
    package static let addressWanted = "ADDRESS, ADDRESS:PORT, [ADDRESS6]:PORT, HOST or HOST:PORT"

    /// The body of `POST join`.
    package struct Join: Sendable, Hashable {
        package let seeds: [SeedAddress]
        /// The daemon parses it, so that no error can reveal it.
        package let token: String?
        package let isInsecure: Bool

        init(_ body: JSONValue) throws(FieldError) {
            var reader = try ObjectReader(body)
            seeds = try reader.list("address", plural: "addresses", as: addressWanted) {
                SeedAddress($0, defaultPort: port)
            }
            token = try reader.string("token")
            isInsecure = try reader.bool("insecure") ?? false
            try reader.finish()
            guard (1...addressesMax).contains(seeds.count) else {
                throw FieldError(
                    path: "addresses",
                    .wrong(found: "\(seeds.count) of them", allowed: "1 to \(addressesMax)")
                )
            }
            if isInsecure, token != nil {
                throw FieldError(
                    path: "insecure",
                    .wrong(found: "it beside a token", allowed: "only one of them")
                )
            }
        }
    }

    /// Checks the body of `POST leave`; leaving takes the endpoints out of answers with or without `drain`.
    package static func checkLeave(_ body: JSONValue) throws(FieldError) {
        var reader = try ObjectReader(body)
        _ = try reader.bool("drain")
        try reader.finish()
    }

    /// Reads the body of `POST keys`.
    package static func key(_ body: JSONValue) throws(FieldError) -> String {
        var reader = try ObjectReader(body)
        let wanted = "base64 of 16, 24 or 32 bytes"
        guard let key = try reader.string("key") else {
            throw reader.missing("key", allowed: wanted)
        }
        try reader.finish()
        return key
    }
}
