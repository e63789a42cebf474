import NodeRuntime
import Transfers
import Base
import ClusterPort
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import Names
import Node
import SwarmCore
import Waiting

/// This node's resolvers, for its own commands and for the calls of managers.
struct LocalResolvers: Sendable {
    enum Question: Codable {
        case explain(name: String, type: String, from: String)
        case query([UInt8], isStream: Bool, from: String)
        /// A case of its own, so that an earlier version refuses it instead of answering itself.
        case queryServer([UInt8], isStream: Bool, from: String, server: String)
        case problems
        case queries(SwarmQueries.Request)
    }

    /// An explanation with what the hints need.
    struct Explained: Codable {
        /// The report's JSON.
        let report: String
        let networks: [String]
        /// The names of endpoints on these networks.
        let names: [String]
        /// The SRV names of the service that was asked for.
        let ports: [String]
        let upstreams: [String]
        /// That of the container.
        let stack: String?
    }

    /// Longer than the resolver waits for its upstreams.
    private static let queryMilliseconds: UInt64 = 5_000
    private static let probeMilliseconds: UInt64 = 1_000
    private static let namesMax = 50_000

    let swarm: NodeRuntime

    func serve(_ call: IncomingCall) async throws {
        try await call.accept()
        switch try await call.readMessage() as Question {
        case .explain(let name, let type, let from):
            try await call.writeMessage(try await explain(name, type, in: required(from)))
        case .query(let message, let isStream, let from):
            try await call.writeMessage(
                try await query(message, isStream: isStream, in: required(from))
            )
        case .queryServer(let message, let isStream, let from, let server):
            try await call.writeMessage(
                try await query(message, isStream: isStream, in: required(from), server: server)
            )
        case .problems: try await call.writeMessage(await problems())
        case .queries(let request): try await SwarmQueries(swarm: swarm).serve(request, call)
        }
    }

    func problems() async -> [String] {
        await swarm.problems().map(\.text)
    }

    private func required(_ text: String) async throws -> SandboxReport {
        guard let sandbox = try await sandbox(of: text) else {
            throw CallFailure.refused("the task has no resolver of its own")
        }
        return sandbox
    }

    /// The sandbox of a service, a task, a container or a network of this node.
    func sandbox(of text: String) async throws -> SandboxReport? {
        let all = try await swarm.machine.sandboxes()
        if let exact = all.first(where: { $0.request.name == text }) { return exact }
        let containers = swarm.containers
        let tasks = containers.assignment.allTasks.filter(swarm.matcher(for: text))
        let standalone = containers.standalone.values.filter {
            $0.setup.name == text || text.utf8.count >= 4 && $0.container.hasPrefix(text)
        }
        let ids = Set(tasks.map(\.id) + standalone.map(\.id))
        return all.first { TaskPlan.task(ofSandbox: $0.request.name).map(ids.contains) == true }
            ?? all.first { $0.names.contains(text.lowercased()) }
            // A container on fewer networks resolves less of others.
            ?? all.filter { $0.request.networks.contains(text) }.min {
                $0.request.networks.count < $1.request.networks.count
            }
    }

    func query(
        _ message: [UInt8],
        isStream: Bool,
        in sandbox: SandboxReport,
        server: String? = nil
    ) async throws -> [UInt8] {
        guard let address = (server ?? sandbox.address).flatMap({ SocketEndpoint($0) }) else {
            throw DockerFault(
                503,
                "\(sandbox.request.name) has no resolver: \(sandbox.error ?? "it has not started")"
            )
        }
        let exchange = DNSExchange(server: address, namespace: sandbox.namespace)
        let reply = try await onThread {
            try exchange.ask(message, isStream: isStream, milliseconds: Self.queryMilliseconds)
        }
        guard let reply else {
            throw DockerFault(504, "\(server ?? "the resolver") did not answer")
        }
        return reply
    }

