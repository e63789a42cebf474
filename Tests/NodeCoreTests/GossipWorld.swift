import Base
import Gossip
import Node
import VirtualGossip

/// Machines that run `GossipLifecycle` and the real membership; a message passes if the receiver has its key.
struct GossipWorld {
    struct Machine {
        /// Its place in the network, which decides its address.
        var place: Int
        var setup = GossipFacts.Setup(
            bind: SocketEndpoint(address: .v4(IPv4Address(127, 0, 0, 1)), port: 7946)
        )
        var disk = GossipFacts()
        var engine: GossipLifecycle?
        var status = GossipLifecycle.Status()
        var name: NodeName?
        var isPortTaken = false
        var isDiskFull = false
    }

    var machines: [Machine]
    var network: VirtualCluster
    var dice: SeededGenerator
    /// The steps after which the next command's daemon is killed.
    var stepsToLive = Int.max
    /// A planted defect: every cluster gets the same key.
    var repeatsKeys = false
    private var runs = 0

    init(count: Int, seed: UInt64) {
        machines = (0..<count).map { Machine(place: $0) }
        network = VirtualCluster(count, isJoined: false)
        dice = SeededGenerator(seed: seed)
        for place in 0..<count { network.crash(place) }
        for index in 0..<count { boot(index) }
    }

    func address(_ index: Int) -> SocketEndpoint { VirtualCluster.address(machines[index].place) }
    func node(_ index: Int) -> VirtualCluster.Node { network.nodes[machines[index].place] }

    /// The machines that one lists as alive.
    func company(of index: Int) -> [Int] {
        machines.indices.filter { other in
            other != index && node(index).isUp && machines[other].engine != nil
                && machines[other].name.flatMap { node(index).table[$0]?.state } == .alive
        }
    }

    @discardableResult
    mutating func boot(_ index: Int) -> GossipLifecycle.Answer? {
        kill(index)
        machines[index].engine = GossipLifecycle()
        machines[index].status = GossipLifecycle.Status()
        return ask(index, .begin)
    }

    mutating func kill(_ index: Int) {
        machines[index].engine = nil
        network.crash(machines[index].place)
    }

    @discardableResult
    mutating func join(
        _ index: Int,
        _ other: Int,
        token: KeyRing? = nil,
        isInsecure: Bool = false
    ) throws -> GossipLifecycle.Answer? {
        let key = try SecretKey((0..<16).map { _ in repeatsKeys ? 0 : UInt8(dice.below(256)) })
        var request = GossipLifecycle.JoinRequest(
            [(.address(address(other)), [address(other)])],
            newKey: key
        )
        request.source = address(index).address
        request.token = token
        request.isInsecure = isInsecure
        return ask(index, .join(request))
    }

    mutating func token(of index: Int) -> KeyRing? {
        if case .invitation(let keys)? = ask(index, .invite) { keys } else { nil }
    }

    /// Nil if the daemon was killed meanwhile.
    @discardableResult
    mutating func ask(_ index: Int, _ command: GossipLifecycle.Command) -> GossipLifecycle.Answer? {
        defer { stepsToLive = .max }
        machines[index].engine?.handle(.command(1, command), at: network.now)
        return obey(index)
    }

    mutating func run(seconds: Int) {
        for _ in 0..<seconds {
            pass(milliseconds: 1_000)
            for index in machines.indices {
                machines[index].engine?.wake(at: network.now)
                obey(index)
                let others = company(of: index).map(address)
                if !others.isEmpty { machines[index].disk.earlierMembers = others }
                node(index).datagrams = []
            }
        }
    }

    private mutating func pass(milliseconds: UInt64) {
        // Nil where nobody can be reached: at loopback, or with a key that nobody has.
        var rings = [KeyRing?](repeating: nil, count: machines.count)
        for machine in machines {
            guard let run = machine.engine?.run, !run.bind.address.isLoopback, run.keys != .closed
            else { continue }
            rings[machine.place] = run.keys.ring
        }
        network.passes = { from, to, _ in
            guard let sender = rings[from], let receiver = rings[to] else { return false }
            return sender.primary.map(receiver.keys.contains) ?? receiver.isEmpty
        }
        network.run(milliseconds: milliseconds)
    }

    @discardableResult
    private mutating func obey(_ index: Int) -> GossipLifecycle.Answer? {
        var answer: GossipLifecycle.Answer?
        while let output = machines[index].engine?.next() {
            switch output {
            case .answer(_, let given): answer = given
            case .step where stepsToLive == 0: kill(index)
            case .step(let step):
                stepsToLive -= 1
                let result = perform(step, on: index)
                machines[index].engine?.handle(.ended(result), at: network.now)
            }
        }
        return answer
    }

    private mutating func perform(
        _ step: GossipLifecycle.Step,
        on index: Int
    ) -> GossipLifecycle.StepResult {
        let place = machines[index].place
        switch step {
        case .look: return .facts(facts(of: index))
        case .storeJoin where machines[index].isDiskFull,
            .storeKeys where machines[index].isDiskFull:
            return .failed(.unavailable("the disk is full"))
        case .storeJoin(let join):
            if join == nil || machines[index].disk.stored.join == nil {
                machines[index].disk.earlierMembers = []
            }
            machines[index].disk.stored.join = join
        case .storeKeys(let keys): machines[index].disk.stored.keys = keys
        case .start(let run):
            if machines[index].isPortTaken, !run.bind.address.isLoopback {
                return .failed(.unbound("in use", isInUse: true))
            }
            runs += 1
            var alive = VirtualCluster.alive(place)
            alive.node = NodeName("m\(index)-\(runs)")
            machines[index].name = alive.node
            network.nodes[place] = VirtualCluster.Node(
                Membership(
                    own: alive,
                    rules: .lan,
                    seed: dice.next(),
                    encode: { _ in [0] },
                    at: network.now
                )
            )
            network.handle(place, .join(run.seeds + run.earlierMembers))
            return .started(advertised: run.bind.address)
        case .stop(false): network.crash(place)
        case .stop(true), .leave:
            if machines[index].engine?.run != nil { network.handle(place, .leave) }
            pass(milliseconds: 1_000)
            if step != .leave { network.crash(place) }
        case .seek(let seeds): network.handle(place, .join(seeds))
        case .show(let status): machines[index].status = status
        case .rekey, .replaceID, .follow, .forgetSwarm, .log: break
        }
        return .done
    }

    private func facts(of index: Int) -> GossipFacts {
        var facts = machines[index].disk
        facts.setup = machines[index].setup
        facts.addresses = [
            (JoinedAddress(address(index).address, subnet: CIDR("10.0.0.0/16")), true)
        ]
        facts.listener = machines[index].engine?.run.map { ($0.bind, $0.bind) }
        facts.members = company(of: index).map { (address($0), true) }
        return facts
    }
}
