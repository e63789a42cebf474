import LinuxSystem
package import SwarmCore
import Synchronization

/// The copies that users have deleted by name on this node, until a deploy has asked for them.
///
/// Without the file, such a volume counts as lost, and holds its task back.
package struct DeletedVolumes: Sendable {
    private static let countMax = 1_000
    private static let bytesMax = 1 << 20
    /// Covers each change of the file.
    private static let lock = Mutex(())

    private let path: String

    /// Takes the node's folder `cluster`.
    package init(in folder: String) { path = folder + "/deleted-volumes" }

    /// The oldest first; it blocks the thread.
    package var all: [VolumeReset.Deletion] {
        (try? [VolumeReset.Deletion](callBytes: TextFile.bytes(path: path, bytesMax: Self.bytesMax)))
            ?? []
    }

    /// Stores a deletion; it blocks the thread.
    package func add(_ deletion: VolumeReset.Deletion) throws {
        try change { $0.filter { $0 != deletion }.suffix(Self.countMax - 1) + [deletion] }
    }

    func remove(_ deletions: [VolumeReset.Deletion]) throws {
        if deletions.isEmpty { return }
        try change { $0.filter { !deletions.contains($0) } }
    }

    private func change(_ edit: ([VolumeReset.Deletion]) -> [VolumeReset.Deletion]) throws {
        try Self.lock.withLock { _ in
            try DurableFile.replace(path, with: edit(all).callBytes + [0x0a])
        }
    }
}
