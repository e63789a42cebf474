import Base
import DNSWire
package import LinuxSystem
package import Logging
import Synchronization

/// Writes the query log on its own thread, so that a blocked log delays neither the workers nor
/// the control thread.
package final class QueryLogWriter: Sendable {
    /// Maximum delay of an entry.
    private static let pauseMilliseconds: Int32 = 100
    /// Minimum interval between warnings about dropped entries.
    private static let warningMilliseconds: UInt64 = 10_000

    private let server: NameServer
    private let logger: Logger
    private let signal: WakeSignal
    private let isStopping = Atomic<Bool>(false)
    private let thread = Mutex<PinnedThread?>(nil)

    /// Starts to write the query log of the server's workers; nil if it is disabled.
    package static func start(for server: NameServer, _ logger: Logger) throws(SystemError) -> Self?
    {
        if server.queryLogs.isEmpty { return nil }
        let writer = Self(server, logger, try WakeSignal())
        let thread = try PinnedThread(name: "waggle-queries") { writer.run() }
        writer.thread.withLock { $0 = thread }
        return writer
    }

    private init(_ server: NameServer, _ logger: Logger, _ signal: WakeSignal) {
        self.server = server
        self.logger = logger
        self.signal = signal
    }

    /// Writes the remaining entries and ends the thread.
    package func stop() {
        isStopping.store(true, ordering: .relaxed)
        signal.raise()
        thread.withLock { $0 }?.join()
    }

    private func run() {
        guard let poller = try? Poller(),
            (try? poller.add(signal.raw, token: 0, for: .read)) != nil
        else {
            logger.error("cannot open the query log: too many open files")
            return
        }
        var events: [Poller.Event] = []
        var dropped: UInt64 = 0
        var warnedAt: Moment?
        while !isStopping.load(ordering: .relaxed) {
            // epoll_wait only fails for an invalid descriptor, and ours is valid.
            guard
                (try? poller.wait(milliseconds: Self.pauseMilliseconds, into: &events)) != nil
            else { return }
            drain()
            let now = Clock.now()
            let sum = server.counters.reduce(0) { $0 &+ $1[.queryLogDropped] }
            if let warnedAt, now.milliseconds(since: warnedAt) < Self.warningMilliseconds {
                continue
            }
            if sum > dropped {
                logger.warning(
                    "the query log is too slow and dropped queries; sample fewer",
                    metadata: ["count": "\(sum - dropped)"]
                )
                dropped = sum
                warnedAt = now
            }
        }
        drain()
    }

    private func drain() {
        for gossip in server.queryLogs {
            while let entry = gossip.next() { write(entry) }
        }
    }

    private func write(_ entry: QueryLogEntry) {
        let code = ResponseCode(rawValue: entry.code)?.mnemonic ?? "RCODE\(entry.code)"
        var metadata: Logger.Metadata = [
            "sandbox": "\(entry.sandbox)", "client": "\(entry.client.address)",
            "name": "\(entry.name)", "type": "\(entry.type)", "rcode": "\(code)",
            "transport": entry.isStream ? "tcp" : "udp", "source": "\(entry.source)",
        ]
        if let microseconds = entry.microseconds {
            metadata["microseconds"] = "\(microseconds)"
        }
        logger.info("query", metadata: metadata)
    }
}
