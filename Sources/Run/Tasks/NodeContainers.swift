package import Agent
package import Logging
package import Node
package import NodeStore
package import SwarmCore
package import Transfers
package import Waiting

/// What the daemon's configuration says about containers.
package struct TaskSettings: Sendable {
    /// Where containers get their secrets and configs from.
    let runtimeDirectory: String
    package let socket: MountedSocket
    private let devices: NodeDevices
    private let security: [SecurityOption]

    /// Takes the settings.
    package init(
        runtimeDirectory: String,
        socket: MountedSocket,
        devices: NodeDevices,
        security: [SecurityOption] = []
    ) {
        (self.runtimeDirectory, self.socket) = (runtimeDirectory, socket)
        (self.devices, self.security) = (devices, security)
    }

    /// What tasks may have now.
    package var access: HostAccess { HostAccess(devices: devices.offered, security: security) }
}

/// All that a running node keeps for its containers.
package final class NodeContainers: Sendable {
    package let node: AgentNode
    package let folders: TaskFolders
    package let gates: Gates
    package let standalone: StandaloneContainers
    package let events = NetworkEvents()
    package let images: ImageStore
    package let volumes = NodeVolumes()
    let orders: Watched<NodeOrders>
    let folder: SwarmFolder
    let settings: TaskSettings
    let logger: Logger

    /// Reads the stored standalone containers; `tellWork` gets them after each change.
    package init(
        _ node: AgentNode,
        _ orders: Watched<NodeOrders>,
        _ folder: SwarmFolder,
        _ settings: TaskSettings,
        _ logger: Logger,
        tellWork: @escaping @Sendable ([StandaloneTask]) -> Void
    ) {
        (self.node, self.orders, self.folder, self.settings, self.logger) = (
            node, orders, folder, settings, logger
        )
        folders = TaskFolders(of: node.id, in: settings.runtimeDirectory)
        gates = Gates(stateDirectory: folder.stateDirectory)
        images = ImageStore(platform: node.platform, folder: folder.path)
        standalone = StandaloneContainers(
            orders,
            folder,
            folders,
            gates,
            logger,
            tellWork: tellWork
        )
    }

    /// The node's `TaskHost`.
    package func host(with networks: any TaskNetworks) -> any TaskHost {
        TaskConnections(own: self, networks: networks)
    }

    /// Notes a container's networks for `docker events`; `isNews`: false if an earlier run has connected it.
    package func note(_ plan: TaskPlan, of task: SwarmTask, isNews: Bool) {
        let container = standalone[task.id]?.container ?? task.status.container?.id ?? ""
        events.connect(task.id, container, to: plan.attachments.map(\.network), isNews: isNews)
    }
}
