import JSONWire
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization

/// A container engine whose containers exist only in memory, behind the Engine API on a unix
/// socket.
///
/// It is for tests and benchmarks of whatever drives an engine. It answers what a node's agent
/// asks, with dockerd's statuses and messages, and fails on demand. A container whose first argument
/// is `exit` ends at once with the code that follows; all others run until they are stopped.
package final class SimulatedEngine: Sendable {
    package let socketPath: String
    private let state = Mutex(EngineState())
    private let listener = Mutex<(any Channel)?>(nil)

    package init(socketPath: String) {
        self.socketPath = socketPath
    }

    /// Opens the socket; also after `kill`, as a restarted engine with the same containers.
    package func start() async throws {
        let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.backlog, value: 1_024)
            .childChannelInitializer { [self] channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.configureHTTPServerPipeline(
                        withPipeliningAssistance: false,
                        withErrorHandling: false
                    )
                    try pipeline.addHandler(EngineConnection(self))
                }
            }
        let channel = try await bootstrap.bind(
            unixDomainSocketPath: socketPath,
            cleanupExistingSocketFile: true
        ).get()
        listener.withLock { $0 = channel }
    }

    /// Closes the socket and all connections, like `kill -9`.
    ///
    /// `endsContainers` is what dockerd does when it starts again without live-restore.
    package func kill(endsContainers: Bool) async {
        let channel = listener.withLock { listener in
            defer { listener = nil }
            return listener
        }
        try? await channel?.close()
        let connections = state.withLock { state in
            if endsContainers { state.endAll(code: 137) }
            return state.disconnectAll()
        }
        for connection in connections { connection.close(promise: nil) }
    }

    /// Reads or changes the engine's containers, images and faults; events go out afterwards.
    @discardableResult
    package func with<Result: Sendable>(
        _ body: (inout EngineState) throws -> Result
    ) rethrows -> Result {
        let (result, events) = try state.withLock { state in
            (try body(&state), state.takeEvents())
        }
        for event in events { event.send() }
        return result
    }
}