    func explain(
        _ text: String,
        _ typeText: String,
        in sandbox: SandboxReport
    ) async throws -> Explained {
        guard let type = RecordType(typeText) else {
            throw DockerFault(
                400,
                "type: \"\(typeText)\" is not a record type; use A, SRV or TYPE65"
            )
        }
        let name: DomainName
        do {
            name = try DomainName(typed: text)
        } catch {
            throw DockerFault(400, "name: \"\(text)\" is not a domain name: \(error)")
        }
        guard let local = try await swarm.machine.explain(name, type, in: sandbox.request.name)
        else {
            throw DockerFault(404, "the sandbox \(sandbox.request.name) was removed")
        }
        var report = local.report
        let faults = await probe(local.upstreams, name, type, from: sandbox)
        if !faults.isEmpty, faults.count == local.upstreams.count {
            report.rcode = "SERVFAIL unless a reply is cached"
        }
        let service = NameHints.service(in: text, on: sandbox.request.networks)
        var (names, ports) = (Set<String>(), Set<String>())
        for endpoint in local.endpoints where names.count < Self.namesMax {
            let shared = (endpoint.service.map { [$0.name] + endpoint.aliases } ?? [endpoint.name])
                .map { "\($0)" }
            names.formUnion(
                shared + ([endpoint.name] + endpoint.aliases + endpoint.taskAliases).map { "\($0)" }
            )
            if shared.contains(service) {
                ports.formUnion(
                    endpoint.ports.map { "_\($0.name)._\($0.transport.rawValue).\(service)" }
                )
            }
        }
        return Explained(
            report: "\(report.json)",
            networks: sandbox.request.networks,
            names: names.sorted(),
            ports: ports.sorted(),
            upstreams: faults,
            stack: sandbox.request.owner?.stack
        )
    }

    /// Asks each upstream itself, and returns a sentence for each one that is of no use.
    private func probe(
        _ upstreams: [Upstream],
        _ name: DomainName,
        _ type: RecordType,
        from sandbox: SandboxReport
    )
        async -> [String]
    {
        let kind = [8, 0].map { UInt8(truncatingIfNeeded: type.code >> $0) }
        // Recursion desired, and one question.
        let header: [UInt8] = KernelRandom.bytes(2) + [1, 0, 0, 1, 0, 0, 0, 0, 0, 0]
        let message = [UInt8]([header, name.bytes, [0], kind, [0, 1]].joined())
        return await withTaskGroup(of: String?.self) { group in
            // Only the resolver knows which way the others take now.
            for upstream in upstreams where upstream.stub == nil {
                let exchange = DNSExchange(
                    server: upstream.address,
                    scope: upstream.scope,
                    namespace: upstream.source == .host ? nil : sandbox.namespace
                )
                group.addTask {
                    let reply = try? await onThread {
                        try exchange.ask(
                            message,
                            isStream: upstream.isStreamOnly,
                            milliseconds: Self.probeMilliseconds
                        )
                    }
                    var check = UpstreamCheck(upstream.address, domain: nil)
                    check.take(reply.map { [$0] } ?? [])
                    return check.result == .works
                        ? nil : "the upstream \(upstream.address) \(check.result.rawValue)"
                }
            }
            return await group.compactMap { $0 }.reduce(into: []) { $0.append($1) }.sorted()
        }
    }
}

extension SandboxReport {
    /// The path of its network namespace; nil for that of the daemon.
    fileprivate var namespace: String? {
        switch request.place {
        case .netns(let path): path
        case .pid(let pid): "/proc/\(pid)/ns/net"
        case .listen: nil
        }
    }
}

extension NodeRuntime {
    /// Whether a text names a task, its container or its service.
    func matcher(for text: String) -> (SwarmTask) -> Bool {
        let named = TaskName(text).flatMap { task(named: $0) }?.id
        func isID(_ id: String?) -> Bool { text.utf8.count >= 4 && id?.hasPrefix(text) == true }
        return { task in
            task.id == named || text != "" && task.template.value.serviceAnnotations.name == text
                || isID("\(task.id)") || isID(task.status.container?.id)
        }
    }
}
