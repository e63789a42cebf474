import Base
import SwarmCore
import Testing

@Suite("Placement constraints")
struct ConstraintTests {
    private func node() throws -> Node {
        var node = Node(id: try #require(NodeID("abc123")), meta: Meta(), spec: NodeSpec())
        node.spec.annotations.labels = ["zone": "East", "cores": "16", "gpu": ""]
        node.status.address = "10.1.2.3"
        node.role = .manager
        var description = NodeDescription()
        description.hostname = "Worker-1"
        description.platform = FilterCase.platform("linux", "x86_64")
        description.engine = NodeDescription.Engine()
        description.engine?.labels = ["storage": "ssd"]
        node.description = description
        return node
    }

    @Test(
        "Docker's constraints match nodes as in Docker",
        arguments: [
            ("node.id==abc123", true), ("node.id == ABC123", true), ("node.id!=abc123", false),
            ("node.hostname == worker-1", true), ("node.hostname == worker", false),
            ("node.hostname == worker*", false), ("node.ip == 10.1.2.3", true),
            ("node.ip == 10.1.0.0/16", true), ("node.ip != 10.1.0.0/16", false),
            ("node.ip == 10.2.0.0/16", false), ("node.ip != 10.2.0.0/16", true),
            ("node.ip == nonsense", false), ("node.ip != nonsense", false),
            ("node.role == manager", true), ("node.role != manager", false),
            ("NODE.ROLE == Manager", true), ("node.role == worker", false),
            ("node.platform.os == linux", true), ("node.platform.arch == x86_64", true),
            ("node.platform.arch == amd64", false), ("node.labels.zone == east", true),
            ("node.labels.Zone == east", false), ("node.labels.none != east", true),
            ("node.labels.none == east", false), ("engine.labels.storage == ssd", true),
            ("engine.labels.zone == east", false), ("node.colour == red", false),
            ("node.colour != red", false), ("node.labels. != x", false),
        ]
    )
    func docker(_ text: String, holds: Bool) throws {
        #expect(try PlacementConstraint(text).holds(for: node()) == holds)
    }

    @Test(
        "constraints can test lists, presence and numbers",
        arguments: [
            ("node.labels.zone in (west, east)", true), ("node.labels.zone in (west)", false),
            ("node.labels.zone not in (west, east)", false),
            ("node.labels.none not in (west, east)", true),
            ("node.ip in (10.2.0.0/16, 10.1.0.0/16)", true),
            ("node.labels.gpu exists", true), ("node.labels.none exists", false),
            ("node.labels.gpu not exists", false), ("node.labels.none not exists", true),
            ("node.labels.cores >= 16", true), ("node.labels.cores > 16", false),
            ("node.labels.cores <= 16", true), ("node.labels.cores < 16", false),
            ("node.labels.cores>8", true), ("node.labels.zone > 1", false),
            ("node.labels.none < 1", false),
        ]
    )
    func extended(_ text: String, holds: Bool) throws {
        #expect(try PlacementConstraint(text).holds(for: node()) == holds)
    }

    @Test(
        "an invalid constraint is rejected with the reason",
        arguments: [
            ("node.role", "constraint expected one operator from ==, !=, in, not in"),
            ("in (a)", "constraint expected one operator"),
            ("node.role within (a)", "constraint expected one operator"),
            ("1a == b", "key '1a' is invalid"), ("node.role ==", "value '' is invalid"),
            ("node.role in (a,)", "value '' is invalid"),
            ("node.role in ()", "value '' is invalid"),
            ("node.role == a,b", "value 'a,b' is invalid"),
            ("node.labels.x > many", "value 'many' is not an integer"),
        ]
    )
    func faults(_ text: String, message: String) {
        #expect {
            try PlacementConstraint(text)
        } throws: { error in
            (error as? PlacementConstraint.Fault)?.message.hasPrefix(message) ?? false
        }
    }
}
