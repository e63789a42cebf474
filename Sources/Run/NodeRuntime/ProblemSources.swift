import Base
import Manager
import Node
import NodeStore
import SwarmCore

/// All that has problems which `NodeLifecycle` does not know by itself.
struct ProblemSources: Sendable {
    let machine: any Machine
    let folder: SwarmFolder
    let zone = ZoneService()
    let checks = CheckResults()

    /// `isThorough`: whether to read the machine's routes now; otherwise they may be ten seconds old.
    func observe(_ status: NodeDriver.Status, isThorough: Bool = false) async -> [Problem] {
        checks.adding(to: await read(status, isThorough: isThorough))
    }

    private func read(_ status: NodeDriver.Status, isThorough: Bool) async -> [Problem] {
        var all = await machine.nameProblems() + zone.problems + folder.problems
        if status.parts != nil { all += await machine.networkProblems(isThorough: isThorough) }
        guard let member = status.phase.activeMember else { return all }
        all += (status.parts?.problems ?? []) + (status.manager?.problems ?? [])
        if member.identity.isOverdue {
            all.append(
                Problem(
                    .certificate,
                    "the node's certificate was not renewed in time, and expires soon",
                    fix: "docker swarm ca --rotate"
                )
            )
        }
        return all
    }
}
