import SwarmCore
import Testing

@Suite("Tasks with security options")
struct SecurityTests {
    @Test(
        "only a current node that allows an option gets the task",
        arguments: SecurityOption.allCases
    )
    func placement(option: SecurityOption) throws {
        var cluster = try LedCluster.withMarks()
        let node = try #require(cluster.state.allNodes.last)
        var description = try #require(node.description)
        let id = try cluster.makeService("web") { spec in
            spec.mode = .global
            spec.editContainer { $0.labels[ServiceLabel.taskSecurity] = option.rawValue }
        }
        let others = SecurityOption.allCases.filter { $0 != option }
        let steps = [
            (NodeLevel.marks, [option], false), (.projects, others, !option.loosens),
            (.projects, [option], true),
        ]
        for (level, allowed, runs) in steps {
            (description.level, description.security) = (level, allowed)
            try cluster.apply(.describeNode(node.id, description))
            try cluster.pass(seconds: 10)
            let nodes = cluster.state.tasks(of: id).filter { $0.observed >= .assigned }.map(\.node)
            #expect(nodes == (runs ? [node.id] : []))
        }
    }

    @Test("Docker's spellings are read, and one unknown value refuses all")
    func spellings() {
        #expect(
            SecurityOption.all(in: "label:disable, no-new-privileges:true") == [
                .noNewPrivileges, .noSELinux,
            ]
        )
        #expect(SecurityOption.all(in: "privileged,seccomp=own.json") == nil)
    }
}
