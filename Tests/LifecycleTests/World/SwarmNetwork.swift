import Base
import DequeModule
import SwarmCore

@testable import Simulation

/// A TCP connection from a machine to a manager.
struct SwarmLink {
    let machine: Int
    let boot: Int
    let manager: Int
    let managerBoot: Int
    /// Nil for a node that joins.
    let identity: NodeIdentity?
    /// The manager that passes it on.
    var relay: Int?
    var isNodeOpen = true
    /// Whether the manager's kernel has answered while the attempt was set aside.
    var isAnswered = false
    var isManagerOpen = false
    var up = SwarmStream<SwarmPacket.Up>()
    var down = SwarmStream<SwarmPacket.Down>()
}

/// A session's attempts to connect.
struct SwarmAttempts {
    /// The manager of the last one.
    var asked = ""
    /// Earlier ones that stay open.
    var earlier = EarlierAttempts<String, Dispatch.LinkID>()
    var aside: Set<Dispatch.LinkID> = []
}

/// One direction of a connection: packets keep their order, whatever delays them.
struct SwarmStream<Packet: Sendable> {
    private var packets = Deque<Packet>()
    /// The number of packets that arrived while the network was cut.
    private var stuck = 0
    /// When the last packet arrives.
    var arrival = Moment.zero

    mutating func add(_ packet: Packet) { packets.append(packet) }

    mutating func take(isCut: Bool) -> Packet? {
        if isCut { stuck += 1 }
        return isCut ? nil : packets.popFirst()
    }

    mutating func release() -> Int {
        defer { stuck = 0 }
        return stuck
    }
}

/// What a connection carries.
enum SwarmPacket {
    enum Up: Sendable {
        /// The first packet, which TCP repeats too late.
        case knock
        case opened
        case message(NodeMessage)
        case end
    }

    enum Down: Sendable {
        case reached
        case opened
        case message(DispatchMessage)
        case end(String)
    }
}

/// The network: packets of a connection keep their order and are only lost with it.
extension SwarmWorld {
    /// Where nodes reach the manager on a machine.
    static func address(of place: Int) -> String { "192.0.2.\(place + 1):2377" }

    func place(of address: String) -> Int? {
        machines.indices.first { Self.address(of: $0) == address }
    }

    /// Begins a connection from a machine to a manager's address.
    func connect(_ place: Int, to address: String, as identity: NodeIdentity?) -> Dispatch.LinkID {
        links.count += 1
        let id = Dispatch.LinkID(UInt64(links.count))
        let machine = machines[place]
        // The only manager has another address than the machines.
        let manager = self.place(of: address) ?? 0
        links.open[id] = SwarmLink(
            machine: place,
            boot: machine.boot,
            manager: manager,
            managerBoot: managers[manager].boot,
            identity: identity
        )
        send(up: .knock, on: id)
        return id
    }

    func send(up packet: SwarmPacket.Up, on id: Dispatch.LinkID) {
        links.open[id]?.up.add(packet)
        schedule(.packet(id, isUp: true), at: arrival(on: id, isUp: true))
    }

    func send(down packet: SwarmPacket.Down, on id: Dispatch.LinkID) {
        links.open[id]?.down.add(packet)
        schedule(.packet(id, isUp: false), at: arrival(on: id, isUp: false))
    }

    /// The round trip between two machines, in milliseconds.
    func roundTrip(_ one: Int, _ other: Int) -> UInt64 {
        let time = conditions?.roundTrip(one, other) ?? 0
        return max(one, other) < plan.managers ? min(time, Conditions.managerRoundTripMax) : time
    }

    /// When a packet arrives under the plan's conditions, which is after the one before it.
    func arrival(from: Int, to: Int, after last: Moment, isBusy: Bool = false) -> Moment? {
        guard let conditions else { return nil }
        let delay =
            from == to
            ? 0 : conditions.streamDelay(of: roundTrip(from, to), isBusy: isBusy, &generator)
        return max(last, Moment(nanoseconds: now.nanoseconds + 200_000 + delay))
    }

    private func arrival(on id: Dispatch.LinkID, isUp: Bool) -> Moment {
        if let link = links.open[id],
            let time = arrival(
                from: link.machine,
                to: link.manager,
                after: isUp ? link.up.arrival : link.down.arrival
            )
        {
            if isUp {
                links.open[id]?.up.arrival = time
            } else {
                links.open[id]?.down.arrival = time
            }
            return time
        }
        // TCP repeats a lost packet.
        let delay = 200 + generator.within(0...800) + (isLost(on: id) ? 200_000 : 0)
        return Moment(nanoseconds: now.nanoseconds + delay * 1_000)
    }

