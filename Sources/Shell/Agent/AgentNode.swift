package import SwarmCore

/// What containers may learn of their node.
package struct AgentNode: Hashable, Sendable {
    package var id: NodeID
    package var hostname: String
    package var platform: Platform

    package init(id: NodeID, hostname: String, platform: Platform) {
        self.id = id
        self.hostname = hostname
        self.platform = platform
    }

    /// What the templates of a task see; Docker has the kernel's name of the architecture there.
    func context(of task: SwarmTask) -> TemplateContext {
        var platform = platform
        let names = ["amd64": "x86_64", "arm64": "aarch64"]
        platform.architecture = names[platform.architecture] ?? platform.architecture
        return TemplateContext(task, on: id, hostname: hostname, platform: platform)
    }

    /// The hostname of a task's container on this node; by default the start of its id.
    package func hostname(of task: SwarmTask) -> String {
        var spec = ContainerSpec()
        spec.hostname = task.template.value.spec.container?.hostname ?? ""
        // A task with a mistake there is rejected.
        let name = spec.hostname == "" ? "" : (try? context(of: task).expand(spec))?.hostname ?? ""
        return name == "" ? String((task.status.container?.id ?? "").prefix(12)) : name
    }
}
