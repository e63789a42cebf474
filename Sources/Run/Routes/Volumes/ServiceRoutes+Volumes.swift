import Base
import NodeRuntime
import Transfers
package import DockerWire
package import HTTPAPI
package import JSONWire
import LinuxSystem
import SwarmCore

/// What `waggle volume` asks of a manager.
extension ServiceRoutes {
    /// Where each slot has its data.
    package func volumes() async throws(DockerFault) -> JSONValue {
        let state = try await state(isWriting: false)
        return .array(state.volumes.services.flatMap { state.homes(of: $0) })
    }

    /// Whether volumes are pinned without a label; `value` changes that first.
    package func volumeDefault(_ value: String?) async throws(DockerFault) -> JSONValue {
        guard let value else {
            return [
                "default": try await state(isWriting: false).volumes.common.isPinnedByDefault
                    ? "pinned" : "failover"
            ]
        }
        guard ["pinned", "failover"].contains(value) else {
            throw DockerFault(400, "the default is either pinned or failover")
        }
        try await propose(
            VolumeChange(value == "pinned" ? .pinByDefault : .failOverByDefault),
            in: try await state(isWriting: true)
        )
        return ["default": .string(value)]
    }

    /// Lets a task, or all tasks of a service, go on with the volumes that they have now.
    package func acceptVolumes(of name: String) async throws(DockerFault) -> JSONValue {
        let state = try await state(isWriting: true)
        let change = VolumeChange(
            .accept,
            try Self.slots(named: name, in: state),
            id: KernelRandom.uint64()
        )
        let left = Set(try await propose(change, in: state).volumeProblems)
        return [
            "accepted": .strings(
                state.volumeProblems.filter { !left.contains($0) }.map(\.problem.complaint.cause)
            )
        ]
    }

    /// Ends the pins of the volumes of a task, or of all tasks of a service.
    package func unpinVolumes(of name: String) async throws(DockerFault) -> JSONValue {
        let state = try await state(isWriting: true)
        let isPinner = !state.pinnedRecords(of: ServiceSlot(service: name, slot: 0)).isEmpty
        let slot =
            isPinner ? ServiceSlot(service: name, slot: 0) : try Self.slots(named: name, in: state)
        try await propose(VolumeChange(.unpin, slot), in: state)
        return ["unpinned": .strings(Set(state.pinnedRecords(of: slot).map(\.name)).sorted())]
    }

    /// A task's slot, or slot 0 for a service, which may have been removed.
    private static func slots(
        named name: String,
        in state: ClusterState
    ) throws(DockerFault) -> ServiceSlot {
        let service =
            state.service(named: name)?.name ?? (state.volumes.slots(of: name).isEmpty ? nil : name)
        if let service { return ServiceSlot(service: service, slot: 0) }
        return try state.serviceSlot(named: name)
    }

    /// Tries the change first, since a manager with earlier rules would halt at the command.
    @discardableResult
    private func propose(
        _ change: VolumeChange,
        in state: ClusterState
    ) async throws(DockerFault) -> ClusterState {
        guard let manager = swarm.manager else { throw .noLeader }
        let result: ClusterState
        do throws(Rejection) { result = try state.trying(change) } catch { throw Self.fault(error) }
        if let rejection = try await manager.propose(
            [.changeVolumes(change)],
            mayUseReservedDisk: true
        )
        .first?.rejection {
            throw Self.fault(rejection)
        }
        return result
    }

    private static func fault(_ rejection: Rejection) -> DockerFault {
        DockerFault(rejection.kind == .notFound ? 404 : 409, rejection.message)
    }

    /// Throws a refusal before the task is stopped; the answer is a stream of progress lines.
    package func move(
        _ task: String,
        to node: String,
        copies: Bool,
        replaces: Bool
    ) async throws -> APIAnswer {
        let state = try await state(isWriting: true)

        let (key, target) = (try state.serviceSlot(named: task), try state.moveTarget(named: node))
        let change = VolumeChange(
            copies ? .begin : .choose,
            key,
            node: target.id,
            id: KernelRandom.uint64()
        )
        return try await move(change, replaces: replaces, in: state)
    }

    /// The same for the `TakeOver` of a plan; data that this node has in the volumes is set aside.
    package func takeOver(_ body: [UInt8]) async throws -> APIAnswer {
        let state = try await state(isWriting: true)
        guard let takeOver = try? TakeOver(callBytes: body), let node = await swarm.node().id else {
            throw DockerFault(400, "expected the take-over of a plan")
        }
        return try await move(
            takeOver.change(to: node, id: KernelRandom.uint64()),
            replaces: true,
            in: state
        )
    }

    private func move(
        _ change: VolumeChange,
        replaces: Bool,
        in state: ClusterState
    ) async throws -> APIAnswer {
        guard let manager = swarm.manager else { throw DockerFault.noLeader }
        let mover: Mover
        do throws(Rejection) {
            mover = try Mover(change, replaces: replaces, in: state, at: Clock.now())
        } catch { throw Self.fault(error) }
        let lines = MoveDriver(manager).start(mover)
        let first = await lines.first { _ in true }
        if case .done(let error?)? = first { throw DockerFault(409, error) }
        return .stream(APIResponse(status: 200, contentType: "application/jsonl", body: [])) {
            output in
            try await output.write(Self.line(first))
            for await line in lines where line != .done(error: nil) {
                try await output.write(Self.line(line))
            }
        }
    }

    private static func line(_ output: Mover.Output?) -> [UInt8] {
        switch output {
        case .say(let text): (["status": .string(text)] as JSONValue).bytes + [0x0a]
        case .done(let text?): (["error": .string(text)] as JSONValue).bytes + [0x0a]
        default: []
        }
    }
}
