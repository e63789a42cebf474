package import Base
package import JSONWire

/// A request to the gossip service.
package enum GossipRoute: Sendable, Hashable {
    /// `isAll` includes earlier runs of nodes.
    case members(isAll: Bool, watch: UInt64?)
    case forget(String)
    case join([SeedAddress])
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

    /// Reads the body of `POST join`.
    package static func addresses(_ body: JSONValue) throws(FieldError) -> [SeedAddress] {
        var reader = try ObjectReader(body)
        let list = try reader.list("address", plural: "addresses", as: addressWanted) {
            SeedAddress($0, defaultPort: port)
        }
        try reader.finish()
        guard (1...addressesMax).contains(list.count) else {
            throw FieldError(
                path: "addresses",
                .wrong(found: "\(list.count) of them", allowed: "1 to \(addressesMax)")
            )
        }
        return list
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
