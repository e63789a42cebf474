import Base
import GossipNode
import HTTPAPI
import NameServer
import Names

/// The text of `/metrics`; docs/reference/metrics.md lists the families.
struct MetricsText {
    private typealias Counter = WorkerCounters.Counter
    typealias Sample = MetricsWriter.Sample

    private let workers: [WorkerCounters]
    var writer = MetricsWriter()

    static func text(
        _ state: borrowing ControlState,
        _ gossip: GossipReading?,
        _ swarm: SwarmReading?,
        problems: Int
    ) -> String {
        var text = MetricsText(workers: state.server.counters)
        let workerTotals = WorkerTotals(state.server.look())
        text.writeQuestions()
        text.writeForwarding(workerTotals)
        text.writeUpstreams(workerTotals)
        text.writeSandboxes(Reports.tallies(state))
        text.writeDurations()
        text.writeWork()
        text.writeChecks(state.upkeep.checks.ids.compactMap { state.registry.endpoints[$0] })
        if let gossip {
            text.write(gossip)
            text.writeTables(
                gossip,
                state.registry.discovery,
                remote: state.registry.endpoints.remoteCount
            )
        }
        if let swarm { text.write(swarm) }
        text.writeStatus(Reports.status(state), problems: problems)
        return text.writer.text
    }

    private init(workers: [WorkerCounters]) {
        self.workers = workers
    }

    private func sum(_ counter: Counter) -> UInt64 {
        workers.reduce(0) { $0 &+ $1[counter] }
    }

    /// Writes a family of counters that differ in one label.
    private mutating func counters(
        _ name: String,
        _ help: String,
        _ label: String,
        _ list: [(value: String, counter: Counter)]
    ) {
        writer.family(
            name,
            .counter,
            help,
            list.map { Sample([(label, $0.value)], sum($0.counter)) }
        )
    }

    private mutating func counter(_ name: String, _ help: String, _ counter: Counter) {
        writer.family(name, .counter, help, [Sample([], sum(counter))])
    }

    private mutating func writeChecks(_ endpoints: [Endpoint]) {
        let samples = endpoints.compactMap { endpoint in
            let labels = [
                ("network", "\(endpoint.network)"), ("name", "\(endpoint.name)"),
                ("id", endpoint.id),
            ]
            return endpoint.health.map { Sample(labels, $0.isFailing ? 1 : 0) }
        }
        writer.family(
            "waggle_endpoint_failing",
            .gauge,
            "Whether an endpoint of this node fails its check.",
            samples
        )
    }

    // MARK: Questions and replies

    private mutating func writeQuestions() {
        counters(
            "waggle_dns_queries_total",
            "DNS queries received.",
            "transport",
            [("udp", .datagramQueries), ("tcp", .streamQueries)]
        )
        counters(
            "waggle_dns_replies_total",
            "Replies to local queries, by response code, without forwarded replies.",
            "rcode",
            [
                ("NOERROR", .noError), ("FORMERR", .formErr), ("SERVFAIL", .servFail),
                ("NXDOMAIN", .nxDomain), ("NOTIMP", .notImp), ("REFUSED", .refused),
                ("NOTAUTH", .notAuth), ("BADVERS", .badVers),
            ]
        )
        counters(
            "waggle_dns_dropped_total",
            "Messages dropped without a reply.",
            "reason",
            [
                ("short", .droppedShort), ("response", .droppedResponse),
                ("too_long", .droppedTooLong), ("source", .droppedSource),
                ("no_view", .droppedNoView), ("unsent", .repliesUnsent),
            ]
        )
        counters(
            "waggle_dns_faults_total",
            "Malformed messages.",
            "reason",
            [
                ("opcode", .faultOpcode), ("question_count", .faultQuestionCount),
                ("question", .faultQuestion), ("section_counts", .faultSectionCounts),
                ("records", .faultRecords), ("edns", .faultEDNS), ("trailing", .faultTrailing),
                ("version", .faultVersion), ("signed", .faultSigned),
            ]
        )
        counters(
            "waggle_dns_streams_total",
            "TCP connections, by outcome.",
            "event",
            [
                ("accepted", .streamsAccepted), ("refused", .streamsRefused),
                ("evicted", .streamsEvicted), ("timed_out", .streamsTimedOut),
                ("fault", .streamFaults),
            ]
        )
        counter("waggle_dns_local_answers_total", "Answers from local names.", .localAnswers)
        counter("waggle_dns_truncated_total", "Replies cut at the client's limit.", .truncated)
    }

    // MARK: Forwarding

    private mutating func writeForwarding(_ workerTotals: WorkerTotals) {
        counters(
            "waggle_dns_forward_total",
            "Forwarded queries, by outcome.",
            "event",
            [
                ("asked", .forwarded), ("answered", .forwardAnswers),
                ("failed", .forwardFailures), ("limited", .forwardLimited),
                ("looped", .forwardLoops), ("mismatch", .upstreamMismatch),
                ("malformed", .upstreamMalformed), ("unreachable", .upstreamUnreachable),
            ]
        )
        counters(
            "waggle_dns_forward_replies_total",
            "Upstream replies sent to clients, fresh or cached.",
            "rcode",
            [
                ("NOERROR", .givenNoError), ("NXDOMAIN", .givenNXDomain),
                ("SERVFAIL", .givenServFail), ("other", .givenOther),
            ]
        )
        writer.family(
            "waggle_dns_forward_in_flight",
            .gauge,
            "Queries waiting for an upstream.",
            [Sample([], workerTotals.exchangeCount)]
        )
        counters(
            "waggle_dns_cache_answers_total",
            "Answers from the cache.",
            "kind",
            [("fresh", .cacheHits), ("stale", .cacheStale), ("failure", .cacheFailures)]
        )
        counter(
            "waggle_dns_cache_refreshes_total",
            "Cached replies prefetched before they expired.",
            .cacheRefreshes
        )
        writer.family(
            "waggle_dns_cache_evictions_total",
            .counter,
            "Cached replies evicted before they expired.",
            [Sample([], workerTotals.cacheEvictions)]
        )
        for (name, value, help) in [
            ("waggle_dns_cache_entries", workerTotals.cacheCount, "Replies in the cache."),
            (
                "waggle_dns_cache_octets", workerTotals.cacheBytes,
                "Size of the cached replies in bytes."
            ),
        ] {
            writer.family(name, .gauge, help, [Sample([], value)])
        }
    }

