package import Base
package import SwarmCore

/// The doctor's test of a name server of the zone for clients outside, at its listed address.
package struct NameServerCheck: Sendable {
    /// The manager's hostname.
    package let node: String
    private let zone: DomainName
    /// Whether the node has the address itself; one behind NAT may answer only from outside.
    private let isOwnAddress: Bool
    /// Where to send the query.
    package let server: SocketEndpoint

    /// The checks for all managers that are up.
    package static func all(in state: ClusterState) -> [NameServerCheck] {
        state.managers.filter { $0.status.state == .ready }.flatMap { node -> [NameServerCheck] in
            guard let description = node.description, let (name, port) = description.zone,
                let zone = try? DomainName(name)
            else { return [] }
            let listen = description.zoneAddress
            return node.listedAddresses(listeningAt: listen).map {
                NameServerCheck(
                    node: node.hostname,
                    zone: zone,
                    isOwnAddress: description.publishedAddresses.contains($0)
                        || [listen, IPAddress(node.status.address)].contains($0),
                    server: SocketEndpoint(address: $0, port: port)
                )
            }
        }
    }

    /// Asks for the zone's SOA record, without recursion.
    package var query: [UInt8] {
        [0x57, 0x5a, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0] + zone.bytes + [0, 0, 6, 0, 1]
    }

    /// Whether a reply is one without an error, and with authority.
    package static func isAnswer(_ reply: [UInt8]) -> Bool {
        reply.count >= 12 && reply[2] & 4 != 0 && reply[3] & 15 == 0
    }

    /// Adds that the server has not answered.
    package func addFailure(to diagnosis: inout Diagnosis) {
        let subject = "the name server of \(zone)"
        guard isOwnAddress else {
            let why = "it does not answer from here, as is usual behind NAT; ask it from outside"
            return diagnosis.skipped.append(
                SkippedCheck(node, .node, "\(subject) at \(server)", why: why)
            )
        }
        let fix = "set dns.external.listen to \(server), and open that port for UDP and TCP"
        diagnosis.findings.append(
            Finding(
                node,
                .node,
                "\(subject) does not answer at its listed address \(server)",
                fix: fix
            )
        )
    }
}
