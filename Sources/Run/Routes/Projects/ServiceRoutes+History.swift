import Manager
import ClusterWire
import DockerWire
package import JSONWire
import LinuxSystem
import NodeRuntime
import SwarmCore

/// Stores a project's releases, lists them, and takes the project back to one.
extension ServiceRoutes {
    private static let attemptsMax = 5

    /// The releases of a project, the oldest first, and then the current one.
    package func history(of project: String) async throws -> JSONValue {
        let state = try await state(isWriting: false)
        let history = ProjectHistory(of: project, in: state)
        if history.services.isEmpty, history.releases.isEmpty {
            throw DockerFault(
                404,
                "the project \(project) is not deployed; run 'waggle deploy', or see 'docker compose ls'"
            )
        }
        var before: [ServiceSpec] = []
        func row(
            _ number: Int?,
            _ time: Timestamp,
            _ works: Bool,
            _ specs: [ServiceSpec]
        ) -> JSONValue {
            defer { before = specs }
            let names = specs.map(\.annotations.name)
            let changed =
                specs.filter { !before.contains($0) }
                + before.filter { !names.contains($0.annotations.name) }
            let images = specs.map { spec in
                let container = spec.task.container
                let build = container?.build.map { " (build \($0.shortDigest))" } ?? ""
                return JSONMember(
                    spec.annotations.composeName,
                    .string((container?.image ?? "") + build)
                )
            }
            return [
                "release": number.map { .integer($0) } ?? .null,
                "deployed": .time(nanoseconds: time.nanoseconds / 1_000_000_000 * 1_000_000_000),
                "worked": .bool(works), "changed": .strings(changed.map(\.annotations.composeName)),
                "images": .object(images),
            ]
        }
        let rows = try history.releases.map {
            row($0.number, $0.deployedAt, $0.hasWorked, try $0.specs())
        }
        let current = row(
            nil,
            history.deployedAt,
            history.works(at: swarm.manager?.time ?? .now),
            history.services.map { state.forHistory($0.spec) }
        )
        return .array(rows + (history.services.isEmpty ? [] : [current]))
    }

    /// Stores the current release; `kept`: a release that must stay.
    package func record(_ project: String, keeping kept: Int? = nil) async throws {
        let state = try await state(isWriting: true)
        guard let manager = swarm.manager else { throw DockerFault.noLeader }
        let history = ProjectHistory(of: project, in: state)
        var ids = IDGenerator(seed: KernelRandom.uint64())
        let specs = history.services.map { Command.createService($0.id, state.forHistory($0.spec)) }
        let data = CommandBatch(specs, at: .zero).wireBytes
        // One by one, since each part is nearly as large as an entry may be.
        for command in history.commands(toStore: data, keeping: kept, &ids, at: manager.time) {
            let outcomes = try await manager.propose([command], mayUseReservedDisk: false)
            if case .createSecret = command, let rejection = outcomes.first?.rejection {
                throw DockerFault(rejection)
            }
        }
    }

    /// Carries out a phase of `waggle project rollback`.
    func rollBack(_ request: ProjectRequest) async throws -> ProjectStatus {
        guard let manager = swarm.manager else { throw DockerFault.noLeader }
        var ids = IDGenerator(seed: KernelRandom.uint64())
        for attempt in 1... {
            let state = try await state(isWriting: true)
            let history = ProjectHistory(of: request.project, in: state)
            let release: ProjectRelease
            switch ProjectRollback.target(of: request, in: history) {
            case .success(let found): release = found
            case .failure(let why): return ProjectStatus(obstacles: [why.message])
            }
            let specs = try release.specs().map(state.fromHistory)
            let rollback = ProjectRollback(to: release, specs, in: state, &ids)
            guard request.phase == .restore else { return rollback.preview }
            if rollback.commands.isEmpty { return rollback.status }
            if attempt == 1 { try await record(request.project, keeping: release.number) }
            var rejections: [Rejection] = []
            for start in stride(from: 0, to: rollback.commands.count, by: 50) {
                let part = Array(rollback.commands[start...].prefix(50))
                rejections += try await manager.propose(part, mayUseReservedDisk: false).compactMap(
                    \.rejection
                )
            }
            // The leader may have changed a service between the read and the write.
            guard let rejection = rejections.first else { return rollback.status }
            if attempt == Self.attemptsMax { return ProjectStatus(obstacles: [rejection.message]) }
        }
        preconditionFailure("the last attempt returns")
    }
}

extension ProjectRelease {
    fileprivate func specs() throws -> [ServiceSpec] {
        try CommandBatch.read(data).commands.compactMap {
            if case .createService(_, let spec) = $0 { spec } else { nil }
        }
    }
}
