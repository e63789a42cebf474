import Base
import Node
import Raft
import SwarmCore

@testable import Simulation

/// Full disks, on which every write fails for minutes.
extension SwarmWorld {
    static let noSpace = NodeFault(.failed, "no space left")

    /// Fills the disk of one machine after the other, beside all other faults.
    func fillDisks() {
        if checks.isQuiet { return }
        let place = Int(generator.below(UInt32(machines.count)))
        let duration = generator.within(20_000...240_000)
        let machine = machines[place]
        note("the disk of \(machine.name) is full for \(duration) ms")
        figures["full", default: 0] += 1
        checks.faults += 1
        machine.disk.isFull = true
        // The journal's spare segments last for a while, or are used up.
        machine.disk.isLogFull = generator.isLucky(percent: 50)
        tellSpace(on: place)
        later(duration) { world in
            world.checkListed(on: machine)
            world.emptyDisk(of: place)
            world.later(world.generator.within(1_000...20_000)) { $0.fillDisks() }
        }
    }

    func emptyDisk(of place: Int) {
        guard machines[place].disk.isFull else { return }
        note("the disk of \(machines[place].name) has room")
        checks.faults += 1
        machines[place].disk = SwarmMachine.Disk()
        tellSpace(on: place)
    }

    /// The part of `RaftLoop`.
    func tellSpace(on place: Int) {
        guard let manager = manager(on: place), manager.isUp, let member = manager.member,
            plan.hasFullDisks
        else { return }
        member.raft.isLowOnStorage = machines[place].disk.isFull
        member.raft.handle(.storageIsShort(machines[place].disk.isLogFull), at: now)
    }

    /// Stores orders as `OrderWriter` does; a write that the daemon does not outlive is lost.
    func store(
        on place: Int,
        syncs: UInt64,
        hasTasks: Bool,
        _ write: @escaping (inout NodeOrders) -> Void
    ) {
        let machine = machines[place]
        let generation = machine.daemon?.generation
        let sync = machine.disk.orderSyncMilliseconds ?? conditions?.syncs[place] ?? 0
        later(1 + syncs * sync, on: place) { world, daemon in
            guard daemon.generation == generation else { return }
            if machine.disk.isFull {
                world.failWrite(on: machine, daemon, hasTasks: hasTasks)
            } else {
                write(&machine.folder.orders)
            }
            world.feed(.node(.stored(machine.disk.isFull ? Self.noSpace : nil)), to: place)
        }
    }

    private func failWrite(on machine: SwarmMachine, _ daemon: SwarmDaemon, hasTasks: Bool) {
        figures["unstored", default: 0] += 1
        if hasTasks { machine.folder.orders.assignment = nil }
        if machine.disk.failedWrite?.generation != daemon.generation
            || machine.disk.failedWrite?.boot != machine.boot
        {
            machine.disk.failedWrite = (machine.boot, daemon.generation, now)
        }
    }

    /// A write that has failed for more than ten seconds is on the node's list of problems.
    private func checkListed(on machine: SwarmMachine) {
        guard let failed = machine.disk.failedWrite, let daemon = machine.daemon,
            (failed.boot, failed.generation) == (machine.boot, daemon.generation),
            now.milliseconds(since: failed.since) > 12_000
        else { return }
        figures["listed", default: 0] += 1
        if !daemon.engine.problems.lasting.contains(where: { $0.text.contains("no space left") }) {
            fail("\(machine.name) does not list its full disk")
        }
    }
}

extension NodeStep {
    /// Whether it needs room on the disk.
    var isWriting: Bool {
        switch self {
        case .prepare, .store, .restore, .recover, .lockFiles: true
        case .startManager(_, let log): log != .stored
        default: false
        }
    }
}
