import Gossip
import GossipNode
import Names

/// Counters of the gossip node at one moment.
struct GossipReading: Sendable {
    let counts: NodeCounts
    let counters: GossipCounters
}

/// Metric families of gossip; docs/reference/metrics.md lists them.
extension MetricsText {
    private typealias Counter = GossipCounters.Counter

    mutating func write(_ gossip: GossipReading) {
        writeMembers(gossip.counts)
        writeProbes(gossip.counts.membership)
        writeTraffic(gossip.counters)
        writeRefusals(gossip.counters, gossip.counts.membership)
        writeStreams(gossip.counters, gossip.counts)
    }

    private mutating func writeMembers(_ counts: NodeCounts) {
        writer.family(
            "waggle_gossip_members",
            .gauge,
            "Members of the gossip cluster, by state.",
            [
                ("alive", counts.alive), ("suspect", counts.suspected), ("dead", counts.dead),
                ("left", counts.left),
            ].map { Sample([("state", $0.0)], $0.1) }
        )
        for (name, value, help) in [
            ("waggle_gossip_drained", counts.degraded, "Degraded members."),
            ("waggle_gossip_queue", counts.queueDepth, "Queued broadcasts."),
            ("waggle_gossip_awareness", counts.awareness, "The node's own health; 0 is best."),
            ("waggle_gossip_isolated", counts.isIsolated ? 1 : 0, "1 while this node is isolated."),
        ] {
            writer.family(name, .gauge, help, [Sample([], value)])
        }
    }

    private mutating func writeProbes(_ counts: MembershipCounts) {
        family(
            "waggle_gossip_probes_total",
            "Probes of members, by result.",
            "answer",
            [
                ("direct", counts.probesDirect), ("indirect", counts.probesIndirect),
                ("stream", counts.probesOverStreams), ("none", counts.probesFailed),
            ]
        )
        family(
            "waggle_gossip_events_total",
            "Membership events.",
            "event",
            [
                ("suspected", counts.suspicions), ("died", counts.deaths),
                ("refuted", counts.refutations), ("drained", counts.degradations),
                ("conflict", counts.conflicts), ("stalled", counts.stalls),
                ("verdict_put_off", counts.verdictsPutOff),
                ("death_doubted", counts.deathsDoubted),
            ]
        )
        family(
            "waggle_gossip_rumours_total",
            "Broadcasts sent completely, and broadcasts dropped.",
            "event",
            [("told", counts.broadcastsSent), ("dropped", counts.broadcastsDropped)]
        )
        family(
            "waggle_gossip_exchanges_total",
            "Push/pull exchanges, by outcome.",
            "result",
            [
                ("merged", counts.pushPulls), ("failed", counts.pushPullsFailed),
                ("incompatible", counts.pushPullsIncompatible),
            ]
        )
    }

    private mutating func writeTraffic(_ counters: GossipCounters) {
        family(
            "waggle_gossip_datagrams_total",
            "Gossip datagrams.",
            "direction",
            [("in", counters[.datagramsIn]), ("out", counters[.datagramsOut])]
        )
        family(
            "waggle_gossip_octets_total",
            "Bytes of gossip datagrams and streams.",
            "way",
            [
                ("datagrams_in", counters[.datagramBytesIn]),
                ("datagrams_out", counters[.datagramBytesOut]),
                ("streams_in", counters[.streamBytesIn]),
                ("streams_out", counters[.streamBytesOut]),
            ]
        )
        family(
            "waggle_gossip_system_calls_total",
            "System calls of the gossip thread's main path.",
            "call",
            [
                ("epoll_wait", counters[.waits]), ("recvmmsg", counters[.receives]),
                ("sendmmsg", counters[.sends]),
            ]
        )
    }

    private mutating func writeRefusals(_ counters: GossipCounters, _ counts: MembershipCounts) {
        family(
            "waggle_gossip_refused_total",
            "Messages refused, by reason.",
            "reason",
            [
                ("too_long", counters[.refusedTooLong]), ("source", counters[.refusedSource]),
                ("label", counters[.refusedLabel]), ("seal", counters[.refusedEncryption]),
                ("checksum", counters[.refusedChecksum]),
                ("compression", counters[.refusedCompression]),
                ("message", counters[.refusedMessage]), ("truncated", counters[.truncatedParts]),
                ("word", UInt64(counts.refusedWords)),
                ("misdirected", UInt64(counts.misdirectedPings)),
                ("late_answer", UInt64(counts.lateAnswers)),
                ("relay", UInt64(counts.relaysRefused)),
                ("seed", UInt64(counts.seedsRefused)),
                ("unsent", counters[.datagramsUnsent]),
            ]
        )
    }

