/// A command about volumes.
package struct VolumeChange: Hashable, Sendable {
    /// The log stores the numbers.
    package enum Step: UInt8, Hashable, Sendable {
        /// `--no-copy`: the slot's data is whatever the node has.
        case choose = 0
        case begin = 1
        case renew = 2
        /// The checked copies are about to take the volumes' places on the target.
        case install = 3
        /// This entry decides that the data is on the target; `cancel` is possible until then.
        case finish = 4
        case cancel = 5
        /// `waggle volume accept`; slot 0 stands for all tasks of the service.
        case accept = 6
        case pinByDefault = 7
        case failOverByDefault = 8
        /// What the node has found on its disk.
        case report = 9
        /// All live nodes were asked.
        case surveyed = 10
        /// `waggle volume unpin`; slot 0 stands for all tasks of the service.
        case unpin = 11
        /// The project that `slot` names calls the volumes of `reports` its own, or external.
        case markOwn = 12
        case markExternal = 13
        /// That project has deleted them.
        case forget = 14
        /// `waggle volume import` has put the data of the volume in `reports` on the node.
        case adopt = 15
    }

    package var step: Step
    package var slot: ServiceSlot
    /// The target, or the node that reports.
    package var node: NodeID
    /// A random number that tells one move or choice from the next.
    package var id: UInt64
    package var reports: [VolumeReport] = []
    /// For `surveyed`, see `VolumeTable.Common`; for `report`, see `VolumeRecord.aliveAfter`.
    package var time = Timestamp.zero
    package var silentNodes: [NodeID] = []
    /// For `begin`; `slot` then names the project.
    package var takeOver: TakeOver?
    /// For `begin`; see `VolumeMove.endedServices`.
    package var endedServices: [String] = []

    /// Takes what the step needs.
    package init(
        _ step: Step,
        _ slot: ServiceSlot = ServiceSlot(service: "", slot: 0),
        node: NodeID = .none,
        id: UInt64 = 0
    ) {
        (self.step, self.slot, self.node, self.id) = (step, slot, node, id)
    }
}

extension ClusterState {
    mutating func change(_ change: VolumeChange, _ stamp: Stamp) throws(Rejection) {
        let newer: [VolumeChange.Step: RulesVersion] = [.unpin: .pins, .adopt: .keptData]
        guard rulesVersion >= (newer[change.step] ?? .volumes) else {
            throw Rejection(.failedPrecondition, "upgrade Waggle on all managers first")
        }
        switch change.step {
        case .choose: try choose(change, stamp)
        case .accept: try accept(change, stamp)
        case .adopt: try adopt(change, stamp)
        case .unpin: try unpin(change.slot, stamp)
        case .markOwn, .markExternal, .forget: changeOwners(change, stamp)
        case .begin: try beginMove(change, stamp)
        case .renew, .install, .finish, .cancel: try continueMove(change, stamp)
        case .pinByDefault, .failOverByDefault:
            setDefault(isPinned: change.step == .pinByDefault, stamp)
        case .report:
            guard nodes[change.node] != nil else { throw .missing("node", change.node) }
            take(change.reports, from: change.node, stamp)
            noteAlive(change.node, after: change.time, stamp)
        case .surveyed:
            volumes.common.surveyedAt = max(volumes.common.surveyedAt, change.time)
            volumes.common.silentNodes = change.silentNodes
        }
        // The leader looks at waiting tasks only after a change.
        announce(VolumeEvent(kind: .changed, name: ""), stamp)
    }

    /// Decides whether tasks without a label wait for their data.
    mutating func setDefault(isPinned: Bool, _ stamp: Stamp) {
        volumes.common.isPinnedByDefault = isPinned
        if !isPinned { endPins(in: volumes.allRecords, stamp, where: \.isByDefault) }
        for service in allServices { findUses(of: service, stamp) }
    }

    /// The state after a change, without the log.
    ///
    /// Throws: why the log would reject it.
    package func trying(_ change: VolumeChange) throws(Rejection) -> ClusterState {
        var state = self
        try state.change(change, Stamp(version: applied, time: .zero))
        state.changes = []
        return state
    }
}
