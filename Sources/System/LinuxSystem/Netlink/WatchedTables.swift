import Synchronization

/// Numbers of `linux/netfilter/nf_tables.h`.
private enum Number {
    static let tables: UInt8 = 10
    static let getTable: UInt8 = 1
    static let getRule: UInt8 = 7
}

/// This daemon's tables of nftables in a namespace where other programs may change them.
///
/// While nothing changes there, a check is one short message.
package struct WatchedTables: Sendable {
    /// What has happened since the last check or change.
    package enum Finding: Sendable {
        case nothing
        /// Something has changed, maybe elements of these tables, but none of their rules.
        case otherChange
        case lostRules
    }

    /// A table with the number of its family.
    package typealias Table = (family: UInt8, name: String)

    /// How often to check, in milliseconds.
    ///
    /// With a subscription instead, the kernel would write a message for each of our own changes.
    package static let period: UInt64 = 4_000

    /// For each namespace, the last generations between which this process alone has changed elements.
    ///
    /// Those who watch its other tables there need not read them again. The kernel reuses the numbers
    /// of namespaces, so this does not grow.
    private static let ownChanges = Mutex<[UInt64: (from: UInt32, to: UInt32)]>([:])

    package let socket: NetlinkSocket
    /// The number of the namespace.
    package let namespace: UInt64
    private var tables: [Table] = []
    private var generation: UInt32 = 0
    /// A hash of the rules; nil unless it was taken before another program could change them.
    private var checksum: Int?

    /// For the calling thread's namespace.
    package init() throws(SystemError) {
        socket = try NetlinkSocket()
        namespace = try FileIdentity(path: "/proc/thread-self/ns/net").inode
        Self.ownChanges.withLock { $0[namespace] = nil }
    }

    /// Lost rules are reported until `replace` succeeds.
    package mutating func check() throws(NetlinkRefusal) -> Finding {
        if checksum == nil { return .lostRules }
        let now = try socket.filterGeneration()
        if now == generation { return .nothing }
        let own = Self.ownChanges.withLock { $0[namespace] }
        let isOwn = own.map { $0.from <= generation && $0.to == now } ?? false
        if !isOwn, try readChecksum() != checksum { checksum = nil }
        generation = now
        return checksum == nil ? .lostRules : .otherChange
    }

    /// Carries out a batch that replaces these tables, whatever they have.
    package mutating func replace(
        _ tables: [Table],
        _ body: (inout NetlinkMessages) -> Void
    ) throws(NetlinkRefusal) {
        (self.tables, checksum) = (tables, nil)
        generation = try socket.filterGeneration() &+ 1
        try socket.changeFilter(body)
        try noteRules()
    }

    /// Carries out a batch; false if the tables have to be checked first.
    ///
    /// `isPlain`: whether it changes only elements, and at least one for certain.
    package mutating func change(
        isPlain: Bool,
        _ body: (inout NetlinkMessages) -> Void
    ) throws(NetlinkRefusal) -> Bool {
        let old = generation
        do throws(NetlinkRefusal) {
            generation = try socket.changeFilter(at: generation, body)
        } catch  where error.isOutdated {
            return false
        }
        guard isPlain else {
            try noteRules()
            return true
        }
        Self.ownChanges.withLock { all in
            all[namespace] = (
                all[namespace].flatMap { $0.to == old ? $0.from : nil } ?? old, generation
            )
        }
        return true
    }

    private mutating func noteRules() throws(NetlinkRefusal) {
        checksum = nil
        let new = try readChecksum()
        if try socket.filterGeneration() == generation { checksum = new }
    }

    private func readChecksum() throws(NetlinkRefusal) -> Int {
        var hasher = Hasher()
        for (family, name) in tables {
            let answers = try socket.exchange { batch in
                batch.add(Number.tables, Number.getTable, family: family) { $0.put(1, name) }
                batch.add(Number.tables, Number.getRule, .dump, family: family) { $0.put(1, name) }
            }
            for object in answers.objects {
                // A table's flags or a rule's chain, then the rule itself, unless it only counts.
                let body = object.packets == nil ? object[4] : nil
                for bytes in [object[2], body] {
                    unsafe bytes?.withUnsafeBytes { unsafe hasher.combine(bytes: $0) }
                }
            }
        }
        return hasher.finalize()
    }
}

extension NetlinkSocket {
    /// How many packets the first counter of a chain has seen; 0 if there is none.
    package func packets(
        in chain: String,
        of table: String,
        _ family: FilterFamily = .ip
    ) throws(NetlinkRefusal) -> Int {
        try send { batch in
            batch.add(Number.tables, Number.getRule, .dump, family: family.rawValue) { message in
                message.put(1, table)
                message.put(2, chain)
            }
        }.lazy.compactMap(\.packets).first ?? 0
    }
}

extension NetlinkPart {
    /// The count of a rule that begins with a counter.
    fileprivate var packets: Int? {
        guard self[4, 1, 1]?.starts(with: "counter".utf8) == true else { return nil }
        return self[4, 1, 2, 2]?.reduce(0) { $0 << 8 | Int($1) }
    }
}