    /// One packet in fifty is lost, but none of a node whose return is timed.
    private func isLost(on id: Dispatch.LinkID) -> Bool {
        guard conditions == nil, let link = links.open[id], machines[link.machine].replaced.isEmpty
        else {
            return false
        }
        return generator.isLucky(percent: 2)
    }

    func arrive(on id: Dispatch.LinkID, isUp: Bool) {
        guard let link = links.open[id] else { return }
        let (machine, host) = (machines[link.machine], managers[link.manager].machine)
        guard machine.hasPower, host?.hasPower ?? true else { return }
        let way: [SwarmMachine?] =
            link.relay.map { [machine, machines[$0], host] } ?? [machine, host]
        let isCut =
            link.relay.map { !machines[$0].isDaemonUp } == true
            || zip(way, way.dropFirst()).contains {
                isUp ? loses(from: $0, to: $1) : loses(from: $1, to: $0)
            }
        if isUp {
            guard let packet = links.open[id]?.up.take(isCut: isCut) else { return }
            receive(packet, on: id, link)
        } else {
            guard let packet = links.open[id]?.down.take(isCut: isCut), link.isNodeOpen
            else { return }
            // The machine knows nothing of connections from before its crash.
            if machine.boot != link.boot { return closeNodeSide(id) }
            receive(packet, on: id, link.machine)
        }
    }

    /// Whether the network loses what one machine sends another.
    ///
    /// Nil is for the only manager, which is always connected.
    func loses(from sender: SwarmMachine?, to receiver: SwarmMachine?) -> Bool {
        if sender === receiver { return false }
        if [sender, receiver].allSatisfy({ end in links.cutPair.contains { $0 === end } }) {
            return true
        }
        return [sender, receiver].contains { $0?.isCut ?? false } || sender?.isMute ?? false
    }

    private func knock(_ id: Dispatch.LinkID, _ manager: SwarmManager) {
        // TCP repeats a lost one after a second.
        if isLost(on: id) { return }
        guard manager.isUp else { return send(down: .end("connection refused"), on: id) }
        links.open[id]?.isManagerOpen = true
        send(down: .reached, on: id)
    }

    private func receive(_ packet: SwarmPacket.Up, on id: Dispatch.LinkID, _ link: SwarmLink) {
        let manager = managers[link.manager]
        if case .knock = packet { return knock(id, manager) }
        if case .end = packet { links.open[id] = nil }
        guard manager.isUp, link.managerBoot == manager.boot else {
            return send(down: .end("connection reset by peer"), on: id)
        }
        guard link.isManagerOpen else { return }
        switch packet {
        case .knock: break
        case .opened:
            if let own = manager.identity,
                link.identity?.accepts(own) == false || !isValid(own, on: machines[link.machine])
            {
                return closeManagerSide(id, "bad certificate")
            }
            let peer = link.identity.map { self.peer($0, at: manager) }
            tell(.opened(id, peer, address: "192.0.2.\(link.machine + 1)"), manager)
            if links.open[id]?.isManagerOpen == true { send(down: .opened, on: id) }
        case .message(let message): tell(.received(id, message), manager)
        case .end: tell(.closed(id), manager)
        }
    }

    /// Ends the node's side; the manager learns of it, unless the machine is cut off or dead.
    func closeNodeSide(_ id: Dispatch.LinkID) {
        guard links.open[id]?.isNodeOpen == true else { return }
        links.open[id]?.isNodeOpen = false
        send(up: .end, on: id)
    }

    func closeManagerSide(_ id: Dispatch.LinkID, _ reason: String) {
        guard links.open[id]?.isManagerOpen == true else { return }
        links.open[id]?.isManagerOpen = false
        send(down: .end(reason), on: id)
    }

    /// Sends what waited for the network; TCP tries it again less often the longer that took.
    func release(_ place: Int, after milliseconds: UInt64) {
        let pause = generator.within(0...min(milliseconds, 60_000))
        let time = now.advanced(milliseconds: pause)
        for id in links.open.keys.sorted() {
            guard let link = links.open[id],
                link.machine == place || managers[link.manager].machine === machines[place]
            else { continue }
            let (up, down) = (links.open[id]?.up.release(), links.open[id]?.down.release())
            for _ in 0..<(up ?? 0) { schedule(.packet(id, isUp: true), at: time) }
            for _ in 0..<(down ?? 0) { schedule(.packet(id, isUp: false), at: time) }
        }
    }
}
