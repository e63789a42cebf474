import SwarmCore

/// The volumes on the disk of one machine; their files are numbered rows.
struct ModelVolumes {
    struct Volume {
        var rows: Set<Int> = []
        var mark: VolumeMark?
        var staged: Set<Int>?
    }

    var all: [String: Volume] = [:]
    /// The tasks that have had a container here, with their mounts.
    var tasks: [TaskID: SwarmTask] = [:]
    /// The volumes that a move is installing.
    var locked: Set<String> = []
    /// The copies that users have deleted by name.
    var deletions: [VolumeReset.Deletion] = []
    /// The running containers that are no tasks.
    var containers: [WritingContainer] = []

    func sighting(_ name: String) -> VolumeSighting? {
        all[name].map { volume in
            var sighting = VolumeSighting(name)
            (sighting.isEmpty, sighting.mark) = (volume.rows.isEmpty, volume.mark)
            return sighting
        }
    }

    /// Compares a volume with a claim, and writes the mark if that is due.
    @discardableResult
    mutating func check(_ claim: VolumeClaim) -> VolumeClaim.Verdict {
        if locked.contains(claim.name) { return .differs("is being moved") }
        let verdict = claim.verdict(on: sighting(claim.name))
        if verdict == .needsMark { all[claim.name]?.mark = claim.mark }
        return verdict
    }

    /// `archive`: what passes from `pack` to `unpack`.
    mutating func perform(_ step: MoveEnd.Step, _ archive: inout Set<Int>) throws(CallFailure) {
        switch step {
        case .create(let name, _): all[name] = all[name] ?? Volume()
        case .discard(let name): all[name]?.staged = nil
        case .reserve: break
        case .pack(let name): archive = try volume(name).rows
        case .unpack(let name): all[name]?.staged = archive
        case .mark(let name, let mark): all[name]?.mark = mark
        case .setAside(let name, let new):
            all[new] = Volume(rows: try volume(name).rows)
            all[name]?.rows = []
        case .install(let name):
            let volume = try volume(name)
            guard volume.rows.isEmpty, let rows = volume.staged else {
                throw .refused("rename failed")
            }
            all[name] = Volume(rows: rows, mark: volume.mark)
        }
    }

    private func volume(_ name: String) throws(CallFailure) -> Volume {
        guard let volume = all[name] else { throw .refused("no such volume") }
        return volume
    }
}

extension SwarmTask {
    var mounts: [Mount] { template.value.spec.container?.mounts ?? [] }
}

extension SwarmMachine {
    /// The tasks whose running containers mount a volume.
    func users(of name: String) -> [SwarmTask] {
        engine.running.sorted().compactMap { engine.volumes.tasks[$0] }.filter {
            $0.mounts.contains { $0.source == name }
        }
    }
}
