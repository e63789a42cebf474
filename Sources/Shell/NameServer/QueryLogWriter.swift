import Base
package import LinuxSystem
package import Logging
import Names
import Synchronization

/// Writes the query log on its own thread, so that a blocked log delays neither the workers nor
/// the control thread.
package final class QueryLogWriter: Sendable {
    /// Maximum delay of an entry.
    private static let pauseMilliseconds: Int32 = 100
    /// Minimum interval between warnings about dropped entries.
    private static let warningMilliseconds: UInt64 = 10_000

    private let reader: QueryReader
    private let logger: Logger
    private let signal: WakeSignal
    private let isStopping = Atomic<Bool>(false)
    private let thread = Mutex<PinnedThread?>(nil)

    /// Starts to write the query log of the server's workers; nil if it is disabled.
    package static func start(for server: NameServer, _ logger: Logger) throws(SystemError) -> Self?
    {
        guard let reader = server.queryLog else { return nil }
        let writer = Self(reader, logger, try WakeSignal())
        let thread = try PinnedThread(name: "waggle-queries") { writer.run() }
        writer.thread.withLock { $0 = thread }
        return writer
    }

    private init(_ reader: QueryReader, _ logger: Logger, _ signal: WakeSignal) {
        self.reader = reader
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
        var dropped = 0
        var warnedAt: Moment?
        while !isStopping.load(ordering: .relaxed) {
            // epoll_wait only fails for an invalid descriptor, and ours is valid.
            guard
                (try? poller.wait(milliseconds: Self.pauseMilliseconds, into: &events)) != nil
            else { return }
            dropped += drain()
            let now = Clock.now()
            if let warnedAt, now.milliseconds(since: warnedAt) < Self.warningMilliseconds {
                continue
            }
            if dropped > 0 {
                logger.warning(
                    "the query log is too slow and dropped queries; sample fewer",
                    metadata: ["count": "\(dropped)"]
                )
                dropped = 0
                warnedAt = now
            }
        }
        _ = drain()
    }

    /// Returns the number of dropped entries.
    private func drain() -> Int {
        let (entries, lost) = reader.take()
        for entry in entries { write(entry) }
        return lost
    }

    private func write(_ entry: QueryLogEntry) {
        let metadata: Logger.Metadata = [
            "sandbox": "\(entry.asker.sandbox)", "client": "\(entry.asker.client.address)",
            "name": "\(entry.name)", "type": "\(entry.type)", "rcode": "\(entry.code)",
            "addresses": .string(entry.addresses.map { "\($0)" }.joined(separator: ",")),
            "transport": entry.asker.isStream ? "tcp" : "udp", "source": "\(entry.source)",
            "microseconds": "\(entry.microseconds)",
        ]
        logger.info("query", metadata: metadata)
    }
}
