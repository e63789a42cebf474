package import Agent
package import ClusterPort
import JSONWire
package import SwarmCore
import Synchronization
import Waiting

/// Compares the volumes of this node's engine with what managers expect, and writes their marks.
package final class NodeVolumes: Sendable {
    /// The volumes whose contents a move is replacing; the lock also covers each change of a mark.
    private let locked = Mutex<Set<String>>([])

    private let disk = OwnDisk()

    /// Begins without a move.
    package init() {}

    /// Checks a task's volumes, before its container is created and again before it starts.
    ///
    /// Throws: `TaskNotReady` if one of them is not the expected one, has another writer, or cannot be read.
    package func check(_ task: SwarmTask, _ engine: EngineClient) async throws {
        if let writer = VolumeWriter(task.template.value, task: task) {
            let rivals: [RivalContainer]
            do { rivals = try await engine.rivals(of: [writer]) } catch {
                throw TaskNotReady("cannot check who writes to its volumes: \(error)")
            }
            if let rival = rivals.first { throw TaskNotReady(rival.text(on: "its node")) }
        }
        for claim in task.volumes {
            let verdict: VolumeClaim.Verdict
            do {
                let volume = try await engine.volume(claim.name)
                verdict = try await onThread {
                    claim.verdict(on: try volume.map { try self.look(at: $0, for: claim) })
                }
            } catch {
                throw TaskNotReady("cannot check the volume \(claim.name): \(error)")
            }
            if case .differs(let how) = verdict {
                throw TaskNotReady("the volume \(claim.name) \(how); see 'waggle volume ls'")
            }
        }
    }

    /// Answers a call of the `VolumeSurveyor`.
    package func serveSurvey(_ call: IncomingCall, _ engine: EngineClient) async throws {
        try await call.accept()
        let survey: VolumeSurveyor.Survey = try await call.readMessage()
        let (names, claims) = (survey.names, Dictionary(survey.claims.map { ($0.name, $0) }) { $1 })
        let volumes = try await engine.volumes().filter { names.contains($0.name) }
        var found = try await onThread {
            // A mark that cannot be written now is asked for again.
            try volumes.map { try (try? self.look(at: $0, for: claims[$0.name])) ?? $0.sighting() }
        }
        if let folders = survey.folders {
            let isOwn = await disk.judge(folders + volumes.compactMap(\.device), engine.settings)
            for (place, volume) in volumes.enumerated() {
                guard let device = volume.device else { continue }
                // Without an answer, the earlier one stands.
                found[place].isLocal = isOwn[device] ?? (claims[volume.name]?.mark.kind != .remote)
                if isOwn[device] != nil { found[place].isFolder = true }
            }
            found += folders.compactMap { path in
                isOwn[path].map { VolumeSighting(folder: path, isLocal: $0) }
            }
        }
        try await call.writeMessage(found.filter(\.isValid))
    }

    /// Answers the calls of a `Mover`.
    package func serveMove(_ call: IncomingCall, _ engine: EngineClient) async throws {
        try await call.accept()
        var end = MoveCall(call: call, engine: engine, volumes: self)
        try await end.serve()
    }

    /// Reads a volume, after giving it the claim's mark if that is due; it blocks the thread.
    private func look(at volume: LocalVolume, for claim: VolumeClaim?) throws -> VolumeSighting {
        try locked.withLock { locked in
            if locked.contains(volume.name) { throw CallFailure.refused("it is being moved") }
            var sighting = try volume.sighting()
            guard let claim, claim.verdict(on: sighting) == .needsMark else { return sighting }
            try volume.write(claim.mark)
            sighting.mark = claim.mark
            return sighting
        }
    }

    func lock(_ names: [String]) throws {
        try locked.withLock { locked in
            guard locked.isDisjoint(with: names) else {
                throw CallFailure.refused("an earlier move has not ended yet")
            }
            locked.formUnion(names)
        }
    }

    func unlock(_ names: [String]) { locked.withLock { $0.subtract(names) } }
}
