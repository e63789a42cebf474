package import Agent
package import DataPlane
package import Node
package import Overlay
package import SwarmCore
package import Tasks
package import Waiting

/// Leaves the kernel alone, and notes which networks each container would get.
package struct SimulatedNetworks: TaskNetworks {
    /// The names of the networks, for each container.
    package let connected = Watched([TaskID: [String]]())
    package let processes: Set<Int32>? = nil

    package init() {}

    package var plane: DataPlane { DataPlane() }

    package func connect(
        _ plan: TaskPlan,
        of task: TaskID,
        _ pid: Int32,
        files: NameFiles.Paths?
    ) -> [PortConfig] {
        connected.change { $0[task] = plan.attachments.map(\.network.name) }
        return plan.hostPorts
    }

    package func disconnect(_ task: TaskID) { connected.change { $0[task] = nil } }

    package func follow(_ settings: EngineSettings) {}
    package func waitUntilReady() {}
    package func vacate(for plan: TaskPlan) {}
    package func ports(of task: TaskID) -> [NodePort: UInt16] { [:] }
    package func serve(_ plan: TaskPlan, of task: TaskID, _ pid: Int32) {}
    package func announce(
        _ plan: TaskPlan,
        of task: SwarmTask,
        isStarting: Bool,
        exposed: ExposedPorts
    ) {}
    package func open(_ plan: TaskPlan, of task: SwarmTask, _ pid: Int32, files: NameFiles.Paths?) {
    }
    package func hasEnded(_ pid: Int32) -> Bool { false }
    package func drain(_ task: TaskID) {}
    package func mark(_ task: TaskID, isUnhealthy: Bool) {}
    package func isUnhealthy(_ task: TaskID) -> Bool { false }
}
