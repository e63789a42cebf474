import Base
import Node
import Raft
import SwarmCore

/// A request to join a swarm or its managers' log, as `JoinCall` makes it.
struct SwarmCall {
    enum Kind {
        case join(String, request: [UInt8])
        case enlist(NodeIdentity)
    }

    let kind: Kind
    let step: NodeLifecycle.StepID
    let until: Moment
    /// The next one to ask first.
    var managers: [String]
    var link: Dispatch.LinkID?
    /// The manager of that connection.
    var asked = ""
}

extension SwarmWorld {
    func call(
        _ kind: SwarmCall.Kind,
        _ managers: [String],
        _ step: NodeLifecycle.StepID,
        _ place: Int
    ) {
        let until = now.advanced(milliseconds: 15_000)
        machines[place].daemon?.call = SwarmCall(
            kind: kind,
            step: step,
            until: until,
            managers: managers
        )
        askNext(place)
    }

    func endCall(_ place: Int, _ result: Result<NodeStep.Outcome, NodeFault>? = nil) {
        guard let call = machines[place].daemon?.call.take() else { return }
        if let link = call.link { closeNodeSide(link) }
        if let result { end(call.step, result, place) }
    }

    private func askNext(_ place: Int) {
        guard let daemon = machines[place].daemon, var call = daemon.call else { return }
        guard now < call.until, !call.managers.isEmpty else {
            return endCall(place, .failure(NodeFault(.unavailable, "no manager answers")))
        }
        if let link = call.link { closeNodeSide(link) }
        call.asked = call.managers.removeFirst()
        call.managers.append(call.asked)
        let identity: NodeIdentity? =
            if case .enlist(let identity) = call.kind { identity } else { nil }
        call.link = connect(place, to: call.asked, as: identity)
        daemon.call = call
        // A manager that has answered gets the time to store a member.
        askAgain(after: conditions == nil ? 1_000 : 25_000, place)
    }

    private func askAgain(after milliseconds: UInt64, _ place: Int) {
        let link = machines[place].daemon?.call?.link
        later(milliseconds, on: place) { world, daemon in
            if daemon.call?.link == link { world.askNext(place) }
        }
    }

    /// Takes what a manager says on the connection of a call.
    func hear(_ packet: SwarmPacket.Down, _ place: Int) {
        guard let daemon = machines[place].daemon, let call = daemon.call, let id = call.link else {
            return
        }
        switch (packet, call.kind) {
        case (.opened, .join(let token, let bytes)):
            var request = JoinRequest()
            (request.token, request.request) = (token, bytes)
            send(up: .message(.join(request)), on: id)
        case (.opened, .enlist):
            send(up: .message(.enlist(status(of: RaftID(0), on: place))), on: id)
        case (.message(.joined(let grant)), _):
            // The token has the digest of the old root while it is replaced.
            let root = Array((SwarmCertificate(grant.certificate).roots.last ?? "").utf8)
            let identity = NodeIdentity(
                cluster: grant.cluster,
                node: grant.node,
                root: root,
                certificate: grant.certificate,
                key: [1]
            )
            var member = Member(
                identity: identity,
                role: identity.role,
                address: Self.address(of: place)
            )
            member.managers = [call.asked]
            figures["joined", default: 0] += 1
            endCall(place, .success(.member(member)))
        case (.message(.enlisted(let raftID, let consensus)), _):
            endCall(place, .success(.place(LogIdentity(raftID: raftID, consensus: consensus))))
        case (.message(.refused(let refusal)), _)
        where refusal.kind == .invalid || refusal.kind == .removed:
            endCall(place, .failure(NodeFault(.invalid, refusal.reason)))
        case (.message(.refused(let refusal)), _) where !refusal.leader.isEmpty:
            daemon.call?.managers = [refusal.leader] + call.managers.filter { $0 != refusal.leader }
            askAgain(after: 1, place)
        case (.message, _), (.end, _): askAgain(after: 200, place)
        case (.reached, _): break
        }
    }
}
