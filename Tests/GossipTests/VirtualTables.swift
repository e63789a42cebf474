import Base
import Gossip
import GossipWire

/// Nodes with tables in virtual time.
///
/// Tests control membership; messages arrive after one millisecond by default.
struct VirtualTables {
    /// An engine in a class, because arrays cannot hold noncopyable values.
    final class Node {
        var engine: NetworkDB
        let alive: Alive
        var isUp = true
        /// The state that results from its reported changes, as a reader of its tables has it.
        var seen: [NetworkID: [EntryKey: [UInt8]]] = [:]
        var changes: [NetworkDB.Change] = []
        var refusals: [NetworkDB.Refusal] = []
        var progress: [NetworkID: TableProgress] = [:]
        var ack: [UInt8] = []
        var pushPulls: [NodeName] = []
        var agreements = 0
        var streamed = 0
        var hasLeft = false
        var restarts: [NodeName] = []
        var superseded: [NodeName] = []

        init(_ engine: consuming NetworkDB, alive: Alive) {
            self.engine = engine
            self.alive = alive
        }

        var counts: NetworkDB.Counts { engine.counts }
        func root(_ network: NetworkID) -> UInt64 { engine.root(of: network) }
        func isSynced(_ network: NetworkID) -> Bool { engine.isSynced(network) }
        func entry(_ entry: EntryKey, _ network: NetworkID) -> TableEntry? {
            engine.entry(entry, of: network)
        }
    }

    private struct Letter {
        let at: Moment
        let to: Int
        let bytes: [UInt8]
        let from: PeerAddress?
        let isStream: Bool
    }

    var nodes: [Node] = []
    var now = Moment(nanoseconds: 1_000_000_000)
    private var letters: [Letter] = []
    /// Whether a message from one node reaches another.
    var passes: (_ from: Int, _ to: Int, _ isStream: Bool) -> Bool = { _, _, _ in true }

    init(
        _ count: Int,
        extensions: NetworkDB.Extensions = .waggle,
        _ adjust: (inout NetworkDB.Rules) -> Void = { _ in }
    ) {
        for index in 0..<count { add(index, extensions: extensions, adjust) }
        for one in 0..<count {
            for other in 0..<count where other != one { introduce(other, to: one) }
        }
    }

    static func address(_ index: Int) -> PeerAddress {
        PeerAddress(.v4(IPv4Address(10, 0, UInt8(index / 250), UInt8(index % 250 + 1))), port: 7946)
    }

    static func alive(
        _ index: Int,
        name: String? = nil,
        boot: UInt64 = 1,
        incarnation: UInt32 = 1,
        isCapable: Bool = true,
        at address: PeerAddress? = nil
    ) -> Alive {
        var meta: [UInt8] = []
        if isCapable {
            var id = [UInt8](repeating: 0, count: 16)
            id[15] = UInt8(index % 256)
            id[14] = UInt8(index / 256)
            var reported = NodeMeta(name: Array("n\(index)".utf8), id: id, boot: boot)
            reported.capabilities = .all
            meta = reported.bytes
        }
        return Alive(
            node: NodeName(name ?? "n\(index)-\(boot)"),
            incarnation: Incarnation(incarnation),
            address: AddressBytes((address ?? self.address(index)).address),
            port: 7946,
            meta: meta,
            versions: .networkDB
        )
    }

    /// Adds a node that knows no others.
    mutating func add(
        _ index: Int,
        extensions: NetworkDB.Extensions = .waggle,
        boot: UInt64 = 1,
        times: (networks: LamportTime, tables: LamportTime) = (LamportTime(0), LamportTime(0)),
        _ adjust: (inout NetworkDB.Rules) -> Void = { _ in }
    ) {
        var rules = NetworkDB.Rules(extensions: extensions)
        adjust(&rules)
        let alive = Self.alive(index, boot: boot, isCapable: extensions.contains(.digests))
        let engine = NetworkDB(
            own: alive,
            rules: rules,
            codec: .wire,
            seed: UInt64(index) &* 7919 &+ boot,
            times: times,
            at: now
        )
        let node = Node(engine, alive: alive)
        if index < nodes.count { nodes[index] = node } else { nodes.append(node) }
    }

    mutating func introduce(_ other: Int, to node: Int) {
        feed(
            node,
            .membership(.joined(nodes[other].alive.node), alive: nodes[other].alive)
        )
    }

    mutating func feed(_ node: Int, _ input: NetworkDB.Input) {
        guard nodes[node].isUp else { return }
        nodes[node].engine.handle(input, at: now)
        execute(node)
    }

    mutating func attach(_ node: Int, _ network: NetworkID) {
        feed(node, .attach(network))
    }

