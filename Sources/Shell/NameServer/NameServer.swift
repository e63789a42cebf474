package import Base
package import LinuxSystem
package import Names
import Synchronization

/// The name server's threads; the daemon opens sandboxes and publishes views here.
///
/// Only one thread, the publisher, may call `open`, `close`, `publish`, `serve` and `stop`. Any thread may
/// read the counters.
package final class NameServer: Sendable {
    package struct Limits: Sendable {
        /// Worker threads; each has its own sockets for every sandbox.
        package let threads: Int
        /// Maximum concurrent queries to upstreams, over all workers.
        package let forwardLimit: Int
        /// Maximum cached upstream replies, over all workers.
        package let cacheEntries: Int
        /// Maximum seconds to cache replies of a resolver on this host.
        package let stubSeconds: UInt32
        /// Hash seed of the name tables.
        package let nameSeed: UInt64
        /// Highest descriptor number for a connection or a socket to an upstream; higher ones are
        /// reserved for other uses.
        package let clientDescriptorMax: Int32
        package let watch: WatchLimits

        package init(
            threads: Int,
            forwardLimit: Int,
            cacheEntries: Int,
            stubSeconds: UInt32 = 5,
            nameSeed: UInt64,
            clientDescriptorMax: Int32 = .max,
            watch: WatchLimits = WatchLimits()
        ) {
            precondition(threads > 0 && forwardLimit > 0, "limits are positive")
            self.threads = threads
            self.forwardLimit = forwardLimit
            self.cacheEntries = cacheEntries
            self.stubSeconds = stubSeconds
            self.nameSeed = nameSeed
            self.clientDescriptorMax = clientDescriptorMax
            self.watch = watch
        }
    }

    /// The address of a sandbox's resolver, as its clients see it.
    package struct Opened: Hashable, Sendable {
        package let endpoint: SocketEndpoint
        /// Whether port 53 is redirected to the real port of the sockets.
        package let isRedirected: Bool
        /// Whether the sockets were inherited from an earlier process.
        package let isAdopted: Bool
    }

    /// One in this many queries is counted by name; 0 for none.
    package let nameSample: Int
    /// Nil unless `log.queries` is set.
    package let queryLog: QueryReader?
    let inboxes: [WorkerInbox]
    private let board: SnapshotBoard
    /// Opens the sockets for upstreams that are asked from the sandboxes' namespaces.
    private let redirects = Redirects()
    private let opener: SocketOpener
    private let threads: [PinnedThread]
    private let nextToken = Atomic<UInt64>(1)
    /// Lets the publisher wait until all workers have completed a command.
    private let gate: Gate
    /// Counts of each slot before its current sandbox.
    private let earlierTallies = Mutex<[Int: SandboxTally]>([:])
    /// Nil while the zone has no sockets.
    private let zoneAddress = Mutex<SocketEndpoint?>(nil)

    /// Starts the worker threads and waits until they are ready.
    package init(limits: Limits) throws(SystemError) {
        let gate = try Gate()
        gate.lower(for: limits.threads)
        var inboxes: [WorkerInbox] = []
        for _ in 0..<limits.threads {
            inboxes.append(try WorkerInbox())
        }
        let board = SnapshotBoard(readerCount: limits.threads)
        let opener = try SocketOpener()
        var threads: [PinnedThread] = []
        for (index, inbox) in inboxes.enumerated() {
            let thread = try PinnedThread(name: "waggle-dns-\(index)") {
                do throws(SystemError) {
                    var worker = try Worker(
                        index: index,
                        inbox: inbox,
                        board: board,
                        opener: opener,
                        limits: limits
                    )
                    gate.raise()
                    worker.run()
                } catch {
                    inbox.report(error)
                    gate.raise()
                }
            }
            threads.append(thread)
        }
        gate.wait()
        if let failure = inboxes.compactMap({ $0.firstFailure }).first {
            for inbox in inboxes { inbox.post(.stop(keepsReading: false)) }
            for thread in threads { thread.join() }
            throw failure
        }
        nameSample = limits.watch.nameSample
        let sample = limits.watch.querySample
        queryLog =
            sample == 0 ? nil : QueryReader(inboxes) { QueryTap(sample: sample, isLog: true) }
        self.gate = gate
        self.inboxes = inboxes
        self.board = board
        self.opener = opener
        self.threads = threads
    }

    /// Sockets of each open sandbox: one for UDP and one for TCP per worker.
    package var socketsPerSandbox: Int { 2 * inboxes.count }

    /// One set of counters per worker.
    package var counters: [WorkerCounters] { inboxes.map { $0.counters } }

    /// The upstreams that may have forwarded questions back to this server in the last five minutes.
    package func loopingUpstreams(at now: Moment) -> [SocketEndpoint] {
        let all = inboxes.flatMap { $0.echoes.withLock { $0 } }
        return Set(all.filter { $0.value.advanced(milliseconds: 300_000) > now }.map(\.key))
            .sorted()
    }

    /// Requests the private statistics of all workers and waits for them.
    package func look() -> [WorkerStats] {
        gate.lower(for: inboxes.count)
        for inbox in inboxes { inbox.post(.look(done: gate)) }
        gate.wait()
        return inboxes.map { $0.lastStats }
    }

    /// The workers' cached replies to a query for these upstreams, without duplicates.
    package func cached(
        of name: DomainName,
        _ type: RecordType,
        from group: UpstreamGroup,
        slot: Int
    ) -> [CachedReply] {
        let question = CachedQuestion(name: name, type: type, group: group, slot: slot)
        gate.lower(for: inboxes.count)
        for inbox in inboxes { inbox.post(.find(question, done: gate)) }
        gate.wait()
        return inboxes.flatMap { $0.cached.withLock { $0 } }.reduce(into: []) { unique, reply in
            if !unique.contains(reply) { unique.append(reply) }
        }
    }

    /// Flushes the cached replies for a name and its subdomains, or for all names.
    ///
    /// Returns their number. Replies to queries in flight are not cached either.
    package func flush(_ name: DomainName? = nil) -> Int {
        let count = Tally()
        gate.lower(for: inboxes.count)
        for inbox in inboxes { inbox.post(.flush(name, count: count, done: gate)) }
        gate.wait()
        return count.value
    }

    /// Counts of the sandbox in a slot; nil for slots that are counted together.
    package func tally(slot: Int) -> SandboxTally? {
        if slot >= SandboxCounters.slotsMax { return nil }
        let earlier = earlierTallies.withLock { $0[slot] }
        return total(slot: slot).since(earlier ?? SandboxTally())
    }

    /// Counts of all sandboxes in slots that are counted together.
    package var otherTally: SandboxTally { total(slot: SandboxCounters.slotsMax) }

    private func total(slot: Int) -> SandboxTally {
        var total = SandboxTally()
        for counters in counters {
            for counter in SandboxCounters.Counter.allCases {
                total[counter] &+= counters.sandboxes[counter, slot]
            }
        }
        return total
    }

    /// Resets the counts of a slot for a new sandbox.
    private func beginTally(slot: Int) {
        if slot >= SandboxCounters.slotsMax { return }
        let total = total(slot: slot)
        earlierTallies.withLock { $0[slot] = total }
    }

    /// Opens a sandbox's sockets at `slot`.
    ///
    /// On failure no socket stays open. `inherited` are sockets of an earlier process, which are
    /// adopted if they match. `each` is called with the descriptor of each socket.
    package func open(
        _ place: Sandbox.Place,
        slot: Int,
        redirect: Bool,
        inherited: [InheritedSocket] = [],
        each: (_ socket: Int32) -> Void = { _ in }
    ) throws(SystemError) -> Opened {
        beginTally(slot: slot)
        var opening = SandboxSockets(slot: slot, threads: inboxes.count)
        var plain: SocketEndpoint?
        if case .address(let endpoint) = place { plain = endpoint }
        let adopted = opening.adopt(inherited, at: plain, redirect: redirect)
        let sockets: OpenedSockets
        if let adopted {
            sockets = adopted
        } else {
            opening.replace(inherited)
            sockets =
                if let plain { try opening.open(at: plain) } else {
                    try openInside(place, opening, redirect: redirect)
                }
        }
        if plain == nil, let first = sockets.sockets.first { opener.remember(first) }
        if sockets.isRedirected {
            // Without the permission for that, the rules still work.
            if let first = adopted?.sockets.first { try? redirects.adopt(first) }
            redirects.watch()
        }
        for (index, socket) in sockets.sockets.enumerated() {
            each(socket.descriptor.raw)
            let token = nextToken.add(1, ordering: .relaxed).newValue
            inboxes[index % inboxes.count].post(.add(socket, token: token))
        }
        return Opened(
            endpoint: sockets.endpoint,
            isRedirected: sockets.isRedirected,
            isAdopted: adopted != nil
        )
    }

    private func openInside(
        _ place: Sandbox.Place,
        _ opening: SandboxSockets,
        redirect: Bool
    ) throws(SystemError) -> OpenedSockets {
        try NetworkNamespace.inside(path: place.namespacePath) {
            [redirects] () throws(SystemError) in
            try opening.openResolver(redirect: redirect, redirects)
        }
    }

    /// Closes the sockets and connections of sandboxes and waits until that is done.
    package func close(slots: Set<Int>) {
        if slots.isEmpty { return }
        for slot in slots.sorted() { opener.forget(slot: slot) }
        redirects.forget(slots: slots)
        defer { for slot in slots.sorted() { beginTally(slot: slot) } }
        gate.lower(for: inboxes.count)
        for inbox in inboxes { inbox.post(.remove(slots: slots, done: gate)) }
        gate.wait()
    }

    /// Why a sandbox would get no redirect rules; for a scratch namespace that the calling thread is in.
    package static func tryRedirect() -> Complaint? {
        do { try Redirects().add(to: FilterTemplate.anyPort, slot: 0) } catch { return "\(error)" }
        return nil
    }

    /// Why the redirect rules of sandboxes cannot be restored, by slot.
    package var redirectFailures: [Int: String] { redirects.failures }

    /// Removes the redirect rules of a sandbox.
    package func removeRedirect(at place: Sandbox.Place) {
        // A deleted namespace has lost them already.
        try? NetworkNamespace.inside(path: place.namespacePath) { () throws(SystemError) in
            Redirects.removeRules()
        }
    }

    /// Lets queries wait in the sockets that are opened from now on, at most until then; nil ends that.
    package func hold(until: Moment?) { for inbox in inboxes { inbox.post(.hold(until: until)) } }

    /// Publishes new views and names; the index of a view is its slot.
    package func publish(_ views: [PublishedView?], _ tables: NameTables) {
        board.publish(Snapshot(views: views, tables: tables, zone: board.current?.zone))
    }

    /// Serves a zone at an address, in place of any earlier one; nil closes its sockets.
    ///
    /// `rateLimit`: whole UDP replies per second for a client network; 0 for any number.
    package func serve(
        _ zone: (names: AuthoritativeZone, address: SocketEndpoint)?,
        rateLimit: Int
    ) throws(SystemError) {
        if zoneAddress.withLock({ $0 != nil && $0 != zone?.address }) {
            close(slots: [Snapshot.zoneSlot])
            zoneAddress.withLock { $0 = nil }
        }
        let share = UInt32(clamping: (rateLimit + inboxes.count - 1) / inboxes.count)
        let view = zone.map {
            PublishedView(
                view: $0.names.view,
                slot: Snapshot.zoneSlot,
                ownTables: $0.names.tables,
                rateLimit: share
            )
        }
        if let tables = board.current?.tables ?? zone?.names.tables {
            board.publish(Snapshot(views: board.current?.views ?? [], tables: tables, zone: view))
        }
        guard let address = zone?.address, zoneAddress.withLock({ $0 == nil }) else { return }
        _ = try open(.address(address), slot: Snapshot.zoneSlot, redirect: false)
        zoneAddress.withLock { $0 = address }
    }

    /// Stops the workers and closes all sockets; clients that wait for an upstream get an answer
    /// first, after at most a quarter of a second.
    ///
    /// `keepsReading` is whether the workers accept further queries meanwhile; false if another
    /// process will read them from the sockets.
    package func stop(keepsReading: Bool = true) {
        for inbox in inboxes { inbox.post(.stop(keepsReading: keepsReading)) }
        for thread in threads { thread.join() }
        opener.stop()
        redirects.forget()
    }
}
