import Base
import HTTPAPI
import LinuxSystem
import Node
import Terminal
import UnixSignals
import Waiting

/// Drives a `CutOver` on this machine; `WayIn` and `WayBack` have the steps.
final class CutOverDriver: Sendable {
    typealias Facts = [String: String]

    let record: Watched<MoveRecord>
    /// The coordinator's: how far each other machine is.
    let phases = Watched([String: CutOver.Phase]())
    /// dockerd's data root; nil on a machine without Docker, which has nothing to park.
    private let root: String?
    private let loop = EngineLoop<CutOver>()
    private let wasRefused = Watched(false)

    init(_ record: MoveRecord, in root: String?) {
        (self.record, self.root) = (Watched(record), root)
    }

    /// Changes the record; no other machine sees a change before the disk has it.
    func change(_ body: (inout MoveRecord) -> Void) throws {
        var new = record.value
        body(&new)
        // A roll call that fails leaves the last move's record.
        if let root, new.progress.phase != .waiting { try new.write(in: root) }
        record.publish(new)
    }

    /// Returns once this machine has moved.
    func run(
        isNewSwarmUp: @escaping @Sendable () -> Bool = { false },
        step: @escaping @Sendable (CutOver.Step, Facts) async throws -> Facts
    ) async throws {
        let first = record.value
        var role = CutOver.Role.member(first.own.id, of: first.coordinator.name)
        if first.isCoordinator {
            role = .coordinator(Dictionary(first.others.map { ($0.id, $0.name) }) { $1 })
        }
        let server = first.isCoordinator && !first.others.isEmpty ? try await listen() : nil
        let signals = await UnixSignalsSequence(trapping: .sigint, .sigterm, .sighup)
        let watching = Task { for await _ in signals { loop.post(.interrupted) } }
        let serving = Task { await server?.run() }
        var failure: String?
        await loop.run(
            CutOver(role, from: first.progress, seed: KernelRandom.uint64(), at: Clock.now())
        ) { output, group in
            switch output {
            case .record(let progress):
                do { try change { $0.progress = progress } } catch {
                    failure = "\(error); once that is mended, the same command continues"
                }
            case .run(let kind, let facts):
                group.addTask {
                    do { self.loop.post(.ended(.success(try await step(kind, facts)))) } catch {
                        let advice = (error as? CommandFailure)?.advice.map { "; \($0)" } ?? ""
                        self.loop.post(
                            .ended(
                                .failure(NodeFault(.failed, SetupCommand.reason(error) + advice))
                            )
                        )
                    }
                }
            case .ask(let report):
                group.addTask { self.loop.post(await self.ask(report, isNewSwarmUp)) }
            case .say(let words): SetupCommand.say(words.printable())
            case .exit(let why):
                failure = why
                return false
            }
            return failure == nil
        }
        watching.cancel()
        server?.stop()
        await serving.value
        if let failure { throw SetupPlan.failure(failure.printable()) }
    }

    private func listen() async throws -> APIServer {
        try await RollCall(secrets: record.value.secrets).listen(
            like: record.value.coordinator.address
        ) { [self] report in
            if record.value.others.contains(where: { $0.id == report.node }) {
                phases.change { $0[report.node] = report.progress.phase }
            }
            loop.post(.reported(report))
            return record.value.progress
        }
    }

    private func ask(
        _ report: CutOver.Report,
        _ isNewSwarmUp: @escaping @Sendable () -> Bool
    ) async -> CutOver.Input {
        let coordinator = record.value.coordinator
        let (answer, isRefused) = await RollCall(secrets: record.value.secrets).ask(
            report,
            at: coordinator.address
        )
        if isRefused, !wasRefused.value {
            SetupCommand.say(
                "\(coordinator.name) refuses this node: its token or its swarm is another one."
            )
        }
        wasRefused.publish(isRefused)
        if answer != nil || report.progress.phase.isDecided { return .answered(answer) }
        return await onThread(isNewSwarmUp) ? .foundNewSwarm : .answered(nil)
    }
}

/// Asks until nothing is missing any more; `missing` returns nil then.
///
/// Throws: `CommandFailure` with the last answer or error, after the limit.
func awaitNothingMissing(seconds: Int, _ missing: () async throws -> String?) async throws {
    let limit = ContinuousClock.now + .seconds(seconds)
    var quiet = ContinuousClock.now + .seconds(5)
    while true {
        let why: String?
        do { why = try await missing() } catch { why = SetupCommand.reason(error) }
        guard let why else { return }
        guard .now < limit else { throw SetupPlan.failure(why) }
        if quiet < .now {
            SetupCommand.say("Still waiting: \(why.printable()).")
            quiet += .seconds(30)
        }
        // Docker's API has no events for tasks, and none while dockerd starts.
        try await Task.sleep(for: .milliseconds(100))
    }
}
