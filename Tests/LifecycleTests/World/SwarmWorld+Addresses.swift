import Base

@testable import SwarmCore

/// Who gets which address; `SwarmChecks` looks at the containers that use them.
extension SwarmWorld {
    /// Checks the allocations of an entry of the log.
    func checkAllocations(
        _ commands: [Command],
        from before: ClusterState,
        to after: ClusterState,
        at time: Timestamp
    ) {
        for command in commands {
            switch command {
            case .allocateTask(let id, let places):
                guard let task = before.task(id), task.observed == .new,
                    after.task(id)?.attachments == places
                else { continue }
                checkReturn(of: places, to: task, in: before)
                checkCooldown(of: places, for: Self.owner(task), in: before, at: time)
            case .allocateService(let id, _, _, let addresses):
                guard let service = after.service(id), service.endpoint?.virtualIPs == addresses
                else { continue }
                let places = addresses.map {
                    TaskAttachment(network: $0.network, addresses: [$0.address])
                }
                checkCooldown(of: places, for: service.name, in: before, at: time)
            case .attachNode(let id, let places) where after.node(id)?.attachments == places:
                checkCooldown(of: places, for: nil, in: before, at: time)
            default: break
            }
        }
    }

    private static func owner(_ task: SwarmTask) -> String {
        "\(task.service ?? .none).\(task.slot > 0 ? "\(task.slot)" : "\(task.node ?? .none)")"
    }

    private func checkCooldown(
        of places: [TaskAttachment],
        for owner: String?,
        in state: ClusterState,
        at time: Timestamp
    ) {
        for place in places {
            for address in place.addresses.map(\.address) {
                defer { checks.owners[address] = owner }
                guard case .v4(let own) = address,
                    let pool = state.ipamState.pools[place.network]?.pools.first,
                    case .v4(let base) = pool.subnet.block.network,
                    pool.cooling.contains(where: {
                        $0.offset == own.value - base.value && $0.until > time
                    })
                else { continue }
                if owner == nil || checks.owners[address] != owner {
                    fail("\(owner ?? "a node") gets \(address) in its cooldown")
                }
            }
        }
    }

    private func checkReturn(
        of places: [TaskAttachment],
        to task: SwarmTask,
        in state: ClusterState
    ) {
        let holders = state.tasks(of: task.service ?? .none).filter {
            Self.owner($0) == Self.owner(task) && !$0.attachments.isEmpty
        }
        // The leader may have chosen before it knew of an end that is newer than the task.
        guard let last = holders.max(by: { $0.isBefore($1, byNode: false) }),
            holders.allSatisfy({ !$0.isLive && $0.meta.version <= task.meta.version }),
            last.desired != .remove, last.attachments.map(\.network) == places.map(\.network),
            last.attachments.flatMap(\.addresses).allSatisfy({
                checks.owners[$0.address] == Self.owner(task)
            })
        else { return }
        if last.observed == .orphaned {
            if last.attachments == places { fail("\(task.displayName) gets an orphan's address") }
        } else if last.attachments != places {
            fail("\(task.displayName) does not get its slot's address")
        } else {
            figures["former addresses", default: 0] += 1
        }
    }
}
