import NodeRuntime
import Base
import LinuxSystem
import Names
import Node
import SwarmCore
import Synchronization
import Waiting

/// The resolvers and names of a node's containers, which the control thread keeps.
///
/// Sandboxes and endpoints are stored like those of a command, so names are answered while the
/// daemon starts, before the container engine is asked. A full disk refuses none of these changes.
final class TaskNames: Sendable {
    private let node: RunningNode
    private let loop: ControlLoop
    private let gossip: GossipControl
    /// The name of each task's sandbox; nil until those of an earlier run are known.
    private let sandboxes = Mutex<[TaskID: String]?>(nil)
    /// What the registry knows of the swarm's services.
    private let declared = Mutex<Declared?>(nil)

    init(_ node: RunningNode, _ environment: LinuxMachine.Environment) {
        self.node = node
        loop = environment.loop
        gossip = environment.gossip
    }

    /// Passes on the services that managers have named, if they have changed.
    func declareServices() {
        let names = Declared(node.orders.value.assignment ?? Assignment())
        if declared.withLock({ $0 == names }) { return }
        // If the control thread refuses, the next change or repair tries again.
        try? loop.later { [self] state in declareServices(in: &state) }
    }

    /// Reads the assignment on the control thread, so that an older one never follows a newer one.
    private func declareServices(in state: inout ControlState) {
        let assignment = node.orders.value.assignment ?? Assignment()
        let names = Declared(assignment)
        if declared.withLock({ $0 == names }) { return }
        declared.withLock { $0 = names }
        state.follow(
            state.registry.declare(assignment.declaredServices, subnets: assignment.declaredSubnets)
        )
    }

    /// Opens the resolver in the namespace of a process, or changes the one that is there.
    func serve(_ plan: TaskPlan, of task: TaskID, _ pid: Int32) async throws {
        // The first sandbox announces a network, which has its own id in gossip.
        let (networks, request) = (plan.networkIDs, plan.sandbox(pid: pid))
        if !networks.isEmpty { try await gossip.name(networks) }
        try await change(task) { [self] state, name throws(ControlState.Failure) in
            declareServices(in: &state)
            if let old = name.flatMap({ state.registry.sandboxes[$0] }) {
                var new = RequestMapping.sandbox(request, at: old.place, origin: .command)
                // An earlier version has bound port 53 itself.
                new.redirect = old.redirect
                if old.place.processID == pid, (old.name, old.files) == (new.name, new.files) {
                    if old != new { try state.commit(.replaceSandbox(new), .eventual) }
                    // Its records depend on its project, which an earlier version did not know.
                    if old.owner?.stack != new.owner?.stack,
                        case let known = state.registry.endpoints(ofSandbox: old.name),
                        !known.isEmpty
                    {
                        try state.save(
                            known.map { .removeEndpoint($0.id) } + [.addEndpoints(known)],
                            .eventual
                        )
                    }
                    return
                }
                try state.commit(.removeSandbox(old.name), .eventual)
            }
            try state.add(request, .eventual)
            sandboxes.withLock { $0?[task] = request.name }
        }
    }

    /// Replaces all names of a task in one step.
    func announce(_ requests: [EndpointRequest], of task: TaskID, isStarting: Bool) async throws {
        try await change(task) { state, sandbox throws(ControlState.Failure) in
            guard let sandbox else { throw .system("the container no longer has a resolver") }
            let known = state.registry.endpoints(ofSandbox: sandbox)
            let old = known.map { Change.removeEndpoint($0.id) }
            // Only an endpoint that is tied to a process can fail.
            var new = requests.compactMap {
                try? RequestMapping.endpoint(
                    $0,
                    id: "",
                    origin: .command,
                    startTime: nil,
                    at: Clock.now()
                )
            }
            for place in new.indices {
                new[place].isStarting = isStarting
                new[place].health = known.first?.health
            }
            // After a restart of the daemon, a running task announces what it has already.
            if known.count == new.count, new.allSatisfy(known.contains) { return }
            if old.isEmpty {
                if !new.isEmpty { try state.commit(.addEndpoints(new), .eventual) }
            } else {
                try state.save(old + [.addEndpoints(new)], .eventual)
            }
        }
    }

    /// Takes the task out of answers while others of its service are there.
    func drain(_ task: TaskID) async throws {
        try await change(task) { state, sandbox throws(ControlState.Failure) in
            guard let sandbox else { return }
            for endpoint in state.registry.endpoints(ofSandbox: sandbox) where !endpoint.drained {
                try state.commit(.drainEndpoint(endpoint.id), .eventual)
            }
        }
    }

    /// Gives the endpoints of an unhealthy container the mark of a failing check.
    func mark(_ task: TaskID, isUnhealthy: Bool) async throws {
        try await change(task) { state, sandbox throws(ControlState.Failure) in
            let isFailing = isUnhealthy && state.registry.policy.profile != .docker
            let health = isFailing ? CheckResult(isFailing: true, output: "unhealthy") : nil
            let outdated = state.registry.endpoints(ofSandbox: sandbox ?? "").filter {
                $0.health != health
            }
            if !outdated.isEmpty { try state.save(outdated.map { .setHealth($0.id, health) }) }
        }
    }

    func isUnhealthy(_ task: TaskID) async throws -> Bool {
        try await loop.perform { [self] state in
            state.registry.endpoints(ofSandbox: sandbox(of: task, in: state.registry) ?? "")
                .contains { $0.health != nil }
        }
    }

    /// Closes the task's resolver; its names end with it.
    func remove(_ task: TaskID) async throws {
        try await change(task) { state, sandbox throws(ControlState.Failure) in
            if let sandbox { try state.commit(.removeSandbox(sandbox), .eventual) }
        }
        sandboxes.withLock { $0?[task] = nil }
    }

    /// The process in whose namespace a task has its resolver.
    func process(of task: TaskID) async throws -> Int32? {
        try await loop.perform { [self] state in
            sandbox(of: task, in: state.registry).flatMap {
                state.registry.sandboxes[$0]?.place.processID
            }
        }
    }

    private func sandbox(of task: TaskID, in registry: borrowing Registry) -> String? {
        if sandboxes.withLock({ $0 == nil }) {
            let found = registry.sandboxes.keys.compactMap { name in
                TaskPlan.task(ofSandbox: name).map { ($0, name) }
            }
            sandboxes.withLock { $0 = Dictionary(found) { first, _ in first } }
        }
        // A sandbox also ends with its process.
        guard let name = sandboxes.withLock({ $0?[task] }), registry.sandboxes[name] != nil else {
            return nil
        }
        return name
    }

    /// Changes the node's names on the control thread; `body` gets the name of the task's sandbox.
    private func change(
        _ task: TaskID,
        _ body:
            @escaping @Sendable (inout ControlState, String?) throws(ControlState.Failure) -> Void
    ) async throws {
        let failure = try await loop.perform { [self] state -> ControlState.Failure? in
            let name = sandbox(of: task, in: state.registry)
            do throws(ControlState.Failure) {
                try body(&state, name)
                return nil
            } catch {
                return error
            }
        }
        if let failure { throw NodeFault(.failed, failure.message) }
    }
}

/// The part of an assignment that the declared services follow from.
private struct Declared: Equatable {
    let names: [NetworkNames]
    let local: [ServiceID]

    init(_ assignment: Assignment) {
        names = assignment.names.map(\.value)
        local = assignment.services.filter(\.value.prefersLocal).map(\.key)
    }
}
