import Base
import JSONWire
import SwarmCore

/// Health checks, which decide more in a swarm than in Compose.
extension ServiceMapping {
    /// A swarm ends a task that is unhealthy after its start period, and Compose lets it go on.
    private static let startSecondsMin = 600

    func mapHealthCheck() {
        let own = keys.object("healthcheck")
        var check = own.copy(
            "test",
            "interval",
            "timeout",
            "retries",
            "start_period",
            "start_interval"
        )
        let inherited = image?["Config"]?["Healthcheck"]
        func seconds(_ key: String, _ field: String) -> Int? {
            check[key]?.stringValue.flatMap { Duration(go: $0) }.map { Int($0.components.seconds) }
                ?? inherited?[field]?.intValue.map { $0 / 1_000_000_000 }
        }
        let period = seconds("start_period", "StartPeriod") ?? 0
        let retries = (check["retries"] ?? inherited?["Retries"])?.intValue ?? 3
        summary.checkSeconds =
            period + min(max(retries, 0), 10_000)
            * min(seconds("interval", "Interval") ?? 30, 86_400)
        // A prune may have removed the image that has the check.
        let known =
            image == .none && check["test"] == .none ? old?.label(ServiceLabel.projectCheck) : nil
        set(label: ServiceLabel.projectCheck, to: known ?? "\(summary.checkSeconds)")
        check["start_period"] = .string("\(max(period, Self.startSecondsMin))s")
        let isDisabled = own["disable"].isSet || check["test"].texts.first == "NONE"
        let test =
            (check["test"] ?? inherited?["Test"]).texts.first ?? (image == .none ? nil : "NONE")
        summary.hasHealthCheck = isDisabled ? false : test.map { $0 != "NONE" }
        json["healthcheck"] = isDisabled ? ["disable": true] : check
        if networkMode == "" { mapOwnName(in: isDisabled ? [] : check["test"].texts) }
    }

    /// Lets a task reach itself by its service's name, whose virtual IP leads only to healthy tasks.
    ///
    /// As its hostname, that name is also one that a server can listen on.
    private func mapOwnName(in test: [String]) {
        let words = Self.words(in: test.dropFirst())
        // The first word is a program, and these options name a user or a database.
        let called = zip(words, words.dropFirst()).filter {
            !["-U", "-u", "-d", "--username", "--dbname"].contains($0.0)
        }.map(\.1).filter(ownNames.contains)
        if json["hostname"] == .none, replicas <= 1, deploy.json["mode"] != "global" {
            let texts =
                json["command"].texts + json["environment"].members.compactMap(\.value.stringValue)
            json["hostname"] = .string(
                called.first ?? Self.words(in: texts).first(where: ownNames.contains) ?? name
            )
        }
        for other in called where other != json["hostname"].text {
            json.add(.string("\(other):127.0.0.1"), to: ["extra_hosts"])
            keys.tell(
                .note,
                "healthcheck",
                "it calls \(other), so that name is 127.0.0.1 in the service's own tasks"
            )
        }
    }

    private static func words(in texts: some Sequence<String>) -> [String] {
        texts.flatMap { $0.split { !$0.isInName && $0 != "." } }.map { String($0) }
    }
}
