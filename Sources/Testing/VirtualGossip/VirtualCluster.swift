package import Base
package import Gossip

/// Nodes in virtual time on a simulated network; messages arrive after one millisecond by default.
package struct VirtualCluster {
    struct Letter {
        var at: Moment
        var to: Int
        var input: MembershipInput
    }

    /// An engine in a class, because arrays cannot hold noncopyable values.
    package final class Node {
        package var engine: Membership
        package var isUp = true
        package var events: [(at: Moment, event: MembershipEvent)] = []
        package var datagrams: [GossipDatagram] = []

        package var table: MemberTable { engine.table }
        package var counts: MembershipCounts { engine.counts }
        package var isIsolated: Bool { engine.isIsolated }

        package init(_ engine: consuming Membership) {
            self.engine = engine
        }
    }

    package var nodes: [Node] = []
    package var now = Moment(nanoseconds: 1_000_000_000)
    private var letters: [Letter] = []
    /// Delays of each copy of a datagram in milliseconds; empty if it is lost.
    package var delays: (inout SeededGenerator) -> [UInt64] = { _ in [1] }
    private var weather = SeededGenerator(seed: 5)
    /// Whether a message from one node reaches another, by datagram or stream.
    package var passes: (_ from: Int, _ to: Int, _ isStream: Bool) -> Bool = { _, _, _ in true }

    /// Addresses of host names, and the names resolved so far.
    package var hosts: [SeedAddress: [PeerAddress]] = [:]
    package private(set) var asked: [SeedAddress] = []

    package static func address(_ index: Int) -> PeerAddress {
        PeerAddress(.v4(IPv4Address(10, 0, UInt8(index / 250), UInt8(index % 250 + 1))), port: 7946)
    }

    package static func name(_ index: Int) -> NodeName { NodeName("n\(index)") }

    package static func alive(_ index: Int, incarnation: UInt32 = 1) -> Alive {
        Alive(
            node: name(index),
            incarnation: Incarnation(incarnation),
            address: AddressBytes(address(index).address),
            port: 7946,
            meta: [],
            versions: .networkDB
        )
    }

    package static func engine(
        _ index: Int,
        rules: MembershipRules,
        incarnation: UInt32 = 1,
        at now: Moment
    ) -> Membership {
        Membership(
            own: alive(index, incarnation: incarnation),
            rules: rules,
            seed: UInt64(index) * 7919 + 17 + UInt64(incarnation),
            encode: { _ in [UInt8](repeating: 0, count: 60) },
            at: now
        )
    }

    package init(_ count: Int, rules: MembershipRules = .lan, isJoined: Bool = true) {
        for index in 0..<count {
            nodes.append(Node(Self.engine(index, rules: rules, at: now)))
        }
        guard isJoined, count > 1 else { return }
        for index in 1..<count {
            nodes[index].engine.handle(.join([.address(Self.address(0))]), at: now)
        }
        for index in 0..<count { execute(index) }
        run(milliseconds: 10_000)
    }

    package mutating func handle(_ index: Int, _ input: MembershipInput) {
        nodes[index].engine.handle(input, at: now)
        execute(index)
    }

    package func state(of subject: Int, at observer: Int) -> MemberState? {
        nodes[observer].engine.table[Self.name(subject)]?.state
    }

    /// Time of the first `event` at `observer` after `start`; nil without one.
    package func moment(
        of event: MembershipEvent,
        at observer: Int,
        after start: Moment = .zero
    ) -> Moment? {
        nodes[observer].events.first { $0.event == event && $0.at >= start }?.at
    }

    package mutating func crash(_ index: Int) { nodes[index].isUp = false }

    package mutating func run(milliseconds: UInt64) {
        let end = now.advanced(milliseconds: milliseconds)
        while true {
            var next = end
            var who: Int?
            for (index, node) in nodes.enumerated() where node.isUp {
                if let wake = node.engine.nextWake?.moment, wake < next {
                    (next, who) = (wake, index)
                }
            }
            if let first = letters.first, first.at <= next {
                let taken = letters.removeFirst()
                now = max(now, taken.at)
                guard nodes[taken.to].isUp else { continue }
                nodes[taken.to].engine.handle(taken.input, at: now)
                execute(taken.to)
                continue
            }
            guard let who else { break }
            now = max(now, next)
            nodes[who].engine.wake(at: now)
            execute(who)
        }
        now = end
    }

    private mutating func post(_ to: Int, _ input: MembershipInput, after milliseconds: UInt64 = 1)
    {
        // Sorted by arrival, then by posting.
        let arrival = now.advanced(milliseconds: milliseconds)
        let place = (letters.lastIndex { $0.at <= arrival } ?? -1) + 1
        letters.insert(Letter(at: arrival, to: to, input: input), at: place)
    }

    private mutating func execute(_ index: Int) {
        while let output = nodes[index].engine.next() {
            switch output {
            case .datagram(let datagram):
                nodes[index].datagrams.append(datagram)
                let room = max(0, 20 - datagram.messages.count)
                let taken = datagram.candidates.prefix(room)
                if !datagram.candidates.isEmpty {
                    nodes[index].engine.handle(.packed(taken.count), at: now)
                }
                guard let to = receiver(of: datagram.to), passes(index, to, false) else { continue }
                for delay in delays(&weather) {
                    for message in datagram.messages + taken.compactMap(\.message) {
                        post(to, .message(message, from: Self.address(index)), after: delay)
                    }
                }
            case .openStream(let stream, let peer, let request, let until):
                let to = receiver(of: peer)
                let isUp = to.map { nodes[$0].isUp && passes(index, $0, true) } ?? false
                guard let to, isUp else {
                    post(index, .streamFailed(stream), after: until.milliseconds(since: now))
                    continue
                }
                switch request {
                case .ping(let ping): post(index, .streamAck(stream, Ack(sequence: ping.sequence)))
                case .pushPull(let pushPull):
                    // The stream's id tells the receiver which node asked.
                    let tag = StreamID(stream.value << 16 | UInt64(index))
                    post(to, .pushPullAsked(tag, pushPull))
                }
            case .answerPushPull(let tag, let pushPull, _):
                let asker = Int(tag.value & 0xffff)
                post(asker, .pushPullAnswered(StreamID(tag.value >> 16), pushPull))
            case .resolve(let seed):
                asked.append(seed)
                post(index, .resolved(seed, hosts[seed] ?? []))
            case .closeStream, .delegateState, .user, .acked, .left: break
            case .event(let event): nodes[index].events.append((now, event))
            }
        }
    }

    private func receiver(of address: PeerAddress) -> Int? {
        nodes.indices.first { Self.address($0) == address }
    }
}
