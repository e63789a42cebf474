import Names
import Configuration
import HTTPAPI
import LinuxSystem
import Logging
import NameServer
import UnixSignals
import Waiting

/// The tasks that run from the daemon's start until SIGTERM or SIGINT.
struct DaemonServices {
    let api: APIServer
    let reload: ReloadService
    let balance: HandmadeBalance
    let ends: UnixSignalsSequence

    /// Runs until a signal arrives, starts the time limit of the shutdown, and stops the tasks.
    ///
    /// Returns the signal; nil if the calling task was cancelled.
    func run(_ ending: Ending) async -> UnixSignal? {
        await withDiscardingTaskGroup { group in
            group.addTask { await balance.run() }
            group.addTask { await reload.run() }
            async let served: Void = api.run()
            var signals = ends.makeAsyncIterator()
            let signal = await signals.next()
            // If the watchdog fails to start, the daemon still stops, but without a time limit.
            try? ending.begin()
            // The API stops first, so that the other tasks still see its last changes.
            api.stop()
            await served
            group.cancelAll()
            return signal
        }
    }
}

/// Reloads the configuration on SIGHUP.
struct ReloadService {
    let hangups: UnixSignalsSequence
    let loop: ControlLoop
    let gossip: GossipControl
    let overlay: Watched<Configuration.Overlay>
    let external: Watched<Configuration.External?>
    let zoneFiles: Watched<ZoneFiles>
    let reread: @Sendable () throws -> Configuration
    let logger: Logger

    func run() async {
        for await _ in hangups {
            ServiceNotification.send(.reloading)
            await reload()
            ServiceNotification.send(.ready)
        }
    }

    private func reload() async {
        do {
            let seed = try await loop.perform { $0.registry.seed }
            // Large files take a while, which no command has to wait for.
            let (fresh, files, zone) = try await onThread { try read(seed: seed) }

            let failure = try await loop.perform { state -> StartupError? in
                do throws(StartupError) {
                    try state.reload(fresh, zone: zone)
                    return nil
                } catch {
                    return error
                }
            }
            if let failure { throw failure }
            zoneFiles.publish(files)
            await flush()
            await gossip.reload(fresh)
            if overlay.value != fresh.overlay { overlay.publish(fresh.overlay) }
            external.publish(fresh.dns.external)
            logger.info("configuration reloaded")
        } catch {
            await flush()
            logger.error(
                "cannot reload the configuration; keeping the old one",
                metadata: ["why": "\(error)"]
            )
        }
    }

    private func read(seed: UInt64) throws -> (Configuration, ZoneFiles, CompiledZone?) {
        var fresh = try reread()
        let files = try zoneFiles.value.loading(&fresh.dns, isReload: true, logger)
        return (
            fresh, files,
            files.hasChanged ? CompiledZone(files.zone, seed: seed, compiler: .images) : nil
        )
    }

    /// Flushes the cache even if the new configuration is invalid.
    private func flush() async {
        _ = try? await loop.perform { state in state.server.flush() }
    }
}
