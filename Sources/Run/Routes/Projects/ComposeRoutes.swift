import DockerWire
import HTTPAPI
import JSONWire
import Manager
import Node
import NodeRuntime
import SwarmCore
import Waiting

/// Lets `docker compose` read the projects of `waggle deploy`, and refuses what would change them.
///
/// A node that has Compose's own containers under a project's name answers as if it were not deployed.
struct ComposeRoutes: Sendable {
    let swarm: NodeRuntime
    let request: ClientRequest

    /// Returns nil for a request that goes its usual way.
    func reply(_ containers: ContainerRoutes) async throws(DockerFault) -> DockerReply? {
        switch request.route {
        case .listContainers, .listVolumes, .events:
            guard let filter = ProjectFilter(request.docker) else { return nil }
            return try await list(filter, containers)
        case .createContainer, .createNetwork, .createVolume:
            guard swarm.member != nil, let body = request.json,
                let project = body["Labels"]?[ComposeLabel.project]?.stringValue,
                body["Labels"]?[ServiceLabel.stack] == nil, try await isDeployed(project)
            else { return nil }
            return try await create(body, in: project)
        case .inspectVolume: return try await inspectVolume()
        case .image(.inspect): return try await inspectImage()
        default: return nil
        }
    }

    /// The last that this node knows, so that other projects need no leader.
    private var knownProjects: [String] {
        if let state = swarm.manager?.state, state.cluster != nil { return state.projects }
        // A leader of 0.2.0 sends no names.
        return (swarm.parts?.node.orders.value.swarm?.projects ?? []) + localServices.map(\.stack)
    }

    private var localServices: [Annotations] {
        swarm.containers.assignment.allTasks.filter(\.isLive).map(
            \.template.value.serviceAnnotations
        ).filter(\.isProject)
    }

    private func isDeployed(_ project: String) async throws(DockerFault) -> Bool {
        if case .locked = swarm.driver.status.phase {
            // Until it is unlocked, it knows only its containers.
            guard
                try await !swarm.engine.proxy().containers(labelled: [
                    "\(ServiceLabel.stack)=\(project)", ContainerLabel.task,
                ]).isEmpty
            else { return false }
        } else if !knownProjects.contains(project) {
            return false
        }
        return try await !swarm.engine.proxy().runsPlainly(project)
    }

    /// Throws: why this node does not know how a project is now.
    private func currentState(of project: String) async throws(DockerFault) -> ClusterState {
        if let state = await swarm.manager?.current(isWriting: false) { return state }
        let node = await swarm.node()
        if node.membership == .worker { throw .needsManager(project) }
        try node.checkManager()
        throw DockerFault(
            503,
            "the state of the deployed project \(project) is not known, since the swarm has no leader; see 'waggle status'"
        )
    }

    private func list(
        _ filter: ProjectFilter,
        _ containers: ContainerRoutes
    ) async throws(DockerFault) -> DockerReply? {
        var projects: [String] = []
        for name in filter.project.map({ [$0] }) ?? swarm.manager?.state.projects ?? []
        where try await isDeployed(name) { projects.append(name) }
        guard let first = projects.first else { return nil }
        let state = try await currentState(of: first)
        if request.route == .events { return nil }
        let proxy = try await swarm.engine.proxy()
        let reply =
            request.route == .listVolumes
            ? await proxy.send(request) : try await containers.list(request, proxy)
        guard reply.status == 200, var json = reply.json else { return reply }
        if let listed = json.arrayValue {
            return .json(
                filter.containers(
                    listed,
                    with: projects,
                    in: state,
                    try ContainerList(request.docker),
                    at: .now
                )
            )
        }
        for project in projects {
            json["Volumes"] = filter.volumes(
                json["Volumes"]?.arrayValue ?? [],
                of: project,
                in: state
            )
        }
        return .json(json)
    }

