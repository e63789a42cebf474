import Base
import Node

@testable import Simulation
@testable import SwarmCore

/// The calls of managers to nodes that have not ended.
struct SwarmNodeCalls {
    struct Call {
        let manager: SwarmManager
        let boot: Int
        let callee: Int
        let request: CallRequest
        let began: Moment
        let faults: Int
        /// Whether only a new fault may keep it from its answer.
        var isPromised: Bool
        /// Whether the leader has made it to a node without a session.
        let isEarly: Bool
        var answer: [UInt8] = []
    }

    /// Whether managers call nodes, and problems come and go on the machines.
    var isOn = false
    var count: UInt64 = 0
    var open: [CallID: Call] = [:]
    /// The connections on which nodes answer.
    var links: [Dispatch.LinkID: (id: CallID, request: CallRequest)] = [:]
}

/// Calls through `Dispatch` and `NodeSession`; a node answers with its name and the request.
extension SwarmWorld {
    /// TCP's keepalive ends the connection of a machine that is gone.
    private static let keepaliveMilliseconds: UInt64 = 15_000

    /// Lets a manager call a node now, and again later.
    func callNodes() {
        if checks.isQuiet { return }
        later(generator.within(0...200)) { $0.callNodes() }
        let callee = Int(generator.below(UInt32(plan.nodes)))
        guard let manager = generator.pick(managers.filter(\.isUp)),
            let node = machines[callee].node.flatMap(manager.store.state.node)
        else { return }
        var requests = CallRequest.Topic.allCases.map { CallRequest.node(node.id, $0) }
        for task in manager.store.state.tasks(on: node.id).filter({ $0.desired == .running })
            .prefix(2)
        {
            requests += [.container(task.id), .log(task.id, LogOptions())]
        }
        guard let request = generator.pick(requests) else { return }
        nodeCalls.count += 1
        let id = CallID(high: nodeCalls.count, low: 0)
        nodeCalls.open[id] = .init(
            manager: manager,
            boot: manager.boot,
            callee: callee,
            request: request,
            began: now,
            faults: checks.faults,
            // An outdated node is refused at once.
            isPromised: isSettled(machines[callee]) && isSettled(manager) && !node.isOutdated,
            isEarly: manager.leader != nil && node.status.state == .ready && !node.isOutdated
                && manager.dispatch?.session(of: node.id) == nil
        )
        tell(.requestCall(id, request), manager)
        if plan.defect == .droppedEarlyCall { manager.dispatch?.calls.waiting = WaitingCalls() }
        later(Dispatch.Rules.greetingMilliseconds + Self.keepaliveMilliseconds + 1) { world in
            guard let call = world.nodeCalls.open.removeValue(forKey: id), call.boot == manager.boot
            else { return }
            world.fail("a call to \(world.machines[callee].name) does not end")
        }
    }

    /// A call that has waited for a node's session is answered, if enough of its time is left.
    func promiseEarlyCalls(to node: NodeID, by manager: SwarmManager) {
        for (id, call) in nodeCalls.open
        where call.isEarly && call.manager === manager && machines[call.callee].node == node
            && now.milliseconds(since: call.began) < 4_000
        {
            nodeCalls.open[id]?.isPromised =
                machines[call.callee].awaySince == nil && manager.machine?.awaySince == nil
        }
    }

    /// The part of `CallServer`.
    func answerCall(_ id: CallID, _ request: CallRequest, to caller: String, _ place: Int) {
        guard let daemon = machines[place].daemon,
            let session = daemon.link.flatMap({ links.open[$0] })
        else { return }
        let address = caller.isEmpty ? Self.address(of: session.manager) : caller
        let link = connect(place, to: address, as: daemon.identity)
        nodeCalls.links[link] = (id, request)
        // TCP repeats a lost first packet.
        for second: UInt64 in 1...4 {
            later(second * 1_000, on: place) { world, _ in
                if world.nodeCalls.links[link] != nil,
                    world.links.open[link]?.isManagerOpen == false
                {
                    world.send(up: .knock, on: link)
                }
            }
        }
    }

    func hearCaller(_ packet: SwarmPacket.Down, on link: Dispatch.LinkID, _ place: Int) {
        if case .reached = packet { return }
        guard let (id, request) = nodeCalls.links.removeValue(forKey: link) else { return }
        defer { closeNodeSide(link) }
        guard case .opened = packet, let caller = links.open[link]?.manager else { return }
        let frame = CallFrame(.output, answer(to: request, place))
        for message: NodeMessage in [.openCall(id), .callFrame(frame), .endCall("")] {
            send(up: .message(message), on: link)
        }
        later(Self.keepaliveMilliseconds) { $0.tell(.closed(link), $0.managers[caller]) }
    }

    private func answer(to request: CallRequest, _ place: Int) -> [UInt8] {
        Array("\(machines[place].name) \(request)".utf8)
    }

    func checkEnd(of id: CallID, _ failure: CallFailure?) {
        guard let call = nodeCalls.open.removeValue(forKey: id) else {
            return fail("a call ends twice")
        }
        let name = machines[call.callee].name
        guard let failure else {
            if call.answer != answer(to: call.request, call.callee) {
                fail("a call to \(name) has another one's answer")
            }
            let kind = call.isEarly ? "early" : call.manager.leader == nil ? "forwarded" : "direct"
            return figures["\(kind) calls", default: 0] += 1
        }
        figures["failed calls", default: 0] += 1
        if call.isPromised && call.faults == checks.faults || call.isEarly && call.began == now {
            fail("a call to \(name) fails without a fault: \(failure)")
        }
    }
}
