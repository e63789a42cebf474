import Base
import ClusterWire
import Node
import Raft
import SwarmCore

/// Commands of users and nodes, as the daemon's `SwarmManager` treats them.
extension SwarmWorld {
    /// The pause before a request is proposed again.
    private static let pause: UInt64 = 20

    /// Proposes commands again and again, until there is an answer or `LeaderWait` ends.
    func ask(_ commands: [Command], _ origin: SwarmManager.Origin, _ manager: SwarmManager) {
        logs.requestCount += 1
        logs.requests[logs.requestCount] = SwarmRequest(
            id: RequestID(high: plan.seed, low: UInt64(logs.requestCount)),
            commands: commands,
            origin: origin,
            manager: manager,
            boot: manager.boot,
            began: now
        )
        attempt(logs.requestCount)
    }

    func attempt(_ number: Int) {
        guard let request = logs.requests[number] else { return }
        let manager = request.manager
        guard manager.isUp, manager.boot == request.boot, let member = manager.member else {
            logs.requests[number] = nil
            return
        }
        if member.raft.role == .leader, manager.leader == nil { return answer(number, nil) }
        let batch = CommandBatch(request.commands, of: request.id, at: time(of: manager))
        member.propose(.command(batch.wireBytes), for: .request(number), at: now)
    }

    /// Ends a proposal; `results`: nil if nothing is known of it.
    func end(
        _ tag: ProposalTag,
        _ results: CommandResults?,
        isRefused: Bool = false,
        _ manager: SwarmManager,
        _ member: SwarmMember
    ) {
        guard let place = member.proposals.firstIndex(where: { $0.tag == tag }) else { return }
        let proposal = member.proposals.remove(at: place)
        switch proposal.purpose {
        case .leader:
            guard proposal.term == member.standing.leaderTerm else { return }
            manager.leader?.handle(isRefused ? .postponed : .settled, at: now)
            work(manager)
        case .request(let number): answer(number, results)
        case .change(let round): endChore(round, isDone: !isRefused, manager)
        case .calendar(let round):
            if results == nil {
                endChore(round, isDone: false, manager)
            } else {
                ask([], .chore(round), manager)
            }
        }
    }

    private func answer(_ number: Int, _ results: CommandResults?) {
        guard let request = logs.requests[number] else { return }
        if results == nil, goesOn(request) {
            return schedule(.attempt(number), at: now.advanced(milliseconds: Self.pause))
        }
        logs.requests[number] = nil
        switch request.origin {
        case .dispatch(let number):
            tell(.proposed(number, isApplied: results != nil), request.manager)
        case .request(let config): checkAnswer(to: request, config, results)
        case .chore(let round): endChore(round, isDone: results != nil, request.manager)
        case .step(let id):
            guard let place = request.manager.place else { return }
            let isDone = results?.refusals.isEmpty == true
            end(id, isDone ? .success(.done) : .failure(NodeFault(.failed, "not applied")), place)
        case .transfer(let then): later(1) { _ in then(results) }
        case .user, .leader: break
        }
    }

    private func goesOn(_ request: SwarmRequest) -> Bool {
        let (manager, member) = (request.manager, request.manager.member)
        let wait = LeaderWait(milliseconds: LeaderWait.changeMilliseconds, at: request.began)
        return wait.goesOn(at: now, among: member?.raft.membership ?? RaftMembership()) { id in
            manager.machine?.disk.isFull != true
                && managers.contains { $0.isUp && $0.member?.id == id && reaches(manager, $0) }
        }
    }

    private func endChore(_ round: UInt64, isDone: Bool, _ manager: SwarmManager) {
        guard let place = manager.place else { return }
        later(0, on: place) { world, _ in world.continueRound(round, isDone: isDone, place) }
    }
}
