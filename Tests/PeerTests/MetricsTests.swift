import Base
import Foundation
import Harness
import LinuxSystem
import Testing

@Suite("Metrics", Requirement.tools(Tool.python), .timeLimit(.minutes(5)))
struct MetricsTests {
    /// One sample of a metrics page.
    struct Sample: Hashable {
        let name: String
        /// As written.
        let labels: [String: String]
        let value: Double
    }

    /// A page in Prometheus text format, parsed as strictly as promtool does.
    struct Page {
        private(set) var types: [String: String] = [:]
        private(set) var helps: Set<String> = []
        private(set) var samples: [Sample] = []
        /// Violations of the format.
        private(set) var faults: [String] = []

        init(_ lines: some Sequence<String>) {
            var family = ""
            var closed: Set<String> = []
            var series: Set<String> = []
            for line in lines {
                if line.hasPrefix("# HELP ") || line.hasPrefix("# TYPE ") {
                    let words = line.split(separator: " ", maxSplits: 3).map { String($0) }
                    guard words.count == 4 else {
                        faults.append(line)
                        continue
                    }
                    if words[1] == "HELP" {
                        if !helps.insert(words[2]).inserted { faults.append("HELP twice: \(line)") }
                        closed.insert(family)
                        family = words[2]
                        if closed.contains(family) { faults.append("in two pieces: \(line)") }
                    } else {
                        if words[2] != family { faults.append("TYPE without HELP: \(line)") }
                        if types.updateValue(words[3], forKey: words[2]) != nil {
                            faults.append("TYPE twice: \(line)")
                        }
                    }
                    continue
                }
                guard let sample = Self.sample(line) else {
                    faults.append("no sample: \(line)")
                    continue
                }
                let key = "\(sample.name) \(sample.labels.sorted { $0.key < $1.key })"
                if !series.insert(key).inserted { faults.append("twice: \(line)") }
                let ends = types[family] == "histogram" ? ["_bucket", "_sum", "_count"] : [""]
                if !ends.contains(where: { sample.name == family + $0 }) {
                    faults.append("outside its family: \(line)")
                }
                if types[family] == "counter", !family.hasSuffix("_total") {
                    faults.append("a counter ends in _total: \(family)")
                }
                samples.append(sample)
            }
        }

        private static func sample(_ line: String) -> Sample? {
            guard
                let match = line.wholeMatch(
                    of: /([a-z_][a-z0-9_]*)(\{.*\})? ([0-9.e+-]+)/
                ), let value = Double(match.3)
            else { return nil }
            var labels: [String: String] = [:]
            var rest = (match.2 ?? "{}").dropFirst().dropLast()
            while !rest.isEmpty {
                guard
                    let label = rest.prefixMatch(
                        of: /([a-z_][a-z0-9_]*)="((?:[^"\\\n]|\\["\\n])*)"(?:,|$)/
                    )
                else { return nil }
                if labels.updateValue(String(label.2), forKey: String(label.1)) != nil {
                    return nil
                }
                rest = rest[label.range.upperBound...]
            }
            return Sample(name: String(match.1), labels: labels, value: value)
        }

        func value(_ name: String, _ labels: [String: String] = [:]) -> Double? {
            samples.first { $0.name == name && $0.labels == labels }?.value
        }
    }

