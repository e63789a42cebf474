import Base
import LinuxSystem
import Overlay
import Synchronization

/// The published ports, kept from other programs of the node.
///
/// Without that, a program could open a port whose connections all go to containers.
final class HeldPorts: Sendable {
    private struct State {
        var addresses: [IPv4Address] = []
        var held: [NodePort: [HeldPort]] = [:]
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
            let addresses = Self.addresses(in: tables.publishedAt)
            if addresses != state.addresses { state = State(addresses: addresses) }
            state.taken = [:]
            var wanted = Set(tables.containers.flatMap(\.hostPorts.keys))
            if tables.mesh != nil { wanted.formUnion(tables.ports.keys) }
            state.held = state.held.filter { wanted.contains($0.key) }
            for port in wanted where state.held[port] == nil {
                // The kernel has no such sockets unless a module is loaded.
                if port.transport == .sctp { continue }
                do throws(SystemError) {
                    let addresses = port.address.map { [$0] } ?? state.addresses
                    state.held[port] = try addresses.map { address throws(SystemError) in
                        try HeldPort(
                            address,
                            port: port.number,
                            isStream: port.transport == .tcp
                        )
                    }
                } catch {
                    state.taken[port] = Self.reason(error, port)
                }
            }
        }
    }

    /// The node's addresses in these blocks, or 0.0.0.0 for all.
    private static func addresses(in blocks: [CIDR]) -> [IPv4Address] {
        if blocks.contains(where: { $0.network == .v4(IPv4Address(0)) && $0.prefixBits == 0 }) {
            return [IPv4Address(0)]
        }
        let all = ((try? NetworkInterfaces.addresses()) ?? []).map(\.address)
        let own = (all + [.v4(IPv4Address(127, 0, 0, 1))]).compactMap { address in
            if case .v4(let own) = address, blocks.contains(where: { $0.contains(address) }) {
                own
            } else {
                nil as IPv4Address?
            }
        }
        return Set(own).sorted()
    }

    private static func reason(_ error: SystemError, _ port: NodePort) -> Complaint {
        guard error.isAddressInUse else { return "\(error)" }
        let holder = PortHolder.find(port)
        return Complaint(
            "already in use by \(holder.map { "\($0)" } ?? "another program")",
            fix: "stop it, or publish another port"
        )
    }
}
