import JSONWire
import SwarmCore

/// The answer to `docker network ls`: the swarm's networks, and then the engine's.
struct NetworkList {
    let call: DockerCall
    let filters: Filters

    /// `networks`: those of the swarm that pass the filters.
    func merge(_ networks: [Network], patience: Duration) -> EngineMerge {
        // Only a filter for Compose's labels shows them.
        let ours = networks.map { network in
            let isPlain = filters.admits(labels: network.spec.annotations.labels)
            let shown = isPlain ? network : withComposeLabels(network)
            return (
                isPlain: isPlain,
                json: call.state.calendar.dated(shown, \.meta).json(call.request.version)
            )
        }
        let isManager = call.node.membership == .manager
        return EngineMerge(patience: patience, commands: []) { engine, _ in
            let local = (engine?.json?.arrayValue ?? []).filter {
                // dockerd lists the overlays of its own swarm for a moment after it has left that.
                $0["Labels"]?[ContainerLabel.swarmNetwork] == nil
                    && !(isManager && $0["Scope"] == "swarm")
            }
            // Compose's own networks under a project's name come first, as its containers do.
            let plain = local.map { $0["Labels"]?[ComposeLabel.project] }
            let shown = ours.filter {
                $0.isPlain || !plain.contains($0.json["Labels"]?[ComposeLabel.project])
            }
            return .json(.array(shown.map(\.json) + local))
        }
    }

    /// A deployed project's network with the labels that `docker network inspect` shows.
    func withComposeLabels(_ network: Network) -> Network {
        let project = network.spec.annotations.stack
        guard project != "",
            call.request.parameter("filters")?.contains("com.docker.compose.") == true
        else { return network }
        let services =
            call.node.membership == .manager
            ? call.state.services(ofProject: project).map(\.spec.annotations)
            : call.node.containers.assignment.allTasks.map(\.template.value.serviceAnnotations)
                .filter { $0.isProject && $0.stack == project }
        if services.isEmpty { return network }
        var new = network
        new.spec.annotations.labels[ComposeLabel.project] = project
        new.spec.annotations.labels[ComposeLabel.network] =
            services.key(ofNetwork: network.name, in: project)
        return new
    }
}