    private mutating func writeUpstreams(_ workerTotals: WorkerTotals) {
        counters(
            "waggle_dns_upstream_messages_total",
            "Queries sent to upstreams.",
            "transport",
            [("udp", .upstreamDatagrams), ("tcp", .upstreamStreams)]
        )
        func samples(_ value: (WorkerTotals.UpstreamTotal) -> UInt64) -> [Sample] {
            workerTotals.upstreams.map { Sample(Self.labels($0.upstream), value($0)) }
        }
        writer.family(
            "waggle_dns_upstream_up",
            .gauge,
            "1 for a healthy upstream, 0 for one that is asked last.",
            samples { $0.isDown ? 0 : 1 }
        )
        writer.family(
            "waggle_dns_upstream_asked_total",
            .counter,
            "Attempts to query an upstream.",
            samples { $0.asked }
        )
        writer.family(
            "waggle_dns_upstream_replies_total",
            .counter,
            "Upstream replies that answered a query.",
            samples { $0.replies }
        )
        writer.family(
            "waggle_dns_upstream_failures_total",
            .counter,
            "Attempts that ended in a timeout, an error or an unusable reply.",
            samples { $0.failures }
        )
        writer.family(
            "waggle_dns_upstream_round_trip_seconds",
            .gauge,
            "Smoothed round-trip time to an upstream; 0 before its first reply.",
            workerTotals.upstreams.map {
                Sample(
                    Self.labels($0.upstream),
                    seconds: Double($0.roundTripMicroseconds) / 1e6
                )
            }
        )
    }

    private static func labels(_ upstream: Upstream) -> [(name: String, value: String)] {
        let address = upstream.address.text(scope: upstream.scope, omitting: nil)
        return [("upstream", address), ("sandbox", upstream.source.sandbox ?? "")]
    }

    // MARK: Sandboxes

    private mutating func writeSandboxes(_ tallies: [(name: String?, tally: SandboxTally)]) {
        let families: [(String, String, SandboxCounters.Counter)] = [
            ("queries", "Queries received from a sandbox.", .questions),
            ("local_answers", "Answers to a sandbox from local names.", .local),
            ("cache_answers", "Answers to a sandbox from the cache.", .cached),
            ("forwarded", "Queries of a sandbox that were forwarded.", .forwarded),
            ("nxdomain", "NXDOMAIN replies to a sandbox.", .nxDomain),
            ("servfail", "SERVFAIL replies to a sandbox.", .servFail),
            ("refused", "REFUSED replies to a sandbox.", .refused),
        ]
        for (name, help, counter) in families {
            writer.family(
                "waggle_dns_sandbox_\(name)_total",
                .counter,
                help,
                // Sandboxes that are counted together have an empty name, which no sandbox can
                // have.
                tallies.map { Sample([("sandbox", $0.name ?? "")], $0.tally[counter]) }
            )
        }
    }

    // MARK: Time and work

    private mutating func writeDurations() {
        var answering = DurationHistogram.Reading()
        var forwarding = DurationHistogram.Reading()
        var roundTrips = DurationHistogram.Reading()
        for worker in workers {
            answering.add(worker.answering)
            forwarding.add(worker.forwarding)
            roundTrips.add(worker.roundTrips)
        }
        writer.histogram(
            "waggle_dns_duration_seconds",
            "From a query to its reply: answered locally (one batch in 64), or by an upstream (each).",
            [([("source", "here")], answering), ([("source", "upstream")], forwarding)]
        )
        writer.histogram(
            "waggle_dns_upstream_duration_seconds",
            "From an attempt at an upstream to its reply.",
            [([], roundTrips)]
        )
    }

    private mutating func writeWork() {
        counters(
            "waggle_dns_query_log_total",
            "Queries sampled for the query log.",
            "event",
            [("taken", .queriesLogged), ("dropped", .queryLogDropped)]
        )
        counters(
            "waggle_dns_system_calls_total",
            "System calls of the workers' main path; queries divided by receives is the batch size.",
            "call",
            [("epoll_wait", .waits), ("recvmmsg", .receives), ("sendmmsg", .sends)]
        )
    }

    private mutating func writeStatus(_ status: StatusReport, problems: Int) {
        for (name, value, help) in [
            ("waggle_sandboxes", status.sandboxCount, "Sandboxes."),
            ("waggle_endpoints", status.endpointCount, "Endpoints."),
            ("waggle_networks", status.networkCount, "Networks this node is attached to."),
            ("waggle_names", status.nameCount, "Local names."),
            ("waggle_problems", problems, "Current problems."),
            ("waggle_uptime_seconds", status.uptimeSeconds, "Seconds since the daemon started."),
        ] {
            writer.family(name, .gauge, help, [Sample([], value)])
        }
    }
}
