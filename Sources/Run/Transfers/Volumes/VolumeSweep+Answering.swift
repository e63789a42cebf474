package import Agent
import Base
import DockerWire
import JSONWire
package import SwarmCore
import Waiting

extension VolumeSweep.Question {
    /// Deletes the volumes that it names, and lists the project's others.
    package func answer(by engine: EngineClient) async throws -> [VolumeSweep.Copy] {
        let containers = try await engine.allContainers()
        var copies: [VolumeSweep.Copy] = []
        for volume in try await engine.volumes().sorted(by: { $0.name < $1.name })
        where concerns(volume.name, labels: volume.labels) {
            let users = containers.filter {
                ($0["Mounts"]?.arrayValue ?? []).contains { $0["Name"]?.stringValue == volume.name }
            }
            var copy = VolumeSweep.Copy(try await onThread { try volume.sighting() })
            copy.isPlain = volume.isPlain
            let others = users.filter {
                $0["Labels"]?[ContainerLabel.task] == nil
                    || $0["Labels"]?[ServiceLabel.stack]?.stringValue != project
            }
            copy.container = others.first.map { String($0["Names"].texts.first?.dropFirst() ?? "") }
            copy.hasTask = others.count < users.count
            copy.isCreated = isCreated(withLabels: volume.labels)
            if copy.isPlain, deletions.contains(copy.volume) {
                do throws(EngineFault) {
                    try await engine.delete("/volumes/" + Percent.encode(volume.name))
                    continue
                } catch {
                    copy.failure = users.isEmpty ? "\(error)" : "its containers are being removed"
                }
            }
            copies.append(copy)
        }
        return copies
    }
}

extension TransferManager {
    /// Asks the nodes, lets them delete what the sweep decides, and returns what is left.
    package func carryOut(_ sweep: VolumeSweep) async -> VolumeSweep.Answers {
        var answers: VolumeSweep.Answers = await ask(
            sweep.questions,
            about: .sweep,
            within: \.timeout
        )
        let deletions = sweep.deletions(after: answers)
        let left: VolumeSweep.Answers = await ask(deletions, about: .sweep, within: \.timeout)
        for node in deletions.keys { answers[node] = left[node] }
        return answers
    }
}
