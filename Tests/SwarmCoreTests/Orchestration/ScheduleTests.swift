import Foundation
import SwarmCore
import Testing

@Suite("Scheduled jobs and the order of starts")
struct ScheduleTests {
    private static let berlin = "CET-1CEST,M3.5.0,M10.5.0/3"

    /// The next starts in UTC, each as `MM-DDTHH:MM`.
    private func starts(
        _ line: String,
        after text: String,
        zone: String,
        count: Int
    ) throws -> String {
        let (schedule, rule) = (try Schedule(line), try #require(TimeZoneRule(zone)))
        var time = Timestamp.zero.advanced(
            by: Int64(try Date(text + ":00Z", strategy: .iso8601).timeIntervalSince1970)
        )
        return try (0..<count).map { _ in
            time = try #require(schedule.next(after: time, in: rule))
            let date = Date(timeIntervalSince1970: Double(time.nanoseconds / 1_000_000_000))
            return String(date.formatted(.iso8601).dropFirst(5).prefix(11))
        }.joined(separator: " ")
    }

    @Test(
        "a zone's changes count that its rule does not have",
        .enabled(
            if: FileManager.default.fileExists(atPath: "/usr/share/zoneinfo/Africa/Casablanca")
        )
    )
    func changes() throws {
        func zone(_ name: String) throws -> TimeZoneRule {
            let file = [UInt8](try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/\(name)")))
            let last = String(decoding: file.split(separator: 0x0a).last ?? [], as: UTF8.self)
            var rule = try #require(TimeZoneRule(last))
            for count in stride(from: 0, to: file.count, by: 97) {
                _ = ZoneChanges(file: Array(file[..<count]), beside: rule)
            }
            rule.exceptions = ZoneChanges("\(ZoneChanges(file: file, beside: rule))")
            return rule
        }
        #expect("\(try zone("Europe/Berlin").exceptions)" == "")
        // In 2026, Morocco is at UTC from February 15 to March 22, and an hour ahead before and after.
        for (day, hour) in [("02-01", 11), ("03-01", 12), ("04-01", 11)] {
            let start = Int64(
                try Date("2026-\(day)T00:00:00Z", strategy: .iso8601).timeIntervalSince1970
            )
            let next = try Schedule("0 12 * * *").next(
                after: .zero.advanced(by: start),
                in: zone("Africa/Casablanca")
            )
            #expect(next == .zero.advanced(by: start + Int64(hour) * 3_600))
        }
    }

    @Test(
        "the next starts are those of cron, also when summer time begins and ends",
        arguments: [
            ("@daily", "2027-12-30T12:00", "UTC0", "12-31T00:00 01-01T00:00"),
            ("*/20 9-10 * * mon-fri", "2027-01-01T10:30", "UTC0", "01-01T10:40 01-04T09:00"),
            ("0 0 29 feb *", "2027-01-01T00:00", "UTC0", "02-29T00:00"),
            ("0 0 13 * 7", "2027-01-09T00:00", "UTC0", "01-10T00:00 01-13T00:00 01-17T00:00"),
            ("30 2 * * *", "2027-03-27T00:00", berlin, "03-27T01:30 03-28T01:30 03-29T00:30"),
            ("30 2 * * *", "2027-10-30T00:00", berlin, "10-30T00:30 10-31T00:30 11-01T01:30"),
            ("30 * * * *", "2027-10-31T00:00", berlin, "10-31T00:30 10-31T01:30 10-31T02:30"),
            (
                "0 12 * * *", "2027-04-03T00:00", "AEST-10AEDT,M10.1.0,M4.1.0/3",
                "04-03T01:00 04-04T02:00"
            ),
            ("0 0 * * *", "2027-01-01T00:00", "<+0545>-5:45", "01-01T18:15"),
        ]
    )
    func next(line: String, after: String, zone: String, wanted: String) throws {
        #expect(
            try starts(line, after: after, zone: zone, count: wanted.split(separator: " ").count)
                == wanted
        )
    }

    @Test(
        "mistakes are refused",
        arguments: [
            "", "* * * *", "60 * * * *", "*/0 * * * *", "5-1 * * * *", "0 0 30 2 *", "1,,2 * * * *",
            "@reboot",
        ]
    )
    func mistakes(line: String) { #expect(throws: Schedule.Mistake.self) { try Schedule(line) } }

    /// The starts of a job's runs in seconds after its deployment, by its tasks.
    private func runs(
        of job: ServiceID,
        in cluster: inout LedCluster,
        seconds: Int
    ) throws -> [Int64] {
        var starts: [TaskID: Int64] = [:]
        try cluster.run(for: .seconds(seconds), step: .seconds(1)) { state in
            for task in state.tasks(of: job) {
                starts[task.id] = task.meta.createdAt.nanoseconds / 1_000_000_000
            }
        }
        return starts.values.sorted()
    }

    private func job(
        _ image: String,
        _ mode: ServiceSpec.Mode,
        in cluster: inout LedCluster
    ) throws -> ServiceID {
        try cluster.makeService("job") {
            ($0.mode, $0.task.runtime) = (mode, .container(image: image))
            $0.annotations.labels[ServiceLabel.schedule] = "* * * * *"
        }
    }

    @Test(
        "each run starts once, whoever leads, and is skipped while the last one runs",
        arguments: [(3, 60), (70, 120)],
        [false, true]
    )
    func once(times: (run: Int, gap: Int64), isForgetful: Bool) throws {
        for mode in [ServiceSpec.Mode.replicatedJob(concurrentMax: 1, completions: 1), .globalJob] {
            var cluster = try LedCluster(nodes: ["a"])
            cluster.isForgetful = isForgetful
            let job = try job("app:exit-\(times.run)", mode, in: &cluster)
            let starts = try runs(of: job, in: &cluster, seconds: 480)
            #expect(
                starts.count == 480 / times.gap && starts.allSatisfy { $0 % 60 <= 1 },
                "\(starts)"
            )
            #expect(
                zip(starts, starts.dropFirst()).allSatisfy { $1 - $0 == times.gap },
                "\(starts)"
            )
        }
    }