    @Test("the parser detects invalid pages")
    func planted() {
        let good = ["# HELP a_total x y", "# TYPE a_total counter", #"a_total{l="q\"\\\n"} 1"#]
        #expect(Page(good).faults.isEmpty)
        let sample = good[2]
        for bad in [
            good + [sample], ["# TYPE a_total counter", sample], good + ["b 1"],
            good.dropLast() + [#"a_total{l="""} 1"#], good.dropLast() + ["a_total one"],
            ["# HELP a x y", "# TYPE a counter", "a 1"], good + good,
        ] {
            #expect(!Page(bad).faults.isEmpty, "\(bad)")
        }
    }

    @Test("the page is valid, documented and has the right values")
    func page() async throws {
        try await withNode { upstream in
            try await upstream.require("sandbox add up --listen 127.0.0.1:0 --network corp")
            try await upstream.require("endpoint add --network corp --name www --ip 10.9.9.9")
            let server = try #require(try await upstream.places()["up"])
            let place = "127.0.0.1:\(try FreePort.next())"
            var start = Node.Start(environment: ["WAGGLE_METRICS_LISTEN": place])
            start.flags = ["--upstream", server]
            try await withNode(start) { node in
                try await node.require("sandbox add box --listen 127.0.0.1:0 --network mynet")
                try await node.require("endpoint add --network mynet --name web --ip 10.0.1.5")
                let client = try Client(try #require(try await node.places()["box"]))
                for _ in 0..<70 { #expect(try await client.resolves("web.mynet")) }
                for _ in 0..<3 { #expect(try await client.resolves("www.corp")) }
                #expect(try await client.ask("nope.corp")?.responseCode == 3)
                let page = try await Self.page(place)
                #expect(page.faults.isEmpty)
                Self.judge(page, server: server)
                Self.judgeDocumentation(page)
            }
        }
    }

    private static func judge(_ page: Page, server: String) {
        let box = ["sandbox": "box"]
        let upstream = ["upstream": server, "sandbox": ""]
        let rows: [(String, [String: String], Double)] = [
            ("waggle_dns_sandbox_queries_total", box, 74),
            ("waggle_dns_sandbox_local_answers_total", box, 70),
            ("waggle_dns_sandbox_cache_answers_total", box, 2),
            ("waggle_dns_sandbox_forwarded_total", box, 2),
            ("waggle_dns_sandbox_nxdomain_total", box, 1),
            ("waggle_dns_sandbox_servfail_total", box, 0),
            ("waggle_dns_cache_answers_total", ["kind": "fresh"], 2),
            ("waggle_dns_forward_replies_total", ["rcode": "NOERROR"], 3),
            ("waggle_dns_forward_replies_total", ["rcode": "NXDOMAIN"], 1),
            ("waggle_dns_cache_entries", [:], 2),
            ("waggle_dns_forward_in_flight", [:], 0),
            ("waggle_dns_upstream_up", upstream, 1),
            ("waggle_dns_upstream_asked_total", upstream, 2),
            ("waggle_dns_upstream_replies_total", upstream, 2),
            ("waggle_dns_upstream_failures_total", upstream, 0),
            ("waggle_dns_upstream_duration_seconds_count", [:], 2),
            ("waggle_dns_duration_seconds_count", ["source": "upstream"], 2),
            ("waggle_dns_query_log_total", ["event": "taken"], 0),
        ]
        for (name, labels, wanted) in rows {
            #expect(page.value(name, labels) == wanted, "\(name) \(labels)")
        }
        // One batch in 64 is timed, starting with the first; its size depends on timing.
        #expect(page.value("waggle_dns_duration_seconds_count", ["source": "here"]) ?? 0 >= 1)
        #expect(page.value("waggle_dns_upstream_round_trip_seconds", upstream) ?? 0 > 0)
        for source in ["here", "upstream"] {
            let buckets = page.samples.filter {
                $0.name == "waggle_dns_duration_seconds_bucket" && $0.labels["source"] == source
            }
            let values = buckets.map { $0.value }
            #expect(values == values.sorted() && buckets.last?.labels["le"] == "+Inf")
            let labels = ["source": source]
            #expect(values.last == page.value("waggle_dns_duration_seconds_count", labels))
        }
    }

    @Test("a manager's page has the families of its swarm, and they are documented")
    func manager() async throws {
        let place = "127.0.0.1:\(try FreePort.next())"
        let configuration = """
            {"engine": null,
             "cluster": {"init": true, "listen": "127.77.0.2:2377", "advertise": "127.77.0.2"}}
            """
        var start = Node.Start(configuration: configuration)
        start.environment["WAGGLE_METRICS_LISTEN"] = place
        try await withNode(start) { _ in
            let page = try await Self.page(place)
            #expect(page.faults.isEmpty)
            for name in ["leading", "has_leader", "managers", "managers_reachable"] {
                #expect(page.value("waggle_cluster_" + name, [:]) == 1, "\(name)")
            }
            let seconds = page.value("waggle_cluster_certificate_seconds", [:]) ?? 0
            #expect((80 * 86_400...90 * 86_400).contains(seconds))
            #expect(page.value("waggle_cluster_tasks", ["state": "running"]) == 0)
            let families = page.helps.filter { $0.hasPrefix("waggle_cluster_") }
            // This node has no engine, and no service.
            let absent = [
                "service_replicas_desired", "service_replicas_healthy", "service_failures_total",
                "job_last_success_timestamp_seconds",
                "engine_up", "node_can_run_tasks", "firewall_restorations_total",
                "overlay_broken_paths", "relay_flows", "relay_refused_total",
            ]
            let documented = Self.documented(inSwarm: true)
            #expect(documented.subtracting(absent.map { "waggle_\($0)" }) == families)
        }
    }

    /// Checks that the table in docs/reference/metrics.md and the page have the same families.
    private static func judgeDocumentation(_ page: Page) {
        #expect(documented(inSwarm: false) == page.helps)
        #expect(Set(page.types.keys) == page.helps)
    }

    /// The documented families of every node, or those that a swarm adds.
    private static func documented(inSwarm: Bool) -> Set<String> {
        let text = Folder.text(Repository.root.appending(path: "docs/reference/metrics.md").path)
        let section = text.components(separatedBy: "## In a swarm")[inSwarm ? 1 : 0]
        let named = section.split(separator: "\n")
            .filter { $0.hasPrefix("| `waggle_") }.flatMap { line in
                let cell = line.split(separator: "|")[0]
                return cell.split(separator: "`").map { String($0) }.filter {
                    $0.hasPrefix("waggle_")
                }
            }
        return Set(named)
    }

    private static func page(_ place: String) async throws -> Page {
        let words = [Tool.python, Repository.fixture("get.py"), place, "/metrics"]
        let outcome = try await run(words)
        #expect(outcome.lines.first == "200")
        return Page(outcome.lines.dropFirst())
    }
}
