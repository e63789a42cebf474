import ClusterPort
package import SwarmCore

/// A manager's side of the calls that `ArchiveEnd` answers.
extension TransferManager {
    /// Throws the node's refusal before the first byte.
    package func beginExport(
        _ order: VolumeArchive,
        on node: NodeID
    ) async throws -> ArchiveEnd.Export {
        let call = try await call(node, for: .archive)
        try await call.writeMessage(order)
        return ArchiveEnd.Export(bytes: try await call.readMessage()) { write in
            while let part = try await call.read() { try await write(part) }
            _ = try await call.readMessage() as Bool
        }
    }

    /// Does on another node what `ArchiveEnd.receive` does.
    package func send(
        _ order: VolumeArchive,
        to node: NodeID,
        _ read: () async throws -> [UInt8]?,
        confirm: () async throws -> Void
    ) async throws -> [String] {
        let call = try await call(node, for: .archive)
        try await call.writeMessage(order)
        _ = try await call.readMessage() as Bool
        while let part = try await read() { try await call.write(part) }
        call.finishBody()
        _ = try await call.readMessage() as Bool
        try await confirm()
        try await call.writeMessage(true)
        return try await call.readMessage()
    }
}
