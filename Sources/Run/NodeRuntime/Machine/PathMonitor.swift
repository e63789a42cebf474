import Base
package import DataPlane
import LinuxSystem
package import Logging
package import Node
package import Overlay
package import SwarmCore
import Synchronization
package import Waiting

/// Runs the probes of `PathWatch`, and keeps connections away from the paths that are broken.
package final class PathMonitor: Sendable {
    package let plane: DataPlane
    private let orders: Watched<NodeOrders>
    private let logger: Logger
    private let known = Mutex<[OverlayPath: PathFault]>([:])

    private let lossy = Mutex<[OverlayPath]>([])

    package init(_ plane: DataPlane, _ orders: Watched<NodeOrders>, _ logger: Logger) {
        self.plane = plane
        self.orders = orders
        self.logger = logger
    }

    package var broken: [OverlayPath: PathFault] { known.withLock { $0 } }

    package var vxlanPort: UInt16? { orders.value.swarm.map { UInt16(clamping: $0.vxlanPort) } }

    /// One for each path that is broken or loses packets.
    package var problems: [Problem] {
        broken.sorted { $0.key < $1.key }.prefix(10).map {
            Problem(
                .path,
                "\(name(of: $0.key)) is broken: \($0.value.rawValue)",
                fix: "run 'waggle doctor' on a manager"
            )
        }
            + lossy.withLock { $0 }.prefix(5).map {
                Problem(
                    .loss,
                    "\(name(of: $0)) loses more than a tenth of its packets",
                    fix: "check the cables, the switches and the load between these nodes"
                )
            }
    }

    private func name(of path: OverlayPath) -> String {
        let node = orders.value.assignment?.peers["\(path.node)"]?.name ?? "\(path.node)"
        return "the \(path.isEncrypted ? "encrypted" : "overlay") path to \(node)"
    }

    /// Runs until it is cancelled.
    package func run() async {
        var (watch, probes) = (PathWatch(), [PathProbe]())
        let period = PathWatch.roundMilliseconds
        for round in 0... {
            let end = ContinuousClock.now + .milliseconds(period)
            // Finding the paths takes longer than testing them, on a node with many backends.
            if round % 5 == 0 || !watch.broken.isEmpty {
                probes = plane.tables.probes(at: orders.value.assignment?.meshAddresses ?? [:])
            }
            let due = watch.next(of: probes)
            if !due.isEmpty {
                for (path, fault) in await plane.test(
                    due,
                    milliseconds: watch.milliseconds(for: due)
                ) {
                    watch.note(fault, on: path)
                }
                let suspects = watch.suspects(
                    among: due,
                    wasSlow: end - .now <= .milliseconds(period - Probe.repeatMilliseconds)
                )
                for (path, count) in suspects.isEmpty
                    ? [:] : await plane.count(PathWatch.pings, on: suspects)
                { watch.note(answered: count, on: path) }
            }
            lossy.withLock { $0 = watch.lossy }
            await publish(watch.broken)
            // The rate of probes is fixed.
            guard (try? await Task.sleep(until: end)) != nil else { return }
        }
    }

    private func publish(_ new: [OverlayPath: PathFault]) async {
        let old = known.withLock { known in
            defer { known = new }
            return known
        }
        if old.isEmpty, new.isEmpty { return }
        for (path, fault) in new where old[path] == nil {
            logger.warning("\(name(of: path)) is broken", metadata: ["why": "\(fault.rawValue)"])
        }
        for path in old.keys where new[path] == nil {
            logger.info("\(name(of: path)) is no longer avoided")
        }
        await plane.avoid(Set(new.keys))
    }
}
