import Base
import Node
import Raft
import SwarmCore

@testable import Simulation

/// The problems that machines have, and what their checks remember.
struct SwarmProblems {
    /// The time in which a change reaches all managers.
    static let milliseconds: UInt64 = 15_000

    /// By the places of the machines.
    var raised: [Int: (problems: [Problem], since: Moment)] = [:]
    /// The count of `SwarmChecks.faults`, and since when it stands.
    var calm = (faults: 0, since: Moment.zero)
}

/// Problems come and go on the machines, and the managers have to know.
extension SwarmWorld {
    /// Changes a machine's problems now, and again later.
    func raiseProblems() {
        if checks.isQuiet { return }
        later(generator.within(0...12_000)) { $0.raiseProblems() }
        let place = Int(generator.below(UInt32(plan.nodes)))
        let port = UInt16(generator.within(1...9_000))
        let problem = Problem(.port, "port \(port) is held by \"a; b\"", fix: "stop it", port: port)
        problems.raised[place] = (generator.isLucky(percent: 60) ? [problem] : [], now)
    }

    /// The part of `ProblemSources`.
    func observe(_ place: Int) {
        let found = problems.raised[place]?.problems ?? []
        let known = machines[place].node.flatMap(state.node)?.description?.problems?.entries ?? []
        let told = plan.defect == .endlessProblem && found.isEmpty ? known : found
        later(generator.within(0...500), on: place) { world, _ in
            world.feed(.observed(told), to: place)
        }
    }

    /// Whether a machine has been in touch with a steady leader for long.
    func isSettled(_ machine: SwarmMachine) -> Bool {
        guard let steady = checks.steadySince, problems.calm.faults == checks.faults else {
            return false
        }
        return now.milliseconds(since: max(steady, problems.calm.since))
            > SwarmProblems.milliseconds
            && machine.isActive && machine.awaySince == nil
            && machines.allSatisfy { !$0.faults.contains(.disk) }
            && machine.node.flatMap(state.node)?.status.state == .ready
    }

    func isSettled(_ manager: SwarmManager) -> Bool {
        guard let machine = manager.machine else { return manager.isUp }
        return manager.member?.raft.leader != nil && isSettled(machine)
    }

    /// Checks that each manager has exactly the lasting problems of each node.
    func lookAtProblems() {
        later(1_000) { $0.lookAtProblems() }
        if problems.calm.faults != checks.faults { problems.calm = (checks.faults, now) }
        for manager in managers
        where isSettled(manager) && !manager.store.state.hasOutdatedRules {
            let health = SwarmHealth(manager.store.state, hasLeader: true)
            for (place, machine) in machines.enumerated() where isSettled(machine) {
                guard let (wanted, since) = problems.raised[place], let node = machine.node,
                    now.milliseconds(since: since) > SwarmProblems.milliseconds
                else { continue }
                let listed = health.byNode[node]?.map(\.problem).filter { $0.kind == .port }
                figures[wanted.isEmpty ? "ended problems" : "listed problems", default: 0] += 1
                if listed == wanted { continue }
                fail(
                    "a problem of \(machine.name) \(wanted.isEmpty ? "outlasts its cause" : "is unknown to a manager"): \(listed ?? [])"
                )
            }
        }
    }

    /// A minute after the swarm has recovered, nothing is listed.
    func endProblems() {
        for place in machines.indices { problems.raised[place] = ([], now) }
        advance(milliseconds: 61_000)
        for manager in managers where isSettled(manager) {
            let state = manager.store.state
            let left =
                state.shortfalls(at: time(of: manager)).filter {
                    ![.update, .node].contains($0.kind)
                }.map(\.text)
                + SwarmHealth(state, hasLeader: true).byNode.values.joined().map(\.problem.text)
            if !left.isEmpty { fail("in the end these are listed: \(left)") }
        }
    }
}
