import JSONWire
import SwarmCore

/// `/tasks`.
extension DockerCall {
    func tasks() throws(DockerFault) -> DockerAnswer {
        try node.checkManager()
        switch (request.method, rest.first, rest.dropFirst().first, rest.count) {
        case ("GET", nil, _, _): return try listTasks()
        case ("GET", let name?, _, 1):
            var writer = TaskWriter(state)
            return .reply(.json(writer.json(try findTask(name))))
        case ("GET", let name?, "logs", 2):
            return .logs(try LogRequest(of: findTask(name), request))
        default: throw .noPage
        }
    }

    private func listTasks() throws(DockerFault) -> DockerAnswer {
        let filters = try Filters(
            request,
            allowed: [
                "id", "name", "label", "service", "node", "desired-state", "_up-to-date", "runtime",
            ]
        )
        let desired = try desiredStates(filters)
        let isCurrent = filters.values("_up-to-date").contains { ["true", "1"].contains($0) }
        let tasks = try candidates(filters).filter { task in
            guard isShown(task), !task.isAttachment,
                desired.isEmpty || desired.contains(task.desired),
                filters.admits("id", { task.id.description.hasPrefix($0) }),
                filters.admits("name", { task.shortName.hasPrefix($0) }),
                filters.admits(labels: task.template.value.serviceAnnotations.labels),
                filters.admits("runtime", { $0 == "container" })
            else { return false }
            return !isCurrent || self.isCurrent(task)
        }
        var writer = TaskWriter(state)
        return .reply(.json(.array(tasks.map { writer.json($0) })))
    }

    private func isCurrent(_ task: SwarmTask) -> Bool {
        guard let service = task.service.flatMap({ state.find($0) }) else { return false }
        return task.isCurrent(service.value)
    }

    /// Tasks of the wanted services and nodes, without looking at all others.
    private func candidates(_ filters: Filters) throws(DockerFault) -> [SwarmTask] {
        var services: [ServiceID] = []
        for name in filters.values("service") {
            let id = try findService(name).id
            if !services.contains(id) { services.append(id) }
        }
        var nodes: [NodeID] = []
        for name in filters.values("node") {
            let id = try findNode(name).id
            if !nodes.contains(id) { nodes.append(id) }
        }
        if !services.isEmpty {
            return services.flatMap { state.tasks(of: $0) }.filter { task in
                nodes.isEmpty || task.node.map { nodes.contains($0) } ?? false
            }
        }
        return nodes.isEmpty ? state.allTasks : nodes.flatMap { state.tasks(on: $0) }
    }

    private func desiredStates(_ filters: Filters) throws(DockerFault) -> [TaskState] {
        var states: [TaskState] = []
        for name in filters.values("desired-state") {
            guard let state = Names.taskState.value(name.lowercased()) else {
                throw DockerFault(500, "Invalid desired-state filter: '\(name)'")
            }
            states.append(state)
        }
        return states
    }
}
