import Base
import LinuxSystem
import Overlay
import Synchronization

/// The published ports, kept from other programs of the node.
///
/// Without that, a program could open a port whose connections all go to containers.
final class HeldPorts: Sendable {
    private struct State {
        var held: [NodePort: [IPv4Address: HeldPort]] = [:]
        var taken: [NodePort: Complaint] = [:]
    }

    private let state = Mutex(State())

    /// The ports that other programs have, with the reasons to tell.
    var taken: [NodePort: Complaint] { state.withLock { $0.taken } }

    /// Holds exactly the tables' ports, except those that other programs have.
    ///
    /// Runs in the node's namespace.
    func hold(_ tables: OverlayTables) {
        state.withLock { state in
            // Reading them takes milliseconds with many containers, and most ports need none.
            lazy var own = Self.ownAddresses
            var wanted: [NodePort: Set<IPv4Address>] = [:]
            func want(_ port: NodePort, within limit: [CIDR]?) {
                let all =
                    port.address.map { [$0] }
                    ?? Self.addresses(own, in: [tables.publishedAt] + (limit.map { [$0] } ?? []))
                let both = wanted[port, default: []].union(all)
                wanted[port] = both.contains(Self.anyAddress) ? [Self.anyAddress] : both
            }
            for container in tables.containers {
                for port in container.hostPorts.keys {
                    want(port, within: container.portLimits[port])
                }
            }
            for port in tables.ports.keys where tables.mesh != nil {
                want(port, within: tables.limits[port])
            }
            state.taken = [:]
            // First, since a socket at one address is in the way of one at all addresses.
            for (port, sockets) in state.held {
                state.held[port] = wanted[port].map { kept in
                    sockets.filter { kept.contains($0.key) }
                }
            }
            // The kernel has no sockets for SCTP unless a module is loaded.
            for (port, addresses) in wanted where port.transport != .sctp {
                do throws(SystemError) {
                    for address in addresses where state.held[port]?[address] == nil {
                        state.held[port, default: [:]][address] = try HeldPort(
                            address,
                            port: port.number,
                            isStream: port.transport == .tcp
                        )
                    }
                } catch {
                    state.held[port] = nil
                    state.taken[port] = Self.reason(
                        error,
                        port,
                        others: addresses == [Self.anyAddress] ? own : []
                    )
                }
            }
        }
    }

    private static let anyAddress = IPv4Address(0)

    private static var ownAddresses: [IPv4Address] {
        ((try? NetworkInterfaces.addresses()) ?? []).compactMap {
            if case .v4(let own) = $0.address { own } else { nil }
        } + [IPv4Address(127, 0, 0, 1)]
    }

    /// The node's addresses that each list of blocks has, or 0.0.0.0 for all.
    private static func addresses(
        _ own: @autoclosure () -> [IPv4Address],
        in lists: [[CIDR]]
    ) -> [IPv4Address] {
        let limits = lists.filter {
            !$0.contains { $0.network == .v4(anyAddress) && $0.prefixBits == 0 }
        }
        if limits.isEmpty { return [anyAddress] }
        return own().filter { address in
            limits.allSatisfy { $0.contains { $0.contains(.v4(address)) } }
        }
    }

    private static func reason(
        _ error: SystemError,
        _ port: NodePort,
        others: [IPv4Address]
    ) -> Complaint {
        guard error.isAddressInUse else { return "\(error)" }
        let holder = PortHolder.find(port)
        // Stopping systemd-resolved would end the machine's own DNS.
        let isFreeElsewhere = others.contains {
            port.number == 53 && !IPAddress.v4($0).isLoopback
                && (try? HeldPort($0, port: 53, isStream: port.transport == .tcp)) != nil
        }
        return Complaint(
            "already in use by \(holder.map { "\($0)" } ?? "another program")",
            fix: isFreeElsewhere
                ? "publish it on one address of this node, with ADDRESS:53:53 in a Compose file or the label waggle.publish.53=ADDRESS"
                : "stop it, or publish another port"
        )
    }
}
