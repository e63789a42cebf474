import Base
import Overlay
import Testing

@testable import Node
@testable import SwarmCore

@Suite("A node's list of problems")
struct ProblemTests {
    @Test("a fix survives the errors around it, and a semicolon in a cause is no fix")
    func fix() {
        let inner = OverlayProblem(
            .gateway,
            Complaint("nft said \"a; b\"", fix: "install nftables")
        )
        let error = NodeFault(.failed, complaint: "\(inner)")
        let finding = Problem(.noNetworking, "no networking: \(error)").finding
        #expect(finding.problem == "no networking: \(inner.subject): nft said \"a; b\"")
        #expect(finding.fix == "install nftables")
    }

    @Test(
        "only kinds decide what is listed and reported",
        arguments: ["", "x; y", "gossip: no other member answers"]
    )
    func wording(words: String) {
        let all = Problem.Kind.allCases.map { Problem($0, "\(words)\($0)") }
        var tracker = ProblemTracker()
        #expect(tracker.list(with: all.reversed() + all) == all)
        tracker.isAlone = true
        #expect(tracker.list(with: all) == all.filter { $0.kind != .silentGossip })
        tracker.endObservation(all.filter { [.quorum, .port].contains($0.kind) })
        #expect(tracker.report?.entries.map(\.kind) == [.port])
    }

    @Test("the fix is read from a sentence that earlier rules have stored")
    func earlierRules() throws {
        let list = ProblemList([Problem(.port, "in use", fix: "stop it", port: 80)])
        var stored = list
        (stored.entries[0].kindName, stored.entries[0].complaint) = ("", "in use; stop it")
        #expect(stored.problems.map(\.complaint) == list.entries.map(\.complaint))
    }

    @Test("the doctor shows the last list of a node that does not answer it")
    func unanswered() {
        var own = ExaminedNode(id: .none, name: "one", address: "192.0.2.1")
        own.examination = Examination()
        var other = ExaminedNode(id: .none, name: "two", address: "192.0.2.2")
        other.listed = [Problem(.noDisk, "the disk is full", fix: "free space")]
        let diagnosis = Diagnosis([own, other], own: 0, vxlanPort: 4789, hasPlainNetwork: true)
        #expect(
            diagnosis.findings.filter { $0.node == "two" } == [
                Finding("two", .disk, "the disk is full", fix: "free space")
            ]
        )
    }
}
