import Node
import Testing

@Suite("The doctor and the nodes' own problems")
struct DiagnosisTests {
    /// Two nodes whose gossip ports are silent for each other; the second one lists a problem.
    private func findings(listing problem: NodeProblem) -> [String] {
        let patients = [0, 1].map { place in
            var examination = Examination()
            examination.machine.nftables = "1.0.6"
            examination.machine.known = place == 1 ? [problem.finding] : []
            examination.peers[1 - place] = PeerResult()
            examination.peers[1 - place]?.gossipPort = .silent
            var patient = Diagnosis.Patient(name: "n\(place)")
            patient.examination = examination
            return patient
        }
        return Diagnosis(patients, own: 0, vxlanPort: 4789, publishedPort: nil).findings.map {
            "\($0.node): \($0.problem)"
        }
    }

    @Test("a lost address is named, and no firewall is blamed for it")
    func lostAddress() {
        let problem = NodeProblem(.addresses, "it no longer has 192.0.2.2; give it back")
        #expect(findings(listing: problem) == ["n1: it no longer has 192.0.2.2"])
        #expect(problem.finding.fix == "give it back")
    }

    @Test("a closed port replaces the node's own word that gossip is silent")
    func silence() {
        let found = findings(listing: NodeProblem(.gossip, "gossip: no other member answers"))
        #expect(found.count == 2 && found.allSatisfy { $0.contains("port 7946/tcp") })
    }
}