    private mutating func writeStreams(_ counters: GossipCounters, _ counts: NodeCounts) {
        family(
            "waggle_gossip_streams_total",
            "Gossip streams, by outcome.",
            "event",
            [
                ("accepted", counters[.streamsAccepted]), ("opened", counters[.streamsOpened]),
                ("refused", counters[.streamsRefused]), ("evicted", counters[.streamsEvicted]),
                ("timed_out", counters[.streamsTimedOut]), ("cut", counters[.streamsCut]),
                ("broken", counters[.streamsBroken]),
                ("unreachable", counters[.streamsUnreachable]),
                ("fault_label", counters[.streamFaultLabel]),
                ("fault_seal", counters[.streamFaultEncryption]),
                ("fault_plain", counters[.streamFaultPlain]),
                ("fault_message", counters[.streamFaultMessage]),
                ("fault_limit", counters[.streamFaultLimit]),
            ]
        )
        writer.family(
            "waggle_gossip_streams",
            .gauge,
            "Open gossip streams.",
            [Sample([], counts.streams)]
        )
    }

    /// Writes the families of the tables and of remote endpoints.
    mutating func writeTables(_ gossip: GossipReading, _ discovery: Discovery, remote: Int) {
        guard let tables = gossip.counts.tables else { return }
        let counts = tables.counts
        family(
            "waggle_tables_rumours_total",
            "Table broadcasts, by outcome.",
            "result",
            [
                ("applied", counts.applied), ("stale", counts.stale),
                ("unattached", counts.unattached), ("unreadable", counts.unreadable),
                ("hostile_time", counts.hostileTimes), ("bound", counts.refusedBound),
                ("entry", counts.refusedEntry), ("corrected", counts.corrected),
            ]
        )
        family(
            "waggle_tables_parked_total",
            "Entries received before their owner's attachment, by outcome.",
            "result",
            [
                ("parked", counts.parked), ("replayed", counts.parkedReplayed),
                ("dropped", counts.parkedDropped),
            ]
        )
        family(
            "waggle_tables_octets_total",
            "Bytes of entries sent, by transport.",
            "way",
            [
                ("eager", counts.immediateBytes), ("turn", counts.tickBytes),
                ("bulk", counts.bulkBytes), ("push", counts.pushedBytes),
            ]
        )
        family(
            "waggle_tables_dropped_total",
            "Immediate broadcasts skipped; periodic ones and push/pull replace them.",
            "reason",
            [("budget", counts.immediateDropped), ("queue", counts.queueDropped)]
        )
        family(
            "waggle_tables_events_total",
            "Bulk syncs and their results.",
            "event",
            [
                ("bulk_sync", counts.bulkSyncs), ("bulk_timeout", counts.bulkTimeouts),
                ("push", counts.pushes), ("digest", counts.digests), ("repair", counts.repairs),
                ("member_repair", counts.memberRepairs), ("reaped", counts.reaped),
                ("own_refused", counts.ownRefused), ("superseded", counts.superseded),
                ("restart", counts.restarts),
            ]
        )
        writeNetworks(tables)
        write(discovery, remote: remote)
    }

    private mutating func writeNetworks(_ tables: TableReport) {
        func samples(_ value: (TableReport.Network) -> Int) -> [Sample] {
            tables.networks.map { Sample([("network", "\($0.id)")], value($0)) }
        }
        for (name, help, value) in [
            (
                "waggle_tables_entries", "Entries of a network, including this node's.",
                \.liveEntries
            ),
            ("waggle_tables_participants", "Other nodes on a network.", \.participants.count),
            (
                "waggle_tables_synced", "1 once the network's entries are synchronised.",
                \.syncedNumber
            ),
        ] as [(String, String, KeyPath<TableReport.Network, Int>)] {
            writer.family(name, .gauge, help, samples { $0[keyPath: value] })
        }
        for (name, help, value) in [
            ("waggle_tables_queue", "Queued table broadcasts.", tables.queueDepth),
            ("waggle_tables_parked", "Entries whose owner is not known yet.", tables.parked),
        ] {
            writer.family(name, .gauge, help, [Sample([], value)])
        }
    }

    private mutating func write(_ discovery: Discovery, remote: Int) {
        let counts = discovery.counts
        family(
            "waggle_discovery_entries_total",
            "Changes of remote entries, and those without a valid name.",
            "result",
            [
                ("taken", counts.changes), ("invalid", counts.invalid),
                ("strange_network", counts.strange), ("bound", counts.refusedBound),
            ]
        )
        writer.family(
            "waggle_dns_record_drift_total",
            .counter,
            "Names and entries repaired by audits.",
            [Sample([], counts.drift)]
        )
        for (name, help, value) in [
            ("waggle_remote_endpoints", "Remote endpoints.", remote),
            (
                "waggle_drained_nodes",
                "Degraded nodes, whose endpoints answer only if no others are left.",
                discovery.degradedOwners.count
            ),
        ] {
            writer.family(name, .gauge, help, [Sample([], value)])
        }
    }

    private mutating func family(
        _ name: String,
        _ help: String,
        _ label: String,
        _ list: [(String, some BinaryInteger)]
    ) {
        writer.family(name, .counter, help, list.map { Sample([(label, $0.0)], $0.1) })
    }
}

extension TableReport.Network {
    fileprivate var syncedNumber: Int { isSynced ? 1 : 0 }
}
