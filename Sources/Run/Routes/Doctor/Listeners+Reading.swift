import Base
import DockerWire
package import JSONWire
import LinuxSystem
import Node
import NodeRuntime
import SwarmCore
import Transfers
import Waiting

extension Listeners {
    /// Some 7,000 sockets; a task with more is busy serving.
    private static let bytesMax = 1 << 20

    /// Nil for each task that is not checked, or whose sockets cannot be read.
    static func read(
        _ tasks: [SwarmTask],
        in assignment: Assignment,
        exposed: [TaskID: [String]] = [:]
    ) async -> [Listeners?] {
        await onThread {
            tasks.map { task in
                guard
                    var listeners = Listeners(
                        task,
                        in: assignment,
                        exposed: exposed[task.id] ?? []
                    ),
                    let pid = task.status.container?.pid, pid > 0
                else { return nil }
                let tcp = try? NetworkNamespace.inside(path: "/proc/\(pid)/ns/net") {
                    ListeningSockets.all()
                }
                for (endpoint, isV6Only) in tcp ?? [] {
                    listeners.add(endpoint, isTCP: true, isV6Only: isV6Only)
                }
                for table in tables
                where !listeners.isSettled && (tcp == nil || table.hasPrefix("udp")) {
                    if let text = try? TextFile.read(
                        path: "/proc/\(pid)/net/\(table)",
                        bytesMax: bytesMax
                    ) {
                        listeners.read(text, of: table)
                    } else if !table.hasSuffix("6")
                        || (try? FileIdentity(path: "/proc/self/net/\(table)")) != nil
                    {
                        return nil
                    }
                }
                return listeners
            }
        }
    }
}

extension PortAddresses {
    /// Nil if the node's addresses cannot be read.
    func problems() async -> [Problem]? {
        if isEmpty { return [] }
        return await onThread {
            (try? NetworkInterfaces.addresses()).map { problems(with: $0.map(\.address)) }
        }
    }
}

extension NodeRuntime {
    /// What is wrong with the published ports of a stack's tasks on this node now.
    func closedPorts(ofStack stack: String) async -> [String] {
        let assignment = containers.assignment
        let tasks = assignment.allTasks.filter {
            $0.observed == .running && $0.desired < .shutdown
                && $0.template.value.serviceAnnotations.stack == stack
        }
        // A program that listens nowhere yet may still be preparing its data.
        let closed = await Listeners.read(tasks, in: assignment).compactMap {
            $0?.hasListener == true && $0?.isPublished == true ? $0?.complaint : nil
        }
        return closed.map(\.description)
            + (await PortAddresses(of: tasks, in: assignment).problems() ?? []).map(\.text)
    }
}

extension ServiceRoutes {
    /// The same for the nodes that answer at once.
    package func closedPorts(ofStack stack: String) async throws -> JSONValue {
        let state = try await state(isWriting: false)
        let tasks = state.services(ofProject: stack).filter {
            $0.endpoint?.spec.ports.isEmpty == false
        }.flatMap { state.tasks(of: $0.id) }
        let nodes = tasks.filter { $0.observed == .running }.compactMap(\.node).filter {
            $0 != swarm.member?.id
        }
        let answers: [NodeID: [String]]? = await swarm.manager?.ask(
            Dictionary(nodes.map { ($0, stack) }) { $1 },
            about: .listeners
        ) { _ in .milliseconds(500) }
        return .strings(
            Set(await swarm.closedPorts(ofStack: stack) + (answers ?? [:]).values.joined()).sorted()
                .prefix(100).map { $0.clipped(to: 500) }
        )
    }
}
