package import Base
import LinuxSystem
package import Names
import Synchronization

/// One worker's `FailedNames`; a query that gets an address never takes this lock.
final class FailedQueries: Sendable {
    let names = Mutex(FailedNames(seed: KernelRandom.uint64()))

    func note(_ labels: Span<UInt8>, from sandbox: String, code: UInt16) {
        names.withLock {
            $0.note(labels, from: sandbox, isServerFailure: code == UpstreamReply.servFailCode)
        }
    }
}

extension NameServer {
    /// The A queries that have failed since the last call; `names` replace those that are watched.
    package func takeFailures(watching names: [DomainName]?) -> FailedNames.Report {
        var report = FailedNames.Report()
        for inbox in inboxes {
            inbox.failedQueries.names.withLock { failed in
                failed.take(into: &report)
                if let names { failed.watch(names) }
            }
        }
        return report
    }

    /// The names that fail most often, each with the least number of its failures.
    package var failingNames: [(name: DomainName, count: UInt64)] {
        let all = inboxes.flatMap { $0.failedQueries.names.withLock { $0.busiest } }.map {
            ($0.name, $0.count - $0.excess)
        }
        return Dictionary(all, uniquingKeysWith: +).sorted {
            ($1.value, $0.key) < ($0.value, $1.key)
        }.map { ($0.key, $0.value) }
    }
}
