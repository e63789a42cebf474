package import Agent
import Base
import ClusterPort
import LinuxSystem
package import SwarmCore
import Waiting

extension VolumeReset.Question {
    /// Sets copies aside and forgets deletions, and then says what this node has.
    package func answer(
        by engine: EngineClient,
        _ volumes: NodeVolumes,
        _ deleted: DeletedVolumes
    ) async throws -> VolumeReset.Answer {
        var answer = VolumeReset.Answer()
        for copy in asides {
            do {
                if let name = try await setAside(copy, engine, volumes) {
                    answer.asides.append(name)
                }
            } catch {
                answer.failure = "\(error)"
            }
        }
        let found = try await engine.volumes().filter { names.contains($0.name) }
        answer.volumes = try await onThread { try found.map { try $0.sighting() } }
        answer.deletions = try await onThread {
            try deleted.remove(settled)
            return deleted.all.filter { names.contains($0.name) }
        }
        return answer
    }

    /// Returns the new volume; nil if the copy has no files, or is no longer the one that was listed.
    private func setAside(
        _ copy: VolumeSighting,
        _ engine: EngineClient,
        _ volumes: NodeVolumes
    ) async throws -> String? {
        try volumes.lock([copy.name])
        defer { volumes.unlock([copy.name]) }
        guard let old = try await engine.volume(copy.name),
            try await onThread({ try old.sighting() }) == copy
        else { return nil }
        guard old.isPlain else {
            throw CallFailure.refused(
                "it has a driver or options; run 'docker volume rm \(copy.name)' there"
            )
        }
        if let user = try await engine.users(ofVolume: copy.name).first {
            throw CallFailure.refused("the container \(user.name) uses it; stop that first")
        }
        var name: String?
        if !copy.isEmpty {
            let new = MoveEnd.asideName(of: copy.name, id: KernelRandom.uint64())
            try await engine.setAside(old, as: new)
            name = new
        }
        try await onThread { try old.removeMark() }
        // It is empty and has no mark, so it may stay for a stopped container that mounts it.
        try? await engine.delete("/volumes/" + Percent.encode(copy.name))
        return name
    }
}

extension TransferManager {
    /// The result lacks the nodes that have not answered.
    package func ask(
        _ questions: [NodeID: VolumeReset.Question]
    ) async -> [NodeID: VolumeReset.Answer] {
        await ask(questions, about: .reset, within: \.timeout)
    }
}
