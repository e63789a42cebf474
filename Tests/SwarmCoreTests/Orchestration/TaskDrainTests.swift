import SwarmCore
import Testing

@Suite("How long a replaced task serves")
struct TaskDrainTests {
    @Test(
        "it depends on the labels, on its mounts, and on another healthy task",
        arguments: [
            "": 0, "traefik.enable=true": 20_000, "Traefik.http.routers.a.rule=x": 20_000,
            "traefik.enable=false": 0,
            "traefik.enable=true traefik.swarm.lbswarm=true": 0,
            "traefik.enable=true waggle.drain=0s": 0,
            "traefik.enable=true writes": 0, "traefik.enable=true alone": 0,
            "waggle.drain=1m1.5s writes": 61_500,
        ] as [String: UInt64]
    )
    func time(words: String, milliseconds: UInt64) throws {
        var cluster = try LedCluster.withMarks()
        var mount = Mount()
        (mount.kind, mount.source, mount.target, mount.isReadOnly) = (
            .bind, "/a", "/a", !words.contains("writes")
        )
        let id = try cluster.makeService("web") { spec in
            (spec.mode, spec.update) = (
                .replicated(replicas: words.contains("alone") ? 1 : 2), UpdateConfig()
            )
            spec.update?.parallelism = 1
            spec.editContainer { ($0.image, $0.mounts) = ("app:stubborn-9", [mount]) }
            for pair in words.split(separator: " ").map({ $0.split(separator: "=") })
            where pair.count == 2 {
                spec.annotations.labels[String(pair[0])] = String(pair[1])
            }
        }
        try cluster.pass(seconds: 10)
        try cluster.update(id) { $0.task.forceUpdate += 1 }
        try cluster.pass(seconds: 4)
        #expect(
            cluster.state.tasks(of: id).count { $0.observed == .running && $0.desired == .shutdown }
                == 1
        )
        let drains = cluster.state.allNodes.flatMap {
            Assignment(of: $0.id, in: cluster.state).drains
        }
        #expect(drains.map(\.milliseconds) == (milliseconds == 0 ? [] : [milliseconds]))
    }

    @Test(
        "a wrong duration is not read",
        arguments: ["", "1m5", "s", "-1s", "1m-70s", "2h", "1e9s", "5 s", "1d"]
    )
    func wrong(text: String) { #expect(TaskDrain.milliseconds(in: text) == nil) }
}