    private func create(
        _ body: JSONValue,
        in project: String
    ) async throws(DockerFault) -> DockerReply? {
        // A copy of another container may have the project's label from its image.
        let kind = body["Labels"]?[ComposeLabel.oneOff]
        if request.route == .createContainer, kind == nil { return nil }
        let state = try await currentState(of: project)
        if request.route == .createVolume {
            // Compose creates all volumes first. The engine creates a plain one once a container may mount it.
            guard let name = body["Name"]?.stringValue, state.volumeSources.contains(name),
                body["DriverOpts"].keys.isEmpty
            else { return nil }
            return .json(
                [
                    "Name": .string(name), "Driver": "local", "Labels": body["Labels"] ?? [:],
                    "Scope": "local",
                ],
                status: 201
            )
        }
        guard kind == "True" else { throw .deployed(project) }
        let image = try await swarm.engine.proxy().call(
            "GET",
            ["images"] + (body["Image"]?.stringValue ?? "").split(separator: "/").map { String($0) }
                + ["json"]
        )
        guard image.status == 200 else { return image }
        if let why = state.refusal(
            ofOneOff: WritingContainer(creating: body, image: image.json?["Config"]),
            on: swarm.member?.id ?? .none
        ) {
            throw DockerFault(403, why)
        }
        return nil
    }

    /// Compose warns of a volume without its labels.
    private func inspectVolume() async throws(DockerFault) -> DockerReply? {
        guard case let projects = knownProjects, !projects.isEmpty else { return nil }
        let reply = try await swarm.engine.proxy().send(request)
        guard var volume = reply.json, let project = volume["Labels"]?[ServiceLabel.stack],
            projects.contains(project.stringValue ?? "")
        else { return reply }
        volume["Labels"]?[ComposeLabel.project] = project
        return .json(volume)
    }

    /// `docker compose images` fails if this node lacks one of the images.
    private func inspectImage() async throws(DockerFault) -> DockerReply? {
        guard let state = swarm.manager?.state, case let words = request.command,
            words.contains("images"), words.first?.hasSuffix("compose") == true
        else { return nil }
        let name = request.docker.path.dropFirst().dropLast().joined(separator: "/")
        guard
            let entry = state.slots(ofProject: nil).map({ SlotDescription($0, in: state) })
                .filter({ [$0.image, $0.imageID].contains(name) }).min(by: {
                    $0.imageID < $1.imageID
                })
        else { return nil }
        let reply = try await swarm.engine.proxy().send(request)
        return reply.status != 404 ? reply : .json(entry.inspectedImage)
    }

    /// The deployed project that has a network; a worker knows only its name.
    func project(ofNetwork name: String) -> String? {
        let stack = swarm.manager?.state.network(named: name)?.spec.annotations.stack
        return knownProjects.filter { project in
            stack.map { $0 == project } ?? name.hasPrefix(project + "_")
        }.max()
    }

    /// Beside Compose's own containers, a project's list has no deployed networks: `down` would remove them.
    func hidingDeployed(networks reply: DockerReply) async -> DockerReply {
        guard request.route == .swarm(.networks),
            let project = ProjectFilter(request.docker)?.project, knownProjects.contains(project),
            let listed = reply.json?.arrayValue, (try? await isDeployed(project)) == false
        else { return reply }
        return .json(
            .array(listed.filter { $0["Labels"]?[ServiceLabel.stack] != .string(project) })
        )
    }

    /// Gives an inspected network of a project the labels without which Compose 2 fails.
    func labelling(network reply: DockerReply) async -> DockerReply {
        guard request.route == .swarm(.networks), var network = reply.json,
            let name = network["Name"]?.stringValue,
            let project = network["Labels"]?[ServiceLabel.stack]?.stringValue,
            knownProjects.contains(project)
        else { return reply }
        if request.docker.path.last == name, request.query.isEmpty,
            (try? await isDeployed(project)) == false,
            let own = try? await swarm.engine.proxy().send(request), own.status == 200
        {
            return own
        }
        let services =
            swarm.manager?.state.services(ofProject: project).map(\.spec.annotations)
            ?? localServices
        network["Labels"]?[ComposeLabel.project] = .string(project)
        network["Labels"]?[ComposeLabel.network] = .string(
            services.key(ofNetwork: name, in: project)
        )
        return .json(network)
    }
}
