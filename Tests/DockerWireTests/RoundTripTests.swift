import Base
import DockerWire
import JSONWire
import ModelSwarm
import Seeds
import SwarmCore
import Testing

@Suite("What inspect shows is accepted back")
struct RoundTripTests {
    /// Leaves out members at random, except those that a request needs.
    private func thinned(_ value: JSONValue, _ dice: inout SeededGenerator) -> JSONValue {
        guard let members = value.objectValue else { return value }
        let needed = ["Name", "Driver", "TaskTemplate", "ContainerSpec", "Image"]
        let kept = members.filter { needed.contains($0.key) || dice.below(4) > 0 }
        return .object(kept.map { JSONMember($0.key, thinned($0.value, &dice)) })
    }

    @Test(
        "a service that is updated with its spec keeps its tasks, and one created from it is equal"
    )
    func services() throws {
        var full = try Recordings.document("service-full")
        full["TaskTemplate"]?["Networks"] = [["Target": "shop", "Aliases": ["till"]]]
        full["EndpointSpec"]?["Ports"] = [
            ["TargetPort": 80, "PublishedPort": 8080], ["TargetPort": 53, "Protocol": "udp"],
            ["TargetPort": 81, "PublishMode": "host"],
        ]
        full["Labels"]?["waggle.volumes"] = "anywhere"
        let modes: [JSONValue] = [
            ["Replicated": ["Replicas": 1]], ["Global": [:]], ["ReplicatedJob": [:]],
            ["GlobalJob": [:]],
        ]
        for seed: UInt64 in Seeds.of(1...60, atLeast: 12) {
            var dice = SeededGenerator(seed: seed)
            var swarm = try testSwarm()
            var sent = thinned(full, &dice)
            let (path, isJob) = ("/v1.\(41 + dice.below(11))/services/", seed % 4 > 1)
            sent["Mode"] = modes[Int(seed % 4)]
            if isJob { (sent["UpdateConfig"], sent["RollbackConfig"]) = (nil, nil) }
            _ = try swarm.send("POST", "/networks/create", ["Name": "shop", "Driver": "overlay"])
            let created = try swarm.send("POST", path + "create", sent)
            try #require(created.status == 201, "\(created)")
            try swarm.run(seconds: 2)
            let tasks = swarm.state.allTasks.map(\.id)
            for defaults in [false, true] {
                let query = path + "full?insertDefaults=\(defaults)"
                let shown = try #require(try swarm.send("GET", query).json)
                let update = try swarm.send(
                    "POST",
                    path + "full/update?version=\(shown["Version"]?["Index"] ?? 0)",
                    shown["Spec"] ?? .null
                )
                #expect(update.status == 200, "seed \(seed): \(update)")
                try swarm.run(seconds: 2)
                // As in Docker, any update runs a job again.
                if !defaults, !isJob {
                    #expect(swarm.state.allTasks.map(\.id) == tasks, "seed \(seed)")
                }
                _ = try swarm.send("DELETE", path + "full")
                try swarm.run(seconds: 20)
                let again = try swarm.send("POST", path + "create", shown["Spec"] ?? .null)
                #expect(
                    try swarm.send("GET", query).json?["Spec"] == shown["Spec"],
                    "seed \(seed): \(again)"
                )
            }
        }
    }

    @Test("a network that is created from its description is equal")
    func networks() throws {
        let full: JSONValue = [
            "Name": "shop", "Driver": "overlay", "Attachable": true, "Internal": true,
            "Labels": ["a": "b"],
            "Options": ["encrypted": "", "com.docker.network.driver.mtu": "1400"],
            "IPAM": [
                "Config": [
                    ["Subnet": "10.9.0.0/24", "Gateway": "10.9.0.9", "IPRange": "10.9.0.128/25"],
                    ["Subnet": "10.8.0.0/24"],
                ]
            ],
        ]
        for seed: UInt64 in Seeds.of(1...40, atLeast: 12) {
            var dice = SeededGenerator(seed: seed)
            var swarm = try testSwarm()
            var (body, shown) = (thinned(full, &dice), [JSONValue]())
            for _ in 0..<2 {
                let created = try swarm.send("POST", "/networks/create", body)
                try #require(created.status == 201, "seed \(seed): \(created)")
                try swarm.run(seconds: 1)
                body = try #require(try swarm.send("GET", "/networks/shop").json)
                // The swarm chooses these numbers, as it does the id.
                var same = body
                same["Options"]?["com.docker.network.driver.overlay.vxlanid_list"] = nil
                shown.append(
                    .object(
                        (same.objectValue ?? []).filter { !["Id", "Created"].contains($0.key) }
                    )
                )
                _ = try swarm.send("DELETE", "/networks/shop")
            }
            #expect(shown[0] == shown[1], "seed \(seed)")
        }
    }
}
