import Base
import ClusterWire
import Foundation
import ModelSwarm
import Names
import Seeds
import Testing

@testable import Node
@testable import Overlay
@testable import SwarmCore

@Suite("Limited ports")
struct PortLimitTests {
    /// A node whose tasks never end, as during an update that waits.
    private struct World {
        var state: ClusterState
        var assignment = Assignment()
        var tables = OverlayTables()
        var ids = IDGenerator(seed: 1)
        /// What each service's spec said when it last had a port; `owner` makes the keys.
        var wanted: [String: [CIDR]] = [:]
        var checks = 0

        var node: NodeID { state.allNodes[0].id }

        func owner(_ service: ServiceID, _ mode: PortConfig.PublishMode, _ port: NodePort) -> String
        { "\(service) \(mode) \(port)" }

        mutating func apply(_ command: Command, restarts: Bool = false) throws {
            _ = try state.apply(
                command,
                at: Stamp(version: Version(state.applied.raw + 1), time: .zero)
            )
            for service in state.allServices {
                for port in service.spec.ports where service.endpoint?.ports.contains(port) == true
                {
                    wanted[owner(service.id, port.mode, port.onNode)] =
                        service.spec.annotations.portLimits.first { $0.port == port.published }?
                        .blocks
                }
            }
            if restarts {
                (assignment, tables) = (
                    try Assignment(storedBytes: assignment.storedBytes), OverlayTables()
                )
            }
            var change = AssignmentChange(from: Assignment(), to: Assignment(of: node, in: state))
            change.isComplete = true
            assignment.apply(change)
            try check()
        }

        private mutating func check() throws {
            let balance = NodeBackends(assignment, [:], after: [:])
            (tables.ports, tables.limits) = (balance.ports, balance.limits)
            tables.gateway = CIDR("172.18.0.0/16").flatMap { GatewayBridge(subnet: $0, mtu: 1500) }
            if tables.containers.isEmpty {
                tables.containers = [
                    AttachedContainer(id: .mesh, namespace: NamespacePath(pid: 1), legs: [])
                ]
            }
            assignment.limitPorts(of: &tables.containers)
            for task in assignment.allTasks
            where !tables.containers.contains(where: { $0.id == OverlayID(task.id) }) {
                let plan = try #require(TaskPlan(task, in: assignment, hostname: ""))
                tables.networks += plan.networks.filter { !tables.networks.contains($0) }
                tables.containers.append(
                    plan.container(pid: Int32(1 + tables.containers.count), ports: plan.hostPorts)
                )
            }
            let layout = OverlayLayout(tables, KernelView())
            let published = layout.publishedPorts(tables)
            for (port, target) in published?.targets ?? [:] {
                let id = try #require(
                    layout.containers.first { $0.1.last?.mark.address.address == target.address }?.0
                        .id
                )
                let service =
                    id == .mesh
                    ? state.allServices.first {
                        $0.endpoint?.ports.contains { $0.mode == .ingress && $0.onNode == port }
                            == true
                    }?.id
                    : TaskID("\(id)").flatMap { state.task($0)?.service }
                let limit = wanted[
                    owner(try #require(service), id == .mesh ? .ingress : .host, port)
                ]
                guard limit != nil || id == .mesh else { continue }
                try #require(published?.limits[port] == limit, "\(port) of \(id)")
                checks += 1
            }
        }
    }

    @Test(
        "no change of ports and labels opens a port wider than its owner has asked",
        arguments: Seeds.of(1...10 as ClosedRange<UInt64>)
    )
    func seeded(seed: UInt64) throws {
        var (world, dice) = (
            World(state: try testSwarm(nodes: ["a"]).state), SeededGenerator(seed: seed)
        )
        func below(_ count: Int) -> Int { Int.random(in: 0..<count, using: &dice) }
        for _ in 0..<60 {
            let id = try #require(ServiceID("s\(below(3))"))
            var (spec, container, port) = (ServiceSpec(), ContainerSpec(), PortConfig.empty)
            (container.image, port.target, port.published) = ("box", 80, UInt32(5000 + below(4)))
            (port.transport, port.mode) = (
                below(2) == 0 ? .tcp : .udp, below(2) == 0 ? .host : .ingress
            )
            let old = world.state.service(id)
            if let kept = old?.spec.ports.first, below(2) == 0 { port = kept }
            (spec.annotations.name, spec.mode, spec.task.runtime) = (
                "\(id)", .replicated(replicas: 1), .container(container)
            )
            spec.endpoint = EndpointSpec()
            spec.endpoint?.ports = [port]
            spec.annotations.labels["waggle.publish.\(port.published)"] =
                [nil, "127.0.0.1", "10.0.0.0/8"][below(3)]
            try world.apply(
                old.map { .updateService(id, $0.meta.version, spec) } ?? .createService(id, spec),
                restarts: below(4) == 0
            )
            guard let version = world.state.service(id)?.specVersion, version != old?.specVersion
            else { continue }
            let task = NewTask(id: world.ids.next(), service: id, specVersion: version)
            try world.apply(.createTask(task))
            for _ in 0..<3 {
                for command in Allocator.turn(for: world.state, at: .zero, commandsMax: 100)
                    .commands
                { try world.apply(command) }
            }
            try world.apply(.assign(task.id, world.node, []))
        }
        #expect(world.checks > 100)
    }

    @Test("a worker's file keeps the limit of a task whose service has dropped the port")
    func stored() throws {
        let file = URL(filePath: #filePath).appending(path: "../../../fixtures/state/13/tasks")
            .standardized
        let limits = try Assignment(storedBytes: Array(try Data(contentsOf: file))).hostLimits
        #expect(limits.map { "\($0.port.published) \($0.blocks)" } == ["5432 [127.0.0.1/32]"])
    }

    @Test("the mesh takes over a port from a container that has ended, before its interface goes")
    func newOwner() throws {
        let port = NodePort(.tcp, 8080)
        var (tables, view) = (OverlayTables(), KernelView())
        tables.gateway = CIDR("172.18.0.0/16").flatMap { GatewayBridge(subnet: $0, mtu: 1500) }
        tables.containers = [OverlayID.mesh, try #require(OverlayID("task"))].enumerated().map {
            AttachedContainer(id: $1, namespace: NamespacePath(pid: Int32($0 + 1)), legs: [])
        }
        (tables.services, tables.containers[1].hostPorts) = ([:], [port: 80])
        for operation in OverlayPlan(from: view, to: tables).steps.flatMap(\.operations) {
            view.apply(operation)
        }
        (tables.containers[1].hasEnded, tables.ports) = (true, [port: []])
        let ports = try #require(OverlayLayout(tables, view).publishedPorts(tables))
        #expect(ports.targets[port]?.port == 8080)
        tables.containers.removeLast()
        view.apply(try #require(OverlayPlan(from: view, to: tables).steps.first?.operations.first))
        #expect(view.rules[.ports] == .loaded(.ports(ports)))
    }
}
