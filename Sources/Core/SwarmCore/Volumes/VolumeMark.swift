/// What a node stores beside the contents of a volume: which data it has, and in which role.
package struct VolumeMark: Hashable, Sendable, Codable {
    /// The role of a copy; snapshots and the files of marks store the numbers.
    package enum Kind: UInt8, Hashable, Sendable, Codable {
        /// Where the data is.
        case current = 0
        /// The operator has chosen another copy, or only a job has written to this one.
        case earlier = 1
        /// The source of a finished move.
        case outdated = 2
        /// The target of a move that has not finished.
        case unfinished = 3
        /// A task has written to it after a failover, and the operator has not chosen a copy yet.
        case diverged = 4
        /// Its driver keeps the data elsewhere, as with NFS.
        case remote = 5
    }

    /// Far above any real generation, and far below an overflow.
    static let generationMax: UInt64 = 1 << 52

    package var kind: Kind
    /// Identifies one set of data in all its copies; 0 for a volume that no task has written to.
    package var data: UInt64
    /// Rises with each move and each choice of the operator, so the later of two marks wins.
    package var generation: UInt64

    /// Without arguments, it stands for a volume that gets no mark.
    package init(_ kind: Kind = .current, data: UInt64 = 0, generation: UInt64 = 0) {
        (self.kind, self.data, self.generation) = (kind, data, generation)
    }

    /// Whether no task may start on the copy.
    package var isBarred: Bool { kind == .outdated || kind == .unfinished }
}

/// A volume as its node sees it.
package struct VolumeSighting: Hashable, Sendable, Codable {
    package var name: String
    package var isLocal = true
    package var isEmpty = false
    /// False if the daemon has no access to the engine's directory.
    package var canMark = true
    package var mark: VolumeMark?
    /// Set if it is a path, and `isLocal` says whether that is on the node's own disk.
    package var isFolder: Bool?

    /// A local volume with contents and without a mark.
    package init(_ name: String) { self.name = name }

    /// The path of a bind mount.
    package init(folder: String, isLocal: Bool) {
        (name, self.isLocal, canMark, isFolder) = (folder, isLocal, false, true)
    }
}

/// What managers expect of a volume on one node, which compares that with its disk.
package struct VolumeClaim: Hashable, Sendable, Codable {
    /// How much is known to be on the disk; snapshots store the numbers.
    package enum Stage: UInt8, Hashable, Sendable, Codable {
        /// The volume may still have to be created.
        case planned = 0
        /// It exists, and may not have this mark yet.
        case exists = 1
        /// A move has filled it, and its mark may still say `unfinished`.
        case installed = 2
        case marked = 3
    }

    /// The result of the comparison.
    package enum Verdict: Hashable, Sendable {
        case matches
        /// It is the expected volume, and has to get the claim's mark.
        case needsMark
        /// It is not; the text completes "the volume ...".
        case differs(String)
    }

    package var name: String
    package var mark: VolumeMark
    package var stage: Stage

    /// With only a name, it accepts each volume that is neither outdated nor partial, or none.
    package init(_ name: String, _ mark: VolumeMark = VolumeMark(), _ stage: Stage = .planned) {
        (self.name, self.mark, self.stage) = (name, mark, stage)
    }

    /// Compares the claim with a volume; nil if the node has none with that name.
    package func verdict(on volume: VolumeSighting?) -> Verdict {
        guard let volume else { return stage == .planned ? .matches : .differs("was removed") }
        if !volume.isLocal || !volume.canMark || volume.mark == mark { return .matches }
        if mark.data != 0, replaces(volume.mark) { return .needsMark }
        switch volume.mark?.kind {
        case .outdated: return .differs("is outdated")
        case .unfinished: return .differs("is an unfinished copy")
        case _ where mark.data == 0: return .matches
        case nil: return .differs("was removed and created again")
        default: return .differs("has other data than expected")
        }
    }

    private func replaces(_ old: VolumeMark?) -> Bool {
        switch stage {
        // After a restore, the source of a move may have the id of its target.
        case .exists
        where mark.kind == .unfinished && old?.kind == .current && old?.data == mark.data: false
        case .planned, .exists: old.map { $0.generation < mark.generation } ?? true
        case .installed:
            old == VolumeMark(.unfinished, data: mark.data, generation: mark.generation)
        case .marked: false
        }
    }
}
