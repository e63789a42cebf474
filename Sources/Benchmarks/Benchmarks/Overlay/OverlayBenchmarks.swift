import Base
import DataPlane
import Foundation
import Harness
import Overlay

/// The time until the kernel balances as services say, in namespaces made for this.
enum OverlayBenchmarks {
    private typealias Services = [IPv4Address: [IPv4Address]]

    static func main() async throws {
        guard geteuid() == 0 else {
            print("overlay: measured as root")
            return
        }
        print("services on a network, until the kernel has them")
        try await withNamespaces(11) { spaces in
            for count in [1, 10] { try await measure(spaces[0], Array(spaces[1...count])) }
        }
        print("connections to a service on a network")
        try await withNamespaces(6) { try await VirtualIPCost.measure($0) }
    }

    private static func withNamespaces(
        _ count: Int,
        _ body: ([Namespace]) async throws -> Void
    ) async throws {
        if count == 0 { return try await body([]) }
        try await withNamespace { first in
            try await withNamespaces(count - 1) { others in try await body([first] + others) }
        }
    }

    private static func measure(_ node: Namespace, _ boxes: [Namespace]) async throws {
        guard let id = OverlayID("net0"), let gateway = InterfaceIP("10.0.0.1/16") else { return }
        let network = OverlayNetwork(id: id, gateways: [gateway])
        let scope = OverlayID(node.name)
        let plane = DataPlane(DataPlaneSettings(nodeNamespace: node.path, scope: scope))
        let containers = boxes.enumerated().compactMap { number, box -> AttachedContainer? in
            let own = IPv4Address(10, 0, 0, UInt8(10 + number))
            guard let address = InterfaceIP(own, prefixBits: 16), let name = OverlayID(box.name),
                let path = NamespacePath(box.path)
            else { return nil }
            let leg = ContainerLeg(network: id, address: address)
            return AttachedContainer(id: name, namespace: path, legs: [leg])
        }
        var problems = await plane.replace(networks: [network], containers: containers)
        let suffix = boxes.count == 1 ? "1 container" : "\(boxes.count) containers, each"
        for (count, goal) in [(10, "<= 0.2"), (1_000, "<= 0.2")] {
            var services = services(count)
            var loads: [Duration] = []
            var changes: [Duration] = []
            for _ in 0..<5 {
                problems += await plane.setServices([id: [:]])
                loads.append(
                    try await time { problems += await plane.setServices([id: services]) }
                )
            }
            for round in 0..<200 {
                let all = backends(16)
                services[IPv4Address(10, 0, 64, 0)] = round % 2 == 0 ? Array(all.dropLast()) : all
                let named = [id: services]
                changes.append(try await time { await plane.steer { $0.services = named } })
            }
            let whole = "\(count) services x 16 backends, \(suffix)"
            report(whole, loads, boxes.count, goal: count == 1_000 ? "<= 50" : "")
            report("  a backend added or removed", changes, boxes.count, goal: goal)
        }
        problems += plane.allProblems
        try await plane.removeAll()
        if let problem = problems.first { throw problem }
    }

    private static func backends(_ count: UInt32) -> [IPv4Address] {
        (0..<count).map { IPv4Address(IPv4Address(10, 0, 1, 0).value + $0) }
    }

    private static func services(_ count: Int) -> Services {
        let first = IPv4Address(10, 0, 64, 0).value
        return Services(
            uniqueKeysWithValues: (0..<count).map {
                (IPv4Address(first + UInt32($0)), backends(16))
            }
        )
    }

    private static func time(_ body: () async throws -> Void) async throws -> Duration {
        let clock = ContinuousClock()
        let start = clock.now
        try await body()
        return clock.now - start
    }

    /// The median for each container.
    private static func report(_ name: String, _ times: [Duration], _ count: Int, goal: String) {
        let median = times.sorted()[times.count / 2] / count / .milliseconds(1)
        let value = String(format: "%8.3f ms", median)
        print("  \(name.padding(toLength: 60, withPad: " ", startingAt: 0))\(value)  \(goal)")
    }
}
