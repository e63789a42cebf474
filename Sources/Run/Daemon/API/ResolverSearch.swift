import Base
import DockerWire
import HTTPAPI
import JSONWire
import Names
import Node
import Routes
import SwarmCore

/// Finds the resolver that a user means by `--from`, and adds what the swarm knows to explanations.
struct ResolverSearch: Sendable {
    let loop: ControlLoop
    let swarm: SwarmService<SwarmHost>

    /// The sandbox of a service, a task, a container or a network of this node.
    ///
    /// Throws: `DockerFault` if this node has none, and `ControlLoop.Refusal`.
    func sandbox(of text: String) async throws -> SandboxReport {
        let all = try await loop.perform { Reports.sandboxes($0) }
        if let exact = all.first(where: { $0.request.name == text }) { return exact }
        let containers = swarm.containers
        func isID(_ id: String?) -> Bool { text.utf8.count >= 4 && id?.hasPrefix(text) == true }
        let isNamed = matcher(for: text)
        let tasks = containers.assignment.allTasks.filter { task in
            isNamed(task) || isID("\(task.id)") || isID(task.status.container?.id)
        }
        let standalone = containers.standalone.values.filter {
            $0.setup.name == text || isID($0.container)
        }
        let ids = Set(tasks.map(\.id) + standalone.map(\.id))
        let found =
            all.first { TaskPlan.task(ofSandbox: $0.request.name).map(ids.contains) == true }
            // A container on fewer networks resolves less of others.
            ?? all.filter { $0.request.networks.contains(text) }.min {
                $0.request.networks.count < $1.request.networks.count
            }
        if let found { return found }
        throw DockerFault(404, absence(of: text))
    }

    /// Whether a text is the name of a task or of its service.
    private func matcher(for text: String) -> (SwarmTask) -> Bool {
        let named = TaskName(text).flatMap { swarm.task(named: $0) }?.id
        return { $0.id == named || text != "" && $0.template.value.serviceAnnotations.name == text }
    }

    private func absence(of text: String) -> String {
        let state = swarm.manager?.state ?? ClusterState()
        let network = state.network(named: text)?.id
        let isNamed = matcher(for: text)
        let nodes = state.allTasks.filter { task in
            task.observed == .running
                && (isNamed(task)
                    || task.attachments.contains { $0.network == network })
        }
        .compactMap { $0.node.flatMap { state.node($0)?.hostname } }
        guard !nodes.isEmpty else {
            return
                "no sandbox, service, task, container or network \(text) on this node; see 'docker ps' and 'waggle sandbox ls'"
        }
        return
            "\(text) has no task on this node; run the command on \(Set(nodes).sorted().prefix(5).joined(separator: " or "))"
    }

    func explain(_ name: String, _ type: String, from text: String) async throws -> APIResponse {
        let sandbox = try await sandbox(of: text).request
        let (response, others) = try await loop.perform { state in
            let names = sandbox.networks.compactMap { try? DomainName($0) }
                .flatMap { state.registry.allEndpoints(in: $0) }.map { "\($0.name)" }
            return (state.answer(.explain(name: name, type: type, sandbox: sandbox.name)), names)
        }
        guard response.status == 200, var report = try? JSONValue(parsing: response.body) else {
            return response
        }
        let hints = NameHints(swarm.containers.assignment, swarm.manager?.state)
            .hints(
                for: name,
                on: sandbox.networks,
                isMissing: !["answer", "alias"].contains(report["verdict"]),
                others: others
            )
        report["hints"] = .strings(hints)
        report["text"] = .string(
            ([report["text"]?.stringValue ?? ""] + hints.map { "hint: \($0)" }).joined(
                separator: "\n"
            )
        )
        var explained = response
        explained.body = report.bytes + [0x0a]
        return explained
    }
}
