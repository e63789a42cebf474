import HTTPAPI
import Synchronization

/// The lines of all tasks on their way to one client.
///
/// A write carries what has arrived during the one before, so that many lines need few writes.
final class LogOutbox: Sendable {
    private struct State {
        var bytes: [UInt8] = []
        /// Tasks that wait for room.
        var waiting: [CheckedContinuation<Void, Never>] = []
        var isClosed = false
    }

    private static let bytesMax = 64 << 10

    private let state = Mutex(State())
    /// An element for bytes that no write has taken yet.
    private let news: AsyncStream<Void>
    private let signal: AsyncStream<Void>.Continuation

    init() {
        (news, signal) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// Adds whole lines, and waits while the client is far behind.
    func add(_ line: [UInt8]) async {
        let (isFirst, isFull) = state.withLock { state in
            defer { if !state.isClosed { state.bytes += line } }
            return (state.bytes.isEmpty, state.bytes.count >= Self.bytesMax)
        }
        if isFirst { signal.yield() }
        if !isFull { return }
        await withCheckedContinuation { room in
            let hasRoom = state.withLock { state in
                if state.isClosed || state.bytes.count < Self.bytesMax { return true }
                state.waiting.append(room)
                return false
            }
            if hasRoom { room.resume() }
        }
    }

    /// Says that all lines were added.
    func end() { signal.finish() }

    /// Writes until `end`.
    func write(to output: APIOutput) async throws(APIConnectionLost) {
        defer { _ = take(closes: true) }
        for await _ in news { try await output.write(take()) }
        try await output.write(take())
    }

    private func take(closes: Bool = false) -> [UInt8] {
        let (bytes, waiting) = state.withLock { state in
            defer { (state.bytes, state.waiting) = ([], []) }
            if closes { state.isClosed = true }
            return (state.bytes, state.waiting)
        }
        for room in waiting { room.resume() }
        return bytes
    }
}
