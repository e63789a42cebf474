import SwarmCore
import Testing

@Suite("New volumes that one service mounts together")
struct VolumeGroupTests {
    private func create(
        _ name: String,
        _ volumes: [String],
        in cluster: inout LedCluster,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> ServiceID {
        let isBackup = name.hasPrefix("backup")
        return try cluster.makeDatabase(name, replicas: isBackup ? 0 : 1) { spec in
            spec.annotations.labels["com.docker.stack.namespace"] = "shop"
            spec.editContainer { container in
                container.mounts = volumes.map { volume in
                    var mount = container.mounts[0]
                    (mount.source, mount.target, mount.isReadOnly) = (
                        volume, "/" + volume, isBackup
                    )
                    return mount
                }
            }
            change(&spec)
        }
    }

    @Test(
        "they begin on one node that fits all of their services, in any order of a deploy",
        arguments: 0..<5,
        ["none", "constraint", "memory"]
    )
    func together(first: Int, need: String) throws {
        var cluster = try LedCluster.withMarks()
        let large = try #require(NodeID("node-c"))
        var description = try #require(cluster.state.node(large)?.description)
        description.resources?.memoryBytes = 16 << 30
        try cluster.apply(.describeNode(large, description))
        let all = [
            ("a", ["a"]), ("b", ["b"]), ("c", ["c"]), ("backup1", ["a", "b"]),
            ("backup2", ["b", "c"]),
        ]
        var ids: [ServiceID] = []
        for (name, volumes) in all[first...] + all[..<first] {
            let id = try create(name, volumes, in: &cluster) { spec in
                if need == "constraint" {
                    spec.constrain(
                        name == "c" ? "node.id!=node-a" : name == "a" ? "node.id!=node-b" : nil
                    )
                }
                guard need == "memory", volumes.count == 1 else { return }
                spec.task.resources = ResourceRequirements()
                spec.task.resources?.reservations = Resources()
                spec.task.resources?.reservations?.memoryBytes = 3 << 30
            }
            ids.append(id)
            try cluster.pass(seconds: 1)
        }
        let nodes = try ids.flatMap { try cluster.nodes($0) }
        #expect(nodes.count == 3 && Set(nodes).count == 1 && (need == "none" || nodes[0] == large))
        #expect(cluster.state.splitVolumes(of: "backup1") == [])
    }

    @Test("a changed mount begins beside the others, and not beside its earlier volume")
    func changedMount() throws {
        var cluster = try LedCluster.withMarks()
        let seed = try create("seed", ["old"], in: &cluster) { $0.constrain("node.id==node-a") }
        let db = try create("db", ["other"], in: &cluster) { $0.constrain("node.id==node-b") }
        #expect(try cluster.nodes(seed) != cluster.nodes(db))
        _ = try create("backup", ["other", "new"], in: &cluster)
        try cluster.update(seed) { spec in
            spec.constrain(nil)
            spec.editContainer { $0.mounts[0].source = "new" }
        }
        #expect(try cluster.nodes(seed) == cluster.nodes(db))
        #expect(cluster.state.splitVolumes(of: "backup") == [])
    }

    @Test(
        "they begin apart if no node fits, and stay spread without such a service",
        arguments: [false, true]
    )
    func apart(hasBackup: Bool) throws {
        var cluster = try LedCluster.withMarks()
        let ids = try ["a", "b"].map { name in
            try create(name, [name], in: &cluster) {
                if hasBackup { $0.constrain("node.id==node-\(name)") }
            }
        }
        if hasBackup { _ = try create("backup", ["a", "b"], in: &cluster) }
        #expect(Set(try ids.flatMap { try cluster.nodes($0) }).count == 2)
        #expect(cluster.state.splitVolumes(of: "backup").count == (hasBackup ? 2 : 0))
    }
}
