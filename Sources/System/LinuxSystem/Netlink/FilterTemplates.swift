package import Base
import Synchronization

/// Numbers of `linux/netfilter/nf_tables.h`.
private enum Number {
    static let tables: UInt8 = 10
    static let addTable: UInt8 = 0
    static let addChain: UInt8 = 3
    static let addRule: UInt8 = 6
    static let addSet: UInt8 = 9
    static let addElements: UInt8 = 12
    static let setID: UInt16 = 10
    static let setLimits: UInt16 = 9
    /// `NFTA_DYNSET_TIMEOUT` and `NFTA_EXTHDR_FLAGS`.
    static let refusedZeros: [String: UInt16] = ["dynset": 6, "exthdr": 5]
    static let isDynamic: UInt32 = 0x20
}

/// The tables of nftables that many network namespaces get; `nft` runs once for each.
///
/// It takes some milliseconds of CPU to start. The kernel describes a table in the messages that
/// would create it, so these are kept and sent to each namespace.
package final class FilterTemplates: Sendable {
    /// More kinds of tables than a node has; the cache starts anew beyond that.
    private static let countMax = 256

    private let table: String
    private let known = Mutex<[String: FilterTemplate]>([:])

    /// `table`: its name in the family `ip`.
    package init(table: String) { self.table = table }

    /// The table with these sets and chains, as `nft` reads them.
    ///
    /// It is loaded in an empty namespace, so no container can add rules to those of others.
    package func template(of body: String) throws -> FilterTemplate {
        try known.withLock { known in
            if let template = known[body] { return template }
            let template = try NetworkNamespace.insideNew { [table] in
                Result {
                    try Program.run("nft", ["-f", "-"], input: "table ip \(table) {\n\(body)\n}\n")
                    return try FilterTemplate(table, from: NetlinkSocket())
                }
            }.get()
            if known.count >= Self.countMax { known = [:] }
            known[body] = template
            return template
        }
    }
}

/// A table of nftables, as the messages that create it.
package struct FilterTemplate: Sendable {
    /// Stands in the rules for the port that `put` gets.
    package static let anyPort: UInt16 = 40_000
    /// The same for an address; it is from a block that no network has (RFC 1112).
    package static let anyAddress = IPv4Address(247, 1, 2, 3)

    private let table: String
    /// Each with the kind of message that adds it.
    private var parts: [(kind: UInt8, attributes: [NetlinkPart])] = []

    fileprivate init(_ table: String, from socket: NetlinkSocket) throws(NetlinkRefusal) {
        self.table = table
        try read(Number.addChain, kept: [1, 3, 4, 5, 7], socket)
        try read(Number.addSet, kept: [1, 2, 3, 4, 5, 6, 7, 8, 9, 13], socket)
        for set in parts where set.kind == Number.addSet {
            let name = set.attributes.first { $0.kind == 2 }?.bytes
            try read(Number.addElements, kept: [1, 2, 3], set: name, socket)
        }
        try read(Number.addRule, kept: [1, 2, 4, 7], socket)
    }

    /// `kept`: the attributes that describe an object, without its handle and counts.
    private mutating func read(
        _ kind: UInt8,
        kept: [UInt16],
        set: ArraySlice<UInt8>? = nil,
        _ socket: NetlinkSocket
    ) throws(NetlinkRefusal) {
        // The message that asks for objects has the number after the one that adds them.
        let objects = try socket.send { request in
            request.add(Number.tables, kind + 1, .dump) { message in
                message.put(1, table)
                if let set { message.put(2, set) }
            }
        }
        for object in objects {
            // The last message about a set has no elements.
            if kind == Number.addElements, object[3]?.isEmpty != false { continue }
            var all = NetlinkPart.attributes(in: object.bytes).filter { kept.contains($0.kind) }
            // Named, the kernel's own limit for such a set would reserve a megabyte.
            if kind == Number.addSet, (object[3]?.bigEndian ?? 0) & Number.isDynamic != 0 {
                all.removeAll { $0.kind == Number.setLimits }
            }
            if kind == Number.addRule { all = all.map { $0.kind == 4 ? Self.accepted($0) : $0 } }
            parts.append((kind, all))
        }
    }

    /// A rule's expressions without the zeros that the kernel shows, but refuses.
    private static func accepted(_ expressions: NetlinkPart) -> NetlinkPart {
        var list = NetlinkMessages(sequence: 0)
        for expression in NetlinkPart.attributes(in: expressions.bytes) {
            let name = expression[1]?.text ?? ""
            list.putExpression(name) { body in
                for part in NetlinkPart.attributes(in: expression[2] ?? [])
                where part.kind != Number.refusedZeros[name]
                    || part.bytes.contains(where: { $0 != 0 })
                {
                    body.put(part.kind, part.bytes)
                }
            }
        }
        return NetlinkPart(kind: expressions.kind, bytes: list.bytes[...])
    }

    /// Replaces the table.
    package func put(
        port: UInt16? = nil,
        address: IPv4Address? = nil,
        in batch: inout NetlinkMessages
    ) {
        // Only a table that is there can be deleted.
        batch.add(Number.tables, Number.addTable, .create) { $0.put(1, table) }
        batch.deleteTable(table)
        batch.add(Number.tables, Number.addTable, .create) { $0.put(1, table) }
        for (place, part) in parts.enumerated() {
            batch.add(Number.tables, part.kind, [.create, .append]) { message in
                for attribute in part.attributes {
                    var bytes = attribute.bytes
                    if part.kind == Number.addRule, let port {
                        Self.replace(Self.value(Self.anyPort), by: Self.value(port), in: &bytes)
                    }
                    if part.kind == Number.addRule, let address {
                        Self.replace(
                            Self.value(Self.anyAddress),
                            by: Self.value(address),
                            in: &bytes
                        )
                    }
                    message.put(attribute.kind, bytes)
                }
                if part.kind == Number.addSet { message.put(Number.setID, UInt32(place + 1)) }
            }
        }
    }

    /// The attribute in which a rule has a port.
    private static func value(_ port: UInt16) -> [UInt8] {
        [6, 0, 1, 0, UInt8(port >> 8), UInt8(port & 0xff), 0, 0]
    }

    private static func value(_ address: IPv4Address) -> [UInt8] {
        [8, 0, 1, 0] + IPAddress.v4(address).packed
    }

    private static func replace(_ old: [UInt8], by new: [UInt8], in bytes: inout ArraySlice<UInt8>)
    {
        // Attributes begin at multiples of four.
        for start in stride(from: bytes.startIndex, through: bytes.endIndex - old.count, by: 4)
        where bytes[start] == old[0] && bytes[start...].starts(with: old) {
            bytes.replaceSubrange(start..<start + old.count, with: new)
        }
    }
}
