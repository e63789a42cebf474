import Base
import ClusterWire
import Dispatch
import Foundation
import InProcess
import Journal
import Manager
import Raft
import RaftNode
import SwarmCore
import Synchronization
import Testing

/// A manager in this process that is a cluster of its own.
final class LoneManager {
    let node: RaftNode<ClusterMachine>
    let leadership: Leadership

    init(in folder: String) throws {
        let leadership = try Leadership()
        let node = try RaftNode<ClusterMachine>(try Self.settings(folder)) {
            leadership.handle($0.store, leaderTerm: $1.leaderTerm)
        }
        try leadership.start { entry, end in
            node.propose(entry) { result in
                if case .failure(.refused) = result { end(.postponed) } else { end(.settled) }
            }
        }
        self.node = node
        self.leadership = leadership
    }

    func stop() {
        node.stop()
        leadership.stop()
    }

    static func withFolder(_ body: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory
            .appending(path: "waggle-manager-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try body(folder.path)
    }

    private static func settings(_ folder: String) throws -> RaftNodeSettings {
        var settings = RaftNodeSettings(
            id: RaftID(1),
            cluster: ClusterIdentity(high: 1, low: 2, epoch: 1),
            listen: nil,
            folder: "\(folder)/1",
            founders: [RaftID(1)],
            addresses: [:]
        )
        settings.journal.segmentBytes = 1 << 20
        settings.journal.reserveBytes = 0
        settings.journal.lowBytes = 0
        return settings
    }

    /// Proposes commands like a client, and returns their results.
    func run(_ commands: [Command], of request: RequestID? = nil) throws -> CommandResults {
        let bytes = CommandBatch(commands, of: request, at: .zero).wireBytes
        return try CommandResults(wireBytes: try propose(try leadership.entry(for: bytes)).get())
    }

    /// Proposes any bytes.
    func propose(_ entry: [UInt8]) -> Result<[UInt8], RaftNodeError> {
        answer { node.propose(entry, $0) }
    }

    func state() throws -> ClusterState {
        try answer { node.read($0) }.get().store.state
    }

    func wait(until holds: () -> Bool) -> Bool { Patience.block(until: holds) }

    private func answer<Value: Sendable>(
        _ ask: (@escaping RaftReply<Value>) -> Void
    ) -> Result<Value, RaftNodeError> {
        let held = Held<Value>()
        ask { held.set($0) }
        return held.wait()
    }
}

/// Waits for an answer from another thread.
private final class Held<Value: Sendable>: Sendable {
    private let value = Mutex<Result<Value, RaftNodeError>?>(nil)
    private let isThere = DispatchSemaphore(value: 0)

    func set(_ answer: Result<Value, RaftNodeError>) {
        value.withLock { $0 = answer }
        isThere.signal()
    }

    func wait() -> Result<Value, RaftNodeError> {
        _ = isThere.wait(timeout: .now() + .seconds(Patience.seconds))
        return value.withLock { $0 } ?? .failure(.unknown)
    }
}
