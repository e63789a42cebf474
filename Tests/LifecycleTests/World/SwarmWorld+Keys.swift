import Base
import Node
import SwarmCore

/// The keys of the gossip between nodes, which leaders replace.
extension SwarmWorld {
    /// Bytes for new keys, other ones each time.
    ///
    /// They do not come from the world's generator, so that a run is the same without keys.
    func keyBytes() -> [UInt8] {
        checks.keyCount += 1
        let count = checks.keyCount
        return (0..<Leader.keyBytes).map { UInt8(truncatingIfNeeded: count >> (8 * ($0 % 8))) }
    }

    /// The keys of a new swarm, and their clock.
    func firstKeys() -> ([EncryptionKey], UInt64) {
        let keys = (1...3 as ClosedRange<UInt64>).map { number in
            var key = EncryptionKey()
            key.subsystem = "networking:gossip"
            key.key = [UInt8(number)]
            key.lamportTime = number
            return key
        }
        return (keys, 3)
    }

    /// Lets the swarm's time pass until the keys are nearly old, by a write that the leader takes its time from.
    func skipToRotation() {
        guard let place = leadingPlace, let node = machines[place].node.flatMap(state.node) else {
            return
        }
        let due = (state.cluster?.value.keysRotatedAt ?? .zero).advanced(by: 12 * 3_600 - 5)
        logs.timeShift = due.duration(since: time(at: managers[place]))
        submit([node.update(role: .manager)], through: managers[place])
        logs.timeShift = .zero
        advance(milliseconds: 1_000)
    }

    /// Checks that each node can read what every other one sends.
    ///
    /// A node that was away has a moment to hear of new keys. After a removal all keys change, so
    /// it needs a manager for that; the removed node must stay out.
    func lookAtKeys() {
        let clock = state.cluster?.value.keyClock ?? 0
        if clock > checks.keyClock, checks.keyClock > 0 { figures["rotations", default: 0] += 1 }
        checks.keyClock = clock
        let removed = state.cluster?.value.blacklist.map(\.commonName) ?? []
        if !removed.isEmpty {
            let settled = checks.steadySince?.advanced(
                milliseconds: SwarmChecks.silenceMilliseconds
            )
            guard let settled, settled <= now else { return }
        }
        let talking = machines.filter { machine in
            machine.isActive && machine.awaySince == nil && !machine.keys.isEmpty
                && machine.backSince.advanced(milliseconds: SwarmChecks.silenceMilliseconds) <= now
                && !removed.contains("\(machine.node ?? .none)")
        }
        for sender in talking {
            for receiver in talking where !receiver.keys.contains(sender.keys[0]) {
                fail("\(receiver.name) cannot read the gossip of \(sender.name)")
            }
        }
    }
}

extension SwarmMachine {
    /// The keys with which it gossips.
    fileprivate var keys: [EncryptionKey] { daemon?.orders?.swarm?.keys.ofGossip ?? [] }
}