    @Test("one missed run is made up after an outage")
    func outage() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let job = try job(
            "app:exit-1",
            .replicatedJob(concurrentMax: 1, completions: 1),
            in: &cluster
        )
        cluster.changeLeader(always: true, ahead: 3_600)
        try cluster.settle()
        #expect(cluster.state.tasks(of: job).count == 1)
        #expect(try runs(of: job, in: &cluster, seconds: 60).count == 2)
    }

    @Test(
        "first tasks and updates wait for other services, and replacements do not",
        arguments: [false, true]
    )
    func order(isForgetful: Bool) throws {
        var cluster = try LedCluster(nodes: ["a"])
        cluster.isForgetful = isForgetful
        let web = try cluster.makeService("web") {
            $0.annotations.labels[ServiceLabel.after] = "db"
            ($0.mode, $0.task.runtime) = (
                .replicated(replicas: 1), .container(image: "app:crash-30")
            )
        }
        func running(_ cluster: borrowing LedCluster) -> [SwarmTask] {
            cluster.state.tasks(of: web).filter { $0.observed == .running }
        }
        try cluster.run(for: .seconds(10))
        #expect(cluster.state.tasks(of: web).map(\.problem) == ["waiting for db to be created"])
        let db = try cluster.makeService("db")
        try cluster.run(for: .seconds(5))
        let first = try #require(running(cluster).first)
        try cluster.update(db) { $0.mode = .replicated(replicas: 0) }
        try cluster.run(for: .seconds(35))
        let second = try #require(running(cluster).first)
        #expect(second.id != first.id)
        try cluster.update(web) { $0.task.runtime = .container(image: "app:2") }
        try cluster.run(for: .seconds(10))
        #expect(
            running(cluster).map(\.id) == [second.id] && cluster.state.tasks(of: web).count == 2
        )
        try cluster.update(db) { $0.mode = .replicated(replicas: 1) }
        try cluster.run(for: .seconds(5))
        #expect(running(cluster).map(\.template.value.spec.container?.image) == ["app:2"])
    }
}
