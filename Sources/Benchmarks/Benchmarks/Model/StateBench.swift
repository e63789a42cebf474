import Base
import Foundation
import Glibc
import SwarmCore

/// A cluster state built only by commands.
struct StateBench {
    private(set) var store = ClusterStore(.new)
    private(set) var time = Timestamp(nanoseconds: 1_700_000_000_000_000_000)
    private var index: UInt64 = 0
    private var generator = SeededGenerator(seed: 7)
    private(set) var nodes: [NodeID] = []
    private(set) var tasks: [TaskID] = []
    private(set) var service: ServiceID?
    private var network: NetworkID?

    init(nodes count: Int) {
        apply(.createCluster(NewCluster(id: id())))
        for _ in 0..<count {
            let node: NodeID = id()
            nodes.append(node)
            apply(.createNode(node, NodeSpec(), Certificate(), .worker))
        }
    }

    mutating func apply(_ command: Command) {
        guard let outcome = try? store.apply(command, at: nextStamp()) else {
            preconditionFailure("halted at \(command)")
        }
        if case .rejected(let rejection) = outcome {
            preconditionFailure("\(command): \(rejection.message)")
        }
    }

    private mutating func nextStamp() -> Stamp {
        index += 1
        time = Timestamp(nanoseconds: time.nanoseconds + 1_000)
        return Stamp(version: Version(index), time: time)
    }

    /// Applies the commands as one entry; all of them must succeed.
    mutating func apply(_ commands: [Command]) {
        let stamp = nextStamp()
        guard let outcomes = try? store.apply(commands, at: stamp) else {
            preconditionFailure("halted at one of \(commands.count)")
        }
        for (place, outcome) in outcomes.enumerated() {
            if case .rejected(let rejection) = outcome {
                preconditionFailure("\(commands[place]): \(rejection.message)")
            }
        }
    }

    /// Returns an id of 25 base-36 digits.
    mutating func id<Kind>() -> ObjectID<Kind> {
        let letters = Array("0123456789abcdefghijklmnopqrstuvwxyz".utf8)
        let bytes = (0..<25).map { _ in letters[Int(generator.next() % 36)] }
        guard let id = ObjectID<Kind>(bytes: bytes) else { preconditionFailure("no id") }
        return id
    }

    mutating func makeNetwork(block: String) {
        let id: NetworkID = id()
        network = id
        var spec = NetworkSpec(name: "net-\(index)")
        spec.ipam = IPAMOptions()
        spec.ipam?.configs = [IPAMConfig(subnet: block)]
        apply(.createNetwork(id, spec))
        for command in Allocator.proposals(for: store.state, at: time) { apply(command) }
    }

    mutating func makeService(replicas: UInt64) {
        let id: ServiceID = id()
        service = id
        var spec = ServiceSpec()
        spec.annotations = Annotations(name: "service-\(index)", labels: ["tier": "front"])
        var container = ContainerSpec()
        container.image = "registry.example/app:1"
        container.environment = ["A=1", "B=2"]
        spec.task.runtime = .container(container)
        spec.mode = .replicated(replicas: replicas)
        if let network {
            spec.task.networks = [NetworkAttachmentConfig(target: network.description)]
        }
        apply(.createService(id, spec))
        for command in Allocator.proposals(for: store.state, at: time) { apply(command) }
    }

    /// Returns a leader's proposals for a service that lacks that many tasks.
    mutating func newTasks(_ count: Int) -> [Command] {
        guard let service, let version = store.state.service(service)?.specVersion else {
            return []
        }
        return (1...count).map { slot in
            let id: TaskID = id()
            tasks.append(id)
            var task = NewTask(id: id, service: service, specVersion: version)
            task.slot = UInt64(slot)
            return .createTask(task)
        }
    }

    mutating func makeTasks(_ count: Int) {
        for command in newTasks(count) { apply(command) }
    }
}

/// The CPU time of this process in nanoseconds.
func processorTime() -> UInt64 {
    UInt64(clock()) * 1_000_000_000 / UInt64(CLOCKS_PER_SEC)
}

/// The resident memory of this process in bytes.
func memoryInUse() -> Int {
    let text = (try? String(contentsOfFile: "/proc/self/statm", encoding: .ascii)) ?? ""
    let pages = text.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0
    return pages * 4096
}

func milliseconds(_ nanoseconds: UInt64) -> String {
    String(nanoseconds / 1_000_000) + "." + String(nanoseconds / 100_000 % 10)
}

func report(
    _ what: String,
    _ value: some CustomStringConvertible,
    _ unit: String,
    goal: String = ""
) {
    print("  \(what): \(value) \(unit)" + (goal == "" ? "" : " (goal \(goal))"))
}
