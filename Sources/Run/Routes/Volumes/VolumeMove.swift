import DockerWire
import SwarmCore
import Waiting

/// Takes a home through the steps of `HomeChange`, on the manager that the user has asked.
///
/// The state decides what runs where. If this ends at any point, the move is cancelled or done.
struct VolumeMove: Sendable {
    private static let startTimeout = Duration.seconds(600)

    let manager: any LocalManager
    let change: HomeChange
    let progress: @Sendable (String) async throws -> Void

    private var name: String { manager.state.name(of: change.key) }
    private var target: String { manager.state.node(change.target)?.hostname ?? "" }

    /// `copy`: nil to change only the home.
    func run(_ copy: VolumeCopy?) async throws {
        let before = manager.state.tasks(in: change.key)
        if let copy {
            do {
                try await propose(.begin)
                try await withThrowingTaskGroup(of: Void.self) { group in
                    defer { group.cancelAll() }
                    group.addTask { try await renew() }
                    group.addTask { try await transfer(copy) }
                    try await group.next()
                }
                try await propose(.finish)
            } catch {
                // A task of its own, since the client may have cancelled this one.
                let isCancelled = await Task { (try? await propose(.cancel)) != nil }.value
                let result =
                    isCancelled
                    ? "\(name) stays on \(manager.state.homes[change.key]?.place.hostname ?? "")"
                    : "'waggle volume ls' shows where \(name) is"
                throw DockerFault(
                    500,
                    "\((error as? DockerFault)?.message ?? "\(error)"); \(result)"
                )
            }
        } else {
            try await propose(.set)
        }
        try await progress("the home of \(name) is \(target)")
        if before.contains(where: { $0.isLive && $0.desired < .shutdown }) {
            try await waitForStart(besides: before.filter { !$0.isLive }.map(\.id))
        }
    }

    private func transfer(_ copy: VolumeCopy) async throws {
        try await progress("stopping \(name)")
        for await state in manager.states() where state.homes[change.key]?.move?.id == change.move {
            if !state.tasks(in: change.key).contains(where: { $0.isLive && $0.node != nil }) {
                break
            }
        }
        try await copy.run(progress: progress)
        try await propose(.install)
        for volume in try await copy.install() {
            try await progress("the earlier data on \(target) is in the volume \(volume)")
        }
    }

    private func propose(_ step: HomeChange.Step) async throws(DockerFault) {
        var change = change
        change.step = step
        let outcomes = try await manager.propose([.changeHome(change)], isRemoval: step != .begin)
        if let rejection = outcomes.first?.rejection { throw DockerFault(409, rejection.message) }
    }

    /// Ends only if the move cannot go on.
    private func renew() async throws {
        while true {
            // Several renewals may fail within one lease, as during an election.
            try await Task.sleep(for: Home.Move.lease / 5)
            do throws(DockerFault) { try await propose(.renew) } catch {
                if error.status == 409 { throw error }
            }
        }
    }

    private func waitForStart(besides ended: [TaskID]) async throws {
        let task = await withTimeout(Self.startTimeout) { () -> SwarmTask? in
            for await state in manager.states() {
                let tasks = state.tasks(in: change.key)
                let new = tasks.first {
                    $0.node == change.target && $0.observed >= .running && $0.observed != .shutdown
                        && !ended.contains($0.id)
                }
                if new != nil || state.service(named: change.key.service) == nil { return new }
            }
            return nil
        }
        guard let task, task.observed <= .complete else {
            throw DockerFault(
                500,
                "\(name) has moved, but does not run; see 'docker service ps --no-trunc \(change.key.service)'"
            )
        }
        try await progress("\(name) runs on \(target)")
    }
}
