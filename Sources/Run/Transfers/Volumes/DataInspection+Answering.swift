package import Agent
import ClusterPort
import FoundationEssentials
import LinuxSystem
package import SwarmCore
import Waiting

extension DataInspection {
    /// Looks at this node's containers, volumes and folders.
    package func answer(by engine: EngineClient) async throws -> Answer {
        var answer = Answer()
        answer.rivals = try await engine.rivals(of: writers)
        for name in volumes {
            guard let volume = try await engine.volume(name) else { continue }
            answer.volumes.append(try await onThread { try volume.sighting() })
        }
        for path in paths {
            answer.contents[path] = try? await Self.content(
                at: engine.settings.root.ownPath(of: path)
            )
        }
        return answer
    }

    /// Nil for a device, or a link to a file.
    private static func content(at path: String) async throws -> Content? {
        if FileTree(path).isEmpty { return .empty }
        if (try? FileIdentity(path: path + "/.")) != nil {
            return .folder(
                try await LocalVolume.digest { try FileTree(path).describeContents(to: $0) }
            )
        }
        guard
            try FileManager.default.attributesOfItem(atPath: path)[.type] as? FileAttributeType
                == .typeRegular
        else { return nil }
        return .file(
            try await LocalVolume.digest { try FileTree(file: path).describeContents(to: $0) }
        )
    }
}

extension TransferManager {
    /// The result lacks the nodes that have not answered.
    package func inspect(
        _ questions: [NodeID: DataInspection]
    ) async -> [NodeID: DataInspection.Answer] {
        await ask(questions, about: .inspection, within: \.timeout)
    }
}
