import Agent
import DockerWire
package import HTTPAPI
package import JSONWire
import LinuxSystem
import NodeRuntime
import SwarmCore
import Transfers

/// `waggle volume export` and `import`, on a manager or on a node in no swarm.
extension ServiceRoutes {
    /// The locks of a node in no swarm.
    private static let loneVolumes = NodeVolumes()

    /// `node`: empty for the only one that has the volume.
    package func export(_ name: String, on node: String, isLive: Bool) async throws -> APIAnswer {
        let order = try Self.order(name, .export(isLive: isLive))
        let export = try await Self.refusing {
            if let end = try await loneEnd(order, node) { return try await end.beginExport() }
            // It changes nothing, so it needs no leader.
            let state = try await state(isWriting: false)
            guard let manager = swarm.manager else { throw DockerFault.noLeader }
            let id =
                node != ""
                ? try state.moveTarget(named: node).id
                : try order.source(in: state, await manager.inspect(order.questions(in: state)))
            try order.check(on: id, in: state)
            return try await Self.refusing(on: state.hostname(of: id)) {
                try await manager.beginExport(order, on: id)
            }
        }
        var response = APIResponse(status: 200, contentType: "application/x-tar", body: [])
        response.headers = [.init("Waggle-Volume-Bytes", "\(export.bytes)")]
        return .stream(response) { output in try await export.send(output.write) }
    }

    /// `node`: empty for the volume's home.
    package func `import`(
        _ name: String,
        on node: String,
        replaces: Bool,
        _ input: APIInput
    ) async throws -> JSONValue {
        let order = try Self.order(name, .import(replaces: replaces))
        let (hostname, asides) = try await Self.refusing {
            if let end = try await loneEnd(order, node) {
                return (await swarm.node().machine.name, try await end.receive(input.next) {})
            }
            let state = try await state(isWriting: true)
            guard let manager = swarm.manager else { throw DockerFault.noLeader }
            let id =
                node != ""
                ? try state.moveTarget(named: node).id
                : try order.target(in: state, from: manager.node)
            try order.check(on: id, in: state)
            let asides = try await Self.refusing(on: state.hostname(of: id)) {
                try await manager.send(order, to: id, input.next) {
                    try order.check(on: id, in: try await self.state(isWriting: true))
                }
            }
            let change = order.adoption(on: id, id: KernelRandom.uint64())
            // The data is in place, so a client that goes now must not keep it from its tasks.
            let outcomes = try await Task {
                try await manager.propose([.changeVolumes(change)], mayUseReservedDisk: true)
            }.value
            if let rejection = outcomes.first?.rejection { throw rejection }
            return (state.hostname(of: id), asides)
        }
        return [
            "node": .string(hostname),
            "notes": .strings(asides.map { MoveEnd.asideNotice($0, on: hostname) }),
        ]
    }

    private static func order(
        _ name: String,
        _ direction: VolumeArchive.Direction
    ) throws -> VolumeArchive {
        guard name.utf8.count <= 200, name.wholeMatch(of: /[a-zA-Z0-9][a-zA-Z0-9_.\-]+/) != nil
        else {
            throw DockerFault(
                400,
                "invalid volume name; see 'waggle volume ls' or 'docker volume ls'"
            )
        }
        return VolumeArchive(name, direction)
    }

    /// Nil in a swarm.
    private func loneEnd(_ order: VolumeArchive, _ node: String) async throws -> ArchiveEnd? {
        let own = await swarm.node()
        guard own.membership == .inactive else { return nil }
        guard ["", own.machine.name].contains(node) else {
            throw DockerFault(409, "this node is in no swarm; leave out --node")
        }
        return ArchiveEnd(order, try await swarm.engine.client(), Self.loneVolumes)
    }

    private static func refusing<Value>(
        on hostname: String? = nil,
        _ body: () async throws -> Value
    ) async throws -> Value {
        do { return try await body() } catch let rejection as Rejection {
            throw DockerFault(rejection.kind == .notFound ? 404 : 409, rejection.message)
        } catch let failure as CallFailure {
            throw DockerFault(409, (hostname.map { "\($0): " } ?? "") + "\(failure)")
        }
    }
}
