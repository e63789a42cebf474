import Base
import FoundationEssentials
import Node
import Raft
import SwarmCore

/// One JSON message of a node, which is read as each answer that a manager computes with, and used.
func fuzzCall(_ input: [UInt8]) {
    let data = Data(input)
    func read<Message: Decodable>(_ use: (Message) -> Void) {
        if let message = try? JSONDecoder().decode(Message.self, from: data) { use(message) }
    }
    read(diagnose)
    read(survey)
    read(move)
    read(deliver)
}

private let nodes = ["a", "b"].compactMap { NodeID($0) }

/// Two nodes, and a task on the first that has a volume and a local build.
private let swarm: ClusterState = {
    var (store, ids) = (
        ClusterStore(ClusterState(applied: .zero, rules: .newest)), IDGenerator(seed: 1)
    )
    var (description, status, spec, container, mount) = (
        NodeDescription(), SwarmCore.Node.Status(), ServiceSpec(), ContainerSpec(), Mount()
    )
    (description.engine, status.state) = (.init(), .ready)
    description.level = .current
    description.architectures = ["", "amd64"]
    (mount.kind, mount.source, mount.target) = (.volume, "data", "/data")
    (container.image, container.mounts, container.build) = (
        "app", [mount], ImageBuild("sha256:\(String(repeating: "1", count: 64)) amd64 0")
    )
    (spec.annotations.name, spec.mode, spec.task.runtime) = (
        "db", .replicated(replicas: 1), .container(container)
    )
    var task = NewTask(id: ids.next(), service: ids.next(), specVersion: Version(1))
    task.slot = 1
    let joins = nodes.flatMap {
        [
            Command.createNode($0, NodeSpec(), Certificate(), .worker),
            .describeNode($0, description), .setNodeStatus($0, status),
        ]
    }
    _ = try? store.apply(
        joins + [
            .createService(task.service, spec), .createTask(task), .assign(task.id, nodes[0], []),
        ],
        at: Stamp(version: Version(1), time: .zero)
    )
    return store.state
}()

private func diagnose(_ examination: Examination) {
    let examined = (0..<3).map { place in
        var node = ExaminedNode(
            id: nodes[place % 2],
            name: "n\(place)",
            address: "192.0.2.\(place)"
        )
        node.examination = place < 2 ? examination : nil
        node.confirm(by: node)
        return node
    }
    let diagnosis = Diagnosis(examined, own: 0, vxlanPort: 4789, hasPlainNetwork: true)
    invariant(
        diagnosis.findings.allSatisfy { $0.node.hasPrefix("n") },
        "only the swarm's nodes have faults"
    )
}

private func survey(_ volumes: [VolumeSighting]) {
    var surveyor = VolumeSurveyor()
    surveyor.handle(.state(swarm), at: .zero)
    surveyor.handle(.answered(nodes[1], volumes), at: .zero)
    while let output = surveyor.next() {
        guard case .propose(let change) = output, let state = try? swarm.trying(change) else {
            continue
        }
        invariant(
            state.volumes.allUses == swarm.volumes.allUses,
            "no node takes another one's task"
        )
        invariant(state.volumes.allRecords.count <= 2, "only the volumes of specs are recorded")
        _ = try? state.trying(
            VolumeChange(.choose, ServiceSlot(service: "db", slot: 1), node: nodes[1])
        )
    }
}

private func move(_ reply: MoveEnd.Reply) {
    let change = VolumeChange(.begin, ServiceSlot(service: "db", slot: 1), node: nodes[1])
    guard var mover = try? Mover(change, replaces: false, in: swarm, at: .zero) else {
        fatalError("the volume can be moved")
    }
    while let output = mover.next() {
        guard case .ask(_, let request) = output else { continue }
        var end = MoveEnd()
        _ = end.measures(for: request)
        _ = try? end.plan(request, MoveEnd.Facts())
        mover.handle(.replied([reply]), at: .zero)
    }
}

private func deliver(_ stock: ImageCourier.Stock) {
    var courier = ImageCourier()
    courier.handle(.state(swarm), at: .zero)
    courier.handle(.surveyed(nodes[0], .init(digests: [], hasLeftovers: false)), at: .zero)
    courier.handle(.surveyed(nodes[1], stock), at: .zero)
    while let output = courier.next() {
        if case .copy(let copy) = output {
            invariant(copy.target == nodes[0], "only the task's node gets a copy")
        }
    }
}