    mutating func set(_ node: Int, _ network: NetworkID, _ key: String, _ value: String?) {
        let entry = Self.key(key)
        feed(
            node,
            .change([NetworkDB.OwnChange(network, entry, value.map { Array($0.utf8) })])
        )
    }

    static func key(_ key: String) -> EntryKey { EntryKey(.endpoints, Array(key.utf8)) }

    /// The value of a key as a reader at `node` sees it.
    func value(_ node: Int, _ network: NetworkID, _ key: String) -> String? {
        nodes[node].seen[network]?[Self.key(key)].map { String(decoding: $0, as: UTF8.self) }
    }

    private mutating func execute(_ index: Int) {
        let node = nodes[index]
        while let output = node.engine.next() {
            switch output {
            case .broadcast(let bytes):
                for other in nodes.indices where other != index {
                    post(bytes, from: index, to: other, isStream: false, after: 100)
                }
            case .broadcasts(let broadcasts, let peer):
                guard let to = place(of: peer) else { continue }
                for broadcast in broadcasts {
                    post(broadcast.bytes, from: index, to: to, isStream: false, after: 1)
                }
            case .datagram(let bytes, let peer):
                guard let to = place(of: peer) else { continue }
                post(bytes, from: index, to: to, isStream: false, after: 1)
            case .stream(let bytes, let peer):
                node.streamed += bytes.count
                guard let to = place(of: peer) else { continue }
                post(bytes, from: index, to: to, isStream: true, after: 2)
            case .ackPayload(let bytes): node.ack = bytes
            case .change(let change):
                node.changes.append(change)
                node.seen[change.network, default: [:]][change.entry] = change.value
            case .agreed: node.agreements += 1
            case .pushPull(let name): node.pushPulls.append(name)
            case .synced(let network, let progress): node.progress[network] = progress
            case .listing: break
            case .refused(_, let refusal): node.refusals.append(refusal)
            case .leaveMembership: node.hasLeft = true
            case .superseded(let name): node.superseded.append(name)
            case .restarting(let name): node.restarts.append(name)
            case .restartAnnounced: node.isUp = false
            }
        }
    }

    private func place(of peer: PeerAddress) -> Int? {
        nodes.indices.first { Self.address($0) == peer }
    }

    private mutating func post(
        _ bytes: [UInt8],
        from: Int,
        to: Int,
        isStream: Bool,
        after milliseconds: UInt64
    ) {
        guard passes(from, to, isStream) else { return }
        letters.append(
            Letter(
                at: now.advanced(milliseconds: milliseconds),
                to: to,
                bytes: bytes,
                from: Self.address(from),
                isStream: isStream
            )
        )
    }

    /// Advances the time in milliseconds; every second each node's ack reaches the next node.
    mutating func run(milliseconds: UInt64) {
        let end = now.advanced(milliseconds: milliseconds)
        var beats: UInt64 = 0
        while now < end {
            now = now.advanced(milliseconds: 1)
            beats += 1
            let due = letters.filter { $0.at <= now }
            if !due.isEmpty { letters.removeAll { $0.at <= now } }
            for letter in due where nodes[letter.to].isUp {
                nodes[letter.to].engine.handle(
                    .received(letter.bytes, from: letter.from, isStream: letter.isStream),
                    at: now
                )
                execute(letter.to)
            }
            if beats % 1000 == 0 { pushPullAcks(round: Int(beats / 1000)) }
            for index in nodes.indices where nodes[index].isUp {
                guard let due = nodes[index].engine.nextWake?.moment, due <= now else { continue }
                nodes[index].engine.wake(at: now)
                execute(index)
            }
        }
    }

    private mutating func pushPullAcks(round: Int) {
        for index in nodes.indices where nodes.count > 1 {
            let other = (index + 1 + round % (nodes.count - 1)) % nodes.count
            guard other != index, nodes[other].isUp, !nodes[other].ack.isEmpty,
                passes(other, index, false), passes(index, other, false)
            else { continue }
            feed(index, .acked(nodes[other].ack, from: nodes[other].alive.node))
        }
    }

    /// Advances the time in steps of one second, for tests over minutes; no message is lost.
    mutating func skip(seconds: UInt64) {
        for _ in 0..<seconds {
            now = now.advanced(milliseconds: 999)
            run(milliseconds: 1)
        }
    }

    /// Exchanges the attachments of two nodes.
    mutating func pushPullStates(_ one: Int, _ other: Int, isJoin: Bool = false) {
        let first = nodes[one].engine.state(isJoin: isJoin)
        let second = nodes[other].engine.state(isJoin: isJoin)
        feed(other, .merged(first))
        feed(one, .merged(second))
    }
}
