import Base

/// What takes the space of an engine's disk, in bytes.
package struct DiskContents: Hashable, Sendable, Codable {
    /// By container.
    package var logs: [String: UInt64] = [:]
    package var volumes: [String: UInt64] = [:]
    /// The images without a container.
    package var unusedImages: UInt64 = 0
    package var usedImages: UInt64 = 0

    /// An empty engine.
    package init() {}

    /// Without the entries that no message names.
    package var largest: DiskContents {
        var few = self
        for keyPath in [\DiskContents.logs, \.volumes] {
            let all = self[keyPath: keyPath].sorted { ($0.value, $0.key) > ($1.value, $1.key) }
            few[keyPath: keyPath] = Dictionary(
                uniqueKeysWithValues: all.prefix(3).map { ($0.key, $0.value) }
            )
        }
        return few
    }

    /// The largest three, and what to do about the first; nil if the engine has next to nothing.
    func complaint(used: UInt64) -> Complaint? {
        var all = logs.sorted(by: <).map {
            (
                $0.value, "the log of \($0.key)",
                "give that container a smaller max-size, or recreate it"
            )
        }
        all += volumes.sorted(by: <).map {
            ($0.value, "the volume \($0.key)", "remove files from it, or move it")
        }
        all.append((unusedImages, "unused images", "docker image prune --all"))
        all.append((usedImages, "images in use", "enlarge the disk, or remove containers"))
        let named = all.filter { $0.0 >= 1 << 20 }.sorted { $0.0 > $1.0 }.prefix(3)
        guard let first = named.first, first.0 >= used / 20 else { return nil }
        let list = named.map { "\($0.1) (\($0.0 >> 20) MiB)" }.joined(separator: ", ")
        return Complaint("it holds \(list)", fix: first.2)
    }
}
