import Base
import LinuxSystem
import Overlay
import Synchronization

/// Runs one kind of work that waits for the kernel, on a thread that ends when there is no more.
///
/// Requests that arrive during a run share the next one.
final class Lane: Sendable {
    typealias Work = @Sendable () -> [OverlayProblem]
    private typealias Caller = CheckedContinuation<[OverlayProblem], Never>

    private let name: String
    /// `callers`: nil unless a run is due.
    private let state = Mutex<(isRunning: Bool, callers: [Caller]?)>((false, nil))

    init(name: String) { self.name = name }

    /// Asks for a run; the caller must not be in a container's namespace.
    func start(_ work: @escaping Work) { add([], work) }

    /// Returns the outcome of a run that began after this call.
    func run(_ work: @escaping Work) async -> [OverlayProblem] {
        await withCheckedContinuation { add([$0], work) }
    }

    private func add(_ callers: [Caller], _ work: @escaping Work) {
        let isFirst = state.withLock { state in
            defer { state = (true, (state.callers ?? []) + callers) }
            return !state.isRunning
        }
        guard isFirst else { return }
        do throws(SystemError) {
            _ = try PinnedThread(name: name) { [self] in drain(work) }
        } catch {
            drain { [OverlayProblem(.node, "\(error)")] }
        }
    }

    private func drain(_ work: Work) {
        while true {
            let callers = state.withLock { state in
                defer { state = (state.callers != nil, nil) }
                return state.callers
            }
            guard let callers else { return }
            let problems = work()
            for caller in callers { caller.resume(returning: problems) }
        }
    }
}
