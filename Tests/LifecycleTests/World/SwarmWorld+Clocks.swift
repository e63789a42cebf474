import Base
import Node

@testable import Simulation
@testable import SwarmCore

/// Wrong clocks, and the dates of certificates.
extension SwarmWorld {
    private static let errorHours: [Int64] = [2, 30, 100 * 24, 200 * 24, 10 * 8_760, 50 * 8_760]

    /// Whether a machine's TLS accepts the dates of a manager's certificate.
    func isValid(_ identity: NodeIdentity, on machine: SwarmMachine) -> Bool {
        !plan.hasWrongClocks
            || SwarmCertificate(identity.certificate).validity.contains(time(of: machine))
    }

    func peer(_ identity: NodeIdentity, at manager: SwarmManager) -> Dispatch.Peer {
        var peer = Dispatch.Peer(node: identity.node, role: identity.role)
        if plan.hasWrongClocks {
            peer.check(
                SwarmCertificate(identity.certificate).validity,
                at: time(of: manager.machine)
            )
        }
        return peer
    }

    /// The part of `ManagerLink`.
    func tellAge(_ daemon: SwarmDaemon, _ place: Int) {
        guard let identity = daemon.identity else { return }
        let (dates, date) = (
            SwarmCertificate(identity.certificate).validity, time(of: machines[place])
        )
        var age = date.duration(since: dates.lowerBound)
        if !plan.hasWrongClocks || plan.defect == .noNegativeAge { age = max(age, .zero) }
        daemon.engine.handle(.calendar(date), at: now)
        daemon.engine.handle(
            .node(
                .session(
                    .certified(
                        age: age,
                        lifetime: dates.upperBound.duration(since: dates.lowerBound)
                    )
                )
            ),
            at: now
        )
    }

    /// Sets clocks at random, corrects them, and checks the swarm a minute later.
    func runWithWrongClocks() {
        extras.hasSchedule = true
        begin()
        if generator.isLucky(percent: 50) {
            submit(state.managers.dropFirst().map { $0.update(role: .worker) })
            advance(milliseconds: 10_000)
        }
        let removed = removeLastNode()
        let start = (time: state.newestTime, at: now)
        for _ in 0..<4 {
            let error =
                (generator.pick(Self.errorHours) ?? 0) * (generator.isLucky(percent: 50) ? 1 : -1)
            let share: UInt32 = generator.isLucky(percent: 50) ? 100 : 40
            for place in machines.indices where generator.below(100) < share {
                setClock(place, toHours: error)
            }
            advance(milliseconds: generator.within(1_000...40_000))
            checkRefusal(of: removed)
        }
        // All machines may have been off for long, and have started with the old date.
        let hours: Int64 = generator.pick([0, 0, 100 * 24, 400 * 24]) ?? 0
        for place in machines.indices { setClock(place, toHours: hours) }
        advance(milliseconds: 60_000)
        checkRefusal(of: removed)
        if state.newestTime.duration(since: start.time)
            > .milliseconds(now.milliseconds(since: start.at) + 5_000)
        {
            fail("the swarm's time has passed faster than managers have run")
        }
        for machine in machines {
            guard let member = machine.folder.member, state.node(member.id)?.status.state == .ready,
                !machine.isIsolated, isValid(member.identity, on: machine)
            else { return fail("\(machine.name) is not ready") }
        }
        if figures["certificates", default: 0] > 20 * machines.count {
            fail("nodes renew without a pause")
        }
        checkSchedule()
        recover()
    }

    /// The error has seconds too, so that a shifted schedule shows.
    private func setClock(_ place: Int, toHours hours: Int64) {
        let restarts = generator.isLucky(percent: 50)
        note(
            "the clock of \(machines[place].name) is \(hours) h ahead\(restarts ? " at a start" : "")"
        )
        if restarts { killDaemon(place) }
        machines[place].clockError = (hours * 3_600 + hours % 37) * 1_000_000_000
        startDaemon(place)
    }

    /// The machine joins again; returns what it has proved itself with before.
    private func removeLastNode() -> NodeIdentity? {
        guard let identity = machines.last?.folder.member?.identity else { return nil }
        submit([.removeNode(identity.node, isForced: true, blacklistUntil: time(of: machines[0]))])
        advance(milliseconds: 10_000)
        return identity
    }

    private func checkRefusal(of removed: NodeIdentity?) {
        guard let removed, let leader = leadingPlace.map({ managers[$0] }) else { return }
        var port = Dispatch(log: nil, seed: 1)
        port.handle(.applied(leader.store.state, nil, isLeading: true), at: now)
        port.handle(.opened(.init(1), peer(removed, at: leader), address: ""), at: now)
        port.handle(.received(.init(1), .renew([1])), at: now)
        guard case .send(_, .refused(let refusal))? = port.next(), refusal.kind == .removed else {
            return fail("a removed node may renew its certificate")
        }
    }

    /// A run may last beyond the next minute, so this waits for three.
    private func checkSchedule() {
        let runs = figures["runs"]
        for _ in 0..<360 where figures["runs"] == runs { advance(milliseconds: 500) }
        let date = time(of: machines[0])
        guard figures["runs"] != runs,
            date.nanoseconds / 1_000_000_000 % 60 < 3 || date.nanoseconds / 1_000_000_000 % 60 == 59
        else {
            return fail("the job does not follow the calendar")
        }
        if state.calendar.date(at: state.newestTime).differs(from: date, byOver: .seconds(3)) {
            fail("users see wrong dates")
        }
    }
}
