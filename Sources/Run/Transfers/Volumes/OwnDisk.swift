import Agent
import LinuxSystem
import SwarmCore
import Synchronization
import Waiting

/// Tells which paths are on this node's own disk, as its engine sees them.
final class OwnDisk: Sendable {
    /// A third of what the leader waits for a whole survey.
    private static let timeout = VolumeSurveyor.timeout / 3

    /// The paths at which a look is waiting; no second thread is spent on them.
    private let open = Mutex<Set<String>>([])

    /// Leaves out the paths that are missing, or whose disk does not answer in time.
    func judge(_ paths: [String], _ engine: EngineSettings) async -> [String: Bool] {
        if paths.isEmpty { return [:] }
        let (answers, output) = AsyncStream<(String, Bool)>.makeStream()
        // Nothing can interrupt that thread, so nothing waits for it.
        Task {
            await onThread {
                let mounts = engine.root.mounts
                for path in paths where self.open.withLock({ $0.insert(path).inserted }) {
                    let isOwn = mounts.place(of: path, avoids: PathPlace.mayHang).flatMap {
                        PathPlace($0.path, fileSystem: $0.type, isSpecial: $0.isSpecial)
                            .isOwnData(besides: engine.dataRoot)
                    }
                    self.open.withLock { _ = $0.remove(path) }
                    if let isOwn { output.yield((path, isOwn)) }
                }
            }
            output.finish()
        }
        return await withTimeout(Self.timeout) {
            await answers.reduce(into: [:]) { $0[$1.0] = $1.1 }
        } ?? [:]
    }
}
