package import Base
package import Overlay
package import SwarmCore

/// The interfaces and rules that managers want on the node as a whole.
package struct NodePlan: Hashable, Sendable {
    /// A change makes a new plan, for `Assignment.limitPorts`.
    private let hostLimits: [TaskPortLimit]
    package let mesh: RoutingMesh?
    package let wireGuardPeers: [IPAddress: WireGuardKey]
    /// Each live task's ports behind the published ones.
    package private(set) var taskPorts: [OverlayID: [NodePort: UInt16]] = [:]

    package init(_ assignment: Assignment) {
        hostLimits = assignment.hostLimits
        mesh = assignment.routingMesh
        wireGuardPeers = assignment.wireGuardPeers
        for (id, task) in assignment.tasks where task.isLive {
            taskPorts[OverlayID(id)] = assignment.meshPorts(of: task)
        }
    }
}

extension OverlayID {
    /// The id of a task's container in the data plane.
    package init(_ task: TaskID) {
        guard let id = OverlayID("\(task)") else { preconditionFailure("\(task) is an id") }
        self = id
    }
}
