import Base
import ClusterWire
import SwarmCore

/// The cluster's state as it comes from a journal or another manager: log entries if the first
/// byte is even, snapshots if it is odd.
///
/// Valid input keeps its meaning however often it is encoded again. Valid commands never crash
/// the process that applies them, and never allocate anything twice.
func fuzzClusterState(_ bytes: [UInt8]) {
    guard let first = bytes.first else { return }
    let rest = Array(bytes.dropFirst())
    if first & 1 == 0 { tryEntry(rest) } else { trySnapshot(rest) }
}

private func tryEntry(_ bytes: [UInt8]) {
    guard let batch = try? CommandBatch.read(bytes) else { return }
    let again = try? CommandBatch.read(batch.wireBytes)
    invariant(again == batch, "commands change when they are written")
    var store = inhabited
    let stamp = Stamp(version: Version(1000), time: batch.time)
    guard let results = try? store.apply(batch.commands, of: batch.request, at: stamp) else {
        return
    }
    let notified = try? CommandResults(wireBytes: results.wireBytes)
    invariant(notified == results, "results change when they are written")
    let found = AllocationAudit(of: store.state).findings
    invariant(found.isEmpty, "\(found)")
    trySnapshot(StateSnapshot.bytes(of: store.state), mustBeRead: true)
}

private func trySnapshot(_ bytes: [UInt8], mustBeRead: Bool = false) {
    guard let state = try? StateReader.state(of: bytes) else {
        invariant(!mustBeRead, "a snapshot of a state cannot be read")
        return
    }
    let written = StateSnapshot.bytes(of: state)
    guard let again = try? StateReader.state(of: written) else {
        fatalError("what was written cannot be read")
    }
    invariant(StateSnapshot.bytes(of: again) == written, "a state changes when it is written")
}

/// A cluster with one object of most kinds, so that commands find their targets.
///
/// All ids are `a`.
private let inhabited: ClusterStore = {
    var store = ClusterStore()
    guard let id = NodeID("a") else { fatalError("no id") }
    var service = ServiceSpec()
    service.annotations.name = "a"
    var container = ContainerSpec()
    container.image = "a"
    service.task.runtime = .container(container)
    service.task.networks = [NetworkAttachmentConfig(target: "a")]
    service.mode = .replicated(replicas: 1)
    var network = NetworkSpec(name: "a")
    network.isAttachable = true
    let version = Version(5)
    let steps: [[Command]] = [
        [.createCluster(NewCluster(id: id.cast()))],
        [.createNode(id, NodeSpec(), Certificate(), .worker)],
        [.createNetwork(id.cast(), network)],
        [.createService(id.cast(), service)],
    ]
    var index: UInt64 = 1
    func apply(_ commands: [Command]) {
        index += 1
        let stamp = Stamp(version: Version(index), time: Timestamp(nanoseconds: Int64(index)))
        guard let outcomes = try? store.apply(commands, at: stamp) else { fatalError("halted") }
        invariant(outcomes.allSatisfy { $0.rejection == nil }, "\(outcomes)")
    }
    for step in steps { apply(step) }
    apply([.createTask(NewTask(id: id.cast(), service: id.cast(), specVersion: version))])
    for _ in 0..<3 {
        let time = Timestamp(nanoseconds: Int64(index))
        let commands = Allocator.proposals(for: store.state, at: time)
        if !commands.isEmpty { apply(commands) }
    }
    return store
}()
