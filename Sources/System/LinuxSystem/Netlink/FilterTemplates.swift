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
    static let exclusive = NetlinkMessages.Flags(rawValue: 0x200)
}

/// Loads the same table of nftables into many network namespaces, and runs `nft` only for the first.
///
/// `nft` takes some milliseconds of CPU to start. The kernel describes a table in the messages that
/// would create it, so these are kept and sent to the next namespace.
package final class FilterTemplates: Sendable {
    /// The parts of one table, each with the kind of message that adds it.
    private struct Copy {
        var parts: [(kind: UInt8, attributes: [NetlinkPart])] = []
        var port: UInt16?
    }

    /// More kinds of tables than a node has services; the cache starts anew beyond that.
    private static let copiesMax = 256

    private let table: String
    private let copies = Mutex<[String: Copy]>([:])

    /// `table`: its name in the family `ip`.
    package init(table: String) { self.table = table }

    /// Replaces the table in the calling thread's namespace.
    ///
    /// - Parameters:
    ///   - key: Equal for tables that differ at most in `port`.
    ///   - port: A port in the rules that is not also another of their values.
    ///   - socket: A socket of this namespace; nil to open one.
    ///   - nft: Replaces the table in one transaction.
    /// - Throws: The error of `nft`.
    package func load<Failure>(
        _ key: String,
        port: UInt16? = nil,
        by socket: NetlinkSocket? = nil,
        nft: () throws(Failure) -> Void
    ) throws(Failure) {
        guard let socket = socket ?? (try? NetlinkSocket()) else { return try nft() }
        if let copy = copies.withLock({ $0[key] }) {
            // The kernel refuses it if the table is there.
            if (try? socket.changeFilter { put(copy, port: port, in: &$0) }) == nil { try nft() }
            return
        }
        let before = try? socket.filterGeneration()
        try nft()
        // A container must not be able to add its own rules to those of others.
        guard var copy = try? read(socket), let before,
            (try? socket.filterGeneration()) == before &+ 1
        else { return }
        copy.port = port
        copies.withLock { copies in
            if copies.count >= Self.copiesMax { copies = [:] }
            copies[key] = copy
        }
    }

    private func read(_ socket: NetlinkSocket) throws(NetlinkRefusal) -> Copy {
        let name = Array(table.utf8) + [0]
        var copy = Copy()
        /// `kept`: the attributes that describe an object, without its handle and counts.
        func read(
            _ kind: UInt8,
            kept: [UInt16],
            set: ArraySlice<UInt8>? = nil
        ) throws(NetlinkRefusal) {
            // The message that asks for objects has the number after the one that adds them.
            let objects = try socket.send { request in
                request.add(Number.tables, kind + 1, .dump) { message in
                    message.put(1, table)
                    if let set { message.put(2, set) }
                }
            }
            for object in objects where object[1]?.elementsEqual(name) == true {
                let attributes = NetlinkPart.attributes(in: object.bytes)
                // The last message about a set has no elements.
                if kind == Number.addElements, object[3]?.isEmpty != false { continue }
                copy.parts.append((kind, attributes.filter { kept.contains($0.kind) }))
            }
        }
        try read(Number.addChain, kept: [1, 3, 4, 5, 7])
        try read(Number.addSet, kept: [1, 2, 3, 4, 5, 6, 7, 8, 9, 13])
        for set in copy.parts where set.kind == Number.addSet {
            let name = set.attributes.first { $0.kind == 2 }?.bytes
            try read(Number.addElements, kept: [1, 2, 3], set: name)
        }
        try read(Number.addRule, kept: [1, 2, 4, 7])
        return copy
    }

    private func put(_ copy: Copy, port: UInt16?, in batch: inout NetlinkMessages) {
        batch.add(Number.tables, Number.addTable, [.create, Number.exclusive]) { $0.put(1, table) }
        for (place, part) in copy.parts.enumerated() {
            batch.add(Number.tables, part.kind, [.create, .append]) { message in
                for attribute in part.attributes {
                    guard part.kind == Number.addRule, let old = copy.port, let port else {
                        message.put(attribute.kind, attribute.bytes)
                        continue
                    }
                    let bytes = Array(attribute.bytes)
                    message.put(attribute.kind, Self.replacing(old, by: port, in: bytes))
                }
                if part.kind == Number.addSet { message.put(Number.setID, UInt32(place + 1)) }
            }
        }
    }

    /// Replaces each value of two bytes that is the old port.
    private static func replacing(_ old: UInt16, by new: UInt16, in bytes: [UInt8]) -> [UInt8] {
        var bytes = bytes
        let value: [UInt8] = [6, 0, 1, 0, UInt8(old >> 8), UInt8(old & 0xff), 0, 0]
        // Attributes begin at multiples of four.
        for start in stride(from: 0, through: bytes.count - value.count, by: 4)
        where bytes[start] == value[0] && bytes[start...].starts(with: value) {
            (bytes[start + 4], bytes[start + 5]) = (UInt8(new >> 8), UInt8(new & 0xff))
        }
        return bytes
    }
}
