package import Base

/// The parts of the kernel that decide where packets go; a call may take long, or fail.
package protocol SteeredKernel {
    /// The nodes whose frames this one accepts; nil without the rules for that.
    mutating func senders() throws -> Set<IPAddress>?
    mutating func changeSenders(adding: [IPAddress], removing: [IPAddress]) throws
    /// The rows of those of the tunnels that are complete.
    mutating func rows(of tunnels: [String], in network: OverlayID) throws -> [String: TunnelRows]
    /// A failure may leave any of the changes undone.
    mutating func change(_ rows: [RowChange], of tunnel: String, in network: OverlayID) throws
    /// Nil for a container that has no rules yet.
    mutating func balance(in path: NamespacePath) throws -> Balance?
    /// Changes all or nothing; false if the maps have to be read first.
    mutating func change(
        _ change: BalanceChange,
        to new: Balance,
        in path: NamespacePath
    ) throws -> Bool
    /// Replaces the callers of a container, one table for each network; false if the maps have to be read first.
    mutating func setCallers(_ callers: [Callers], in path: NamespacePath) throws -> Bool

    /// Only orders it; nothing waits for a sweep.
    mutating func sweep(_ sweep: Sweep, in path: NamespacePath)
}

/// A row of a tunnel; nil removes it.
package enum RowChange: Hashable, Sendable {
    /// The node that has a hardware address.
    case node(IPAddress?, of: HardwareAddress)
    /// What containers hear that ask for an address's hardware address.
    case neighbour(IPv4Address, HardwareAddress?)
}

/// What has happened beside `Steering` since its last pass.
package struct SteeringNews: Sendable {
    /// What a plan or another program may have changed, so that it is read again.
    package var changed: Set<OverlayPlace> = []
    /// Rows that a repair has seen a moment ago; they are read again if they differ.
    package var seen: [OverlayID: [String: TunnelRows]] = [:]
    /// The addresses of tasks that the networks' tables no longer have.
    package var gone: [OverlayID: Set<IPv4Address>] = [:]
    /// The nodes whose keys WireGuard has now.
    package var keyed: Set<IPAddress>?

    /// Nothing has happened.
    package init() {}

    var isEmpty: Bool { changed.isEmpty && seen.isEmpty && gone.isEmpty && keyed == nil }

    /// Notes a step of a plan, whether it has succeeded or not; returns whether a pass is due.
    package mutating func note(_ step: OverlayPlan.Step) -> Bool {
        let places = step.operations.compactMap { operation -> OverlayPlace? in
            switch operation.action {
            case .loadRules(.tunnels), .removeRules(.tunnels), .removeRules(.tunnels6), .loadFilter:
                operation.place
            case .addTunnel(_, _, _, let id), .removeNamespace(let id): .network(id)
            // A port takes rows of its bridge along.
            case .remove: operation.place == .node ? nil : operation.place
            default: nil
            }
        }
        changed.formUnion(places)
        return !places.isEmpty
    }
}
