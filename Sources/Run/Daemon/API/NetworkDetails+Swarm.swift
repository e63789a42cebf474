import NodeRuntime
import Base
import DataPlane
import HTTPAPI
import Node
import Overlay
import SwarmCore
import Waiting

extension NodeRuntime {
    /// Adds what the swarm and the kernel know of a network.
    func describe(_ details: inout NetworkDetails, _ networks: MemberNetworks?) async {
        guard let plane = networks?.plane, let text = details.id, let id = OverlayID(text) else {
            return
        }
        for (_, service) in driver.status.parts?.node.orders.value.assignment?.services
            ?? SortedMap()
        {
            let addresses = service.virtualIPs.filter { "\($0.network)" == text }
                .map { "\($0.address.address)" }
            for place in details.services.indices
            where addresses.contains(details.services[place].virtualAddress) {
                details.services[place].ports = service.ports.map(\.shown)
            }
        }
        do throws(OverlayProblem) {
            details.kernel = try await plane.report(of: id).map { KernelNetwork($0) }
        } catch {
            details.kernel = KernelNetwork()
            details.kernel?.problem = "\(error)"
        }
    }
}

extension PortConfig {
    /// As `docker ps` writes it: `8080:80/tcp`.
    fileprivate var shown: String { "\(published):\(target)/\(transport)" }
}

extension KernelNetwork {
    fileprivate init(_ report: OverlayReport) {
        self.init()
        interfaces = report.legs.map { leg in
            Interface(
                name: leg.mark.interface,
                container: "\(leg.mark.container)",
                address: "\(leg.mark.address)",
                mtu: leg.mtu,
                isConnected: leg.isConnected
            )
        }
        peers = report.peers.map { Peer(address: "\($0.address)", node: "\($0.node)") }
        balances =
            report.services.sorted { $0.key < $1.key }.map { address, backends in
                Balance(target: "\(address)", backends: backends.map { "\($0)" })
            }
            + report.ports.sorted { $0.key < $1.key }.map { port, backends in
                Balance(target: "\(port)", backends: backends.map { "\($0)" })
            }
        drops = [
            "frames from hosts outside the swarm": report.drops.strangers,
            "connections without a backend": report.drops.refused,
        ]
        .filter { $0.value > 0 }
    }
}
