import Configuration
import HTTPAPI
import LinuxSystem
import Logging
import NameServer
import ServiceLifecycle
import Synchronization
import UnixSignals

/// Keeps the service group running for the control thread, which `Daemon.run` stops last.
struct ControlService: Service {
    let loop: ControlLoop

    func run() async throws {
        try? await gracefulShutdown()
    }
}

struct APIService: Service {
    let server: APIServer

    func run() async throws {
        await withGracefulShutdownHandler {
            await server.run()
        } onGracefulShutdown: {
            server.stop()
        }
    }
}

/// Ends on SIGTERM or SIGINT, which also stops the service group.
final class EndService: Service {
    let ends: UnixSignalsSequence
    private let ending: Ending
    private let farewell = Atomic(false)

    init(ends: UnixSignalsSequence, ending: Ending) {
        self.ends = ends
        self.ending = ending
    }

    /// Whether the signal was SIGINT.
    var isFarewell: Bool { farewell.load(ordering: .relaxed) }

    func run() async throws {
        for await signal in ends.cancelOnGracefulShutdown() {
            farewell.store(signal == .sigint, ordering: .relaxed)
            // If the watchdog fails to start, the daemon still stops, but without a time limit.
            try? ending.begin()
            return
        }
    }
}

/// Reloads the configuration on SIGHUP.
struct ReloadService: Service {
    let hangups: UnixSignalsSequence
    let loop: ControlLoop
    let gossip: GossipControl
    let overlay: Watched<Configuration.Overlay>
    let reread: @Sendable () throws -> Configuration
    let logger: Logger

    func run() async throws {
        for await _ in hangups.cancelOnGracefulShutdown() {
            ServiceNotification.send(.reloading)
            await reload()
            ServiceNotification.send(.ready)
        }
    }

    private func reload() async {
        do {
            let fresh = try reread()
            let failure = try await loop.perform { state -> StartupError? in
                do throws(StartupError) {
                    try state.reload(fresh)
                    return nil
                } catch {
                    return error
                }
            }
            if let failure { throw failure }
            await flush()
            gossip.reload(fresh)
            if overlay.value != fresh.overlay { overlay.publish(fresh.overlay) }
            logger.info("configuration reloaded")
        } catch {
            await flush()
            logger.error(
                "cannot reload the configuration; keeping the old one",
                metadata: ["why": "\(error)"]
            )
        }
    }

    /// Flushes the cache even if the new configuration is invalid.
    private func flush() async {
        _ = try? await loop.perform { state in state.server.flush() }
    }
}
