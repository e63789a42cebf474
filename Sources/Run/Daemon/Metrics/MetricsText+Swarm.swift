import Raft
import RaftNode
import SwarmCore

/// Metric families of a node in a swarm.
extension MetricsText {
    mutating func write(_ swarm: SwarmReading) {
        writer.family(
            "waggle_cluster_certificate_seconds",
            .gauge,
            "Time until this node's certificate expires.",
            [Sample([], swarm.certificateSeconds)]
        )
        if let isUp = swarm.isEngineUp {
            writer.family(
                "waggle_engine_up",
                .gauge,
                "1 while the container engine answers.",
                [Sample([], isUp ? 1 : 0)]
            )
            writer.family(
                "waggle_node_can_run_tasks",
                .gauge,
                "1 while the container engine answers and containers can be connected.",
                [Sample([], swarm.canRunTasks ? 1 : 0)]
            )
            writer.family(
                "waggle_firewall_restorations_total",
                .counter,
                "Times that rules were restored after another program removed or changed them.",
                [Sample([], swarm.firewallRestorations)]
            )
            writer.family(
                "waggle_overlay_broken_paths",
                .gauge,
                "Paths to nodes with backends whose probes fail.",
                [Sample([], swarm.brokenPaths)]
            )
            writer.family(
                "waggle_relay_flows",
                .gauge,
                "TCP connections and UDP flows of IPv6 clients of published ports.",
                [Sample([], swarm.relay.open)]
            )
            writer.family(
                "waggle_relay_refused_total",
                .counter,
                "Connections and datagrams of IPv6 clients that were refused at the limit.",
                [Sample([], swarm.relay.refused)]
            )
        }
        if let manager = swarm.manager { write(manager) }
    }

    private mutating func write(_ manager: SwarmReading.Manager) {
        let gauges: [(String, String, Int)] = [
            ("waggle_cluster_leading", "1 while this manager leads.", manager.isLeading ? 1 : 0),
            (
                "waggle_cluster_has_leader", "1 while this manager knows a leader.",
                manager.status.leader == nil ? 0 : 1
            ),
            ("waggle_cluster_managers", "Managers of the swarm.", manager.count),
            (
                "waggle_cluster_managers_reachable", "Managers that this one reaches, with itself.",
                manager.reachable
            ),
        ]
        for (name, help, value) in gauges { writer.family(name, .gauge, help, [Sample([], value)]) }
        writer.family(
            "waggle_cluster_log_index",
            .gauge,
            "The last entry of the managers' log that this one has committed and applied.",
            [
                Sample([("entry", "committed")], manager.status.committed.raw),
                Sample([("entry", "applied")], manager.status.applied.raw),
            ]
        )
        writer.family(
            "waggle_cluster_log_syncs_total",
            .counter,
            "Waits for the disk of the managers' log.",
            [Sample([], manager.status.counts.syncs)]
        )
        writer.family(
            "waggle_cluster_log_sync_seconds_total",
            .counter,
            "Time of these waits.",
            [Sample([], seconds: Double(manager.status.counts.syncNanoseconds) / 1e9)]
        )
        writer.family(
            "waggle_cluster_tasks",
            .gauge,
            "Tasks by state; unknown for those that ran on a node that is down.",
            TaskState.observable.map { Sample([("state", $0.name)], manager.tasks[$0] ?? 0) }
                + [Sample([("state", "unknown")], manager.tasks[nil] ?? 0)]
        )
        writer.family(
            "waggle_cluster_free_addresses",
            .gauge,
            "Free IPv4 addresses by network.",
            manager.networks.map { Sample([("network", $0.name)], $0.free) }
        )
        writer.family(
            "waggle_cluster_volume_problems",
            .gauge,
            "Volumes that tasks run without, or wait for in vain, by service.",
            Dictionary(grouping: manager.volumeProblems, by: \.service).sorted { $0.key < $1.key }
                .map { Sample([("service", $0.key)], $0.value.count) }
        )
        writeHealth(manager)
        write(manager.services)
        write(manager.port)
    }

    private mutating func write(_ services: [ServiceFigures]) {
        func samples(_ value: (ServiceFigures) -> Int?) -> [Sample] {
            services.compactMap { service in
                value(service).map { Sample([("service", service.name)], $0) }
            }
        }
        writer.family(
            "waggle_service_replicas_desired",
            .gauge,
            "Replicas that a service should have running.",
            samples(\.replicas?.desired)
        )
        writer.family(
            "waggle_service_replicas_healthy",
            .gauge,
            "Replicas that run, and have passed their health check if they have one.",
            samples(\.replicas?.healthy)
        )
        writer.family(
            "waggle_service_failures_total",
            .counter,
            "Tasks of a service that have failed or were rejected.",
            samples { Int(clamping: $0.failures) }
        )
        writer.family(
            "waggle_job_last_success_timestamp_seconds",
            .gauge,
            "When a job's last successful run has ended; 0 if it has had none.",
            samples { $0.lastSuccess.map { Int($0.nanoseconds / 1_000_000_000) } }
        )
    }

    private mutating func writeHealth(_ manager: SwarmReading.Manager) {
        let nodes = manager.nodeProblems.sorted { $0.key < $1.key }
        writer.family(
            "waggle_cluster_node_problems",
            .gauge,
            "Problems that each node has listed.",
            nodes.compactMap { name, count in count.map { Sample([("node", name)], $0) } }
        )
        writer.family(
            "waggle_cluster_node_unknown",
            .gauge,
            "1 while a node's problems are unknown.",
            nodes.map { Sample([("node", $0.key)], $0.value == nil ? 1 : 0) }
        )
        writer.family(
            "waggle_cluster_service_problems",
            .gauge,
            "Problems of a service's nodes, ports, volumes and build.",
            manager.serviceProblems.sorted { $0.key < $1.key }.map {
                Sample([("service", $0.key)], $0.value)
            }
        )
        var samples: [Sample] = []
        var seen: Set<[String]> = []
        for shortfall in manager.shortfalls {
            guard let name = shortfall.service,
                seen.insert([name, shortfall.kind.rawValue]).inserted
            else { continue }
            samples.append(Sample([("service", name), ("cause", shortfall.kind.rawValue)], 1))
        }
        writer.family(
            "waggle_cluster_service_short",
            .gauge,
            "1 while a service has run short of its spec for a minute.",
            samples
        )
        writer.family(
            "waggle_cluster_nodes_down",
            .gauge,
            "Nodes that have been down for a minute, and are not drained.",
            [Sample([], manager.shortfalls.count { $0.service == nil })]
        )
    }
}
