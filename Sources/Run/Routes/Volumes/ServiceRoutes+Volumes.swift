package import DockerWire
package import HTTPAPI
package import JSONWire
import LinuxSystem
import SwarmCore

/// What `waggle volume` asks of a manager.
extension ServiceRoutes {
    /// All homes.
    package func volumes() async throws(DockerFault) -> JSONValue {
        let state = try await state(isWriting: false)
        return .array(state.homes.all.map { $0.json(in: state) })
    }

    /// Throws a refusal before the task is stopped; the answer is a stream of progress lines.
    package func move(
        _ task: String,
        to node: String,
        copies: Bool,
        replaces: Bool
    ) async throws -> APIAnswer {
        let state = try await state(isWriting: true)
        guard let manager = swarm.manager else { throw DockerFault.noLeader }
        let (key, target) = (try state.homeKey(named: task), try state.moveTarget(named: node))
        let change = HomeChange(
            copies ? .begin : .set,
            key,
            to: target.id,
            move: KernelRandom.uint64()
        )
        let home: Home
        do throws(Rejection) { home = try state.home(for: change) } catch {
            throw DockerFault(error.kind == .notFound ? 404 : 409, error.message)
        }
        let lacks = state.lacks(of: target.id, for: key)
        guard lacks.isEmpty else {
            throw DockerFault(
                409,
                "\(target.hostname) cannot run \(task): \(lacks.joined(separator: ", "))"
            )
        }
        let mounts = state.service(named: key.service)?.spec.task.container?.mounts ?? []
        var copy: VolumeCopy?
        if copies, let source = state.node(home.place.node) {
            let unfinished = home.others.filter { $0.node == target.id && $0.kind == .unfinished }
                .flatMap(\.volumes)
            let order = VolumeCall.Order(
                move: String(change.move, radix: 16),
                volumes: home.place.namedVolumes,
                tasks: state.tasks(in: key).map { "\($0.id)" },
                bindSources: mounts.filter {
                    $0.kind == .bind && $0.bind?.makesSource != true && !$0.source.contains("{")
                }.map(\.source),
                replaceable: replaces ? home.place.namedVolumes : unfinished
            )
            copy = try await VolumeCopy(order, from: source, to: target, by: manager.port)
        }
        let left = mounts.filter {
            copies && $0.kind != .tmpfs && !$0.source.contains("{")
                && !home.place.namedVolumes.contains($0.source)
        }
        return .stream(APIResponse(status: 200, contentType: "application/jsonl", body: [])) {
            [copy] output in
            @Sendable func write(_ line: JSONValue) async throws {
                try await output.write(line.bytes + [0x0a])
            }
            let move = VolumeMove(manager: manager, change: change) {
                try await write(["status": .string($0)])
            }
            for mount in left {
                try await move.progress("not copied: the mount at \(mount.target)")
            }
            do {
                try await move.run(copy)
            } catch let fault as DockerFault {
                try await write(["error": .string(fault.message)])
            }
        }
    }
}
