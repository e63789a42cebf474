import SwarmCore
package import Base

/// What a node finds of its addresses on the machine.
package struct MachineAddresses: Hashable, Sendable {
    /// Those of the member's addresses that an interface has.
    package var present: [IPAddress] = []
    /// The MTU of the interface with the address for tunnels; nil if none has it.
    package var tunnelMTU: Int?
    /// The address from which the machine reaches the managers; nil without a route.
    package var towardManagers: IPAddress?
    /// The address that the machine would advertise now; only looked for while one is missing.
    package var replacement: IPAddress?

    package init() {}
}

/// Follows the machine's addresses while a node runs.
///
/// An address that the machine has never had belongs to a router that translates it. One that it has
/// had and lacks now is lost. A worker that chose its address itself takes the one from which it
/// reaches the managers; only the operator can move any other node.
struct AddressWatch: Sendable {
    /// The way to the managers at the first look or the last move, which the node's address was chosen for.
    private var firstWay: IPAddress??
    private var last = MachineAddresses()
    private var wasConnected = false
    /// Whether the session is older than the present way, and so does not show that this one works.
    private var isSessionOld = false

    /// Returns the member if it has to be stored anew.
    mutating func look(at seen: MachineAddresses, _ old: Member, isConnected: Bool) -> Member? {
        defer { (last, wasConnected) = (seen, isConnected) }
        var member = old
        if firstWay == nil { firstWay = .some(seen.towardManagers) }
        if seen.towardManagers != last.towardManagers { isSessionOld = wasConnected }
        if !isConnected { isSessionOld = false }
        let isLost = old.host.map { old.localAddresses.contains($0) && !seen.present.contains($0) }
        // While a link is down, the way may lead to a default route that reaches no manager.
        let hasNewWay = seen.towardManagers != firstWay && isConnected && !isSessionOld
        // An address may be gone for a moment while it is renewed, so it takes two looks.
        if !old.isAddressChosen, !old.isManager, let way = seen.towardManagers, way != old.host,
            way == last.towardManagers, hasNewWay || isLost == true,
            let port = SocketEndpoint(old.address)?.port
        {
            member.address = "\(SocketEndpoint(address: way, port: port))"
            firstWay = way
        }
        member.localAddresses = member.addresses.filter {
            seen.present.contains($0) || old.localAddresses.contains($0)
        }
        return member == old ? nil : member
    }

    /// One problem for each lost address; `managers` is their number in the swarm.
    func problems(of member: Member, managers: Int) -> [Problem] {
        if firstWay == nil { return [] }
        return member.localAddresses.filter { !last.present.contains($0) }.map { lost in
            let repair = repair(of: member, lost, managers: managers)
            return Problem(.lostAddress, "this node no longer has the address \(lost)", fix: repair)
        }
    }

    private func repair(of member: Member, _ lost: IPAddress, managers: Int) -> String {
        let new = last.replacement.map { "\($0)" } ?? "ADDRESS"
        let isAdvertised = lost == member.host
        let flag = (isAdvertised ? "--advertise-addr " : "--data-path-addr ") + new
        let command: String
        if isAdvertised, !member.isAddressChosen {
            guard member.isManager else { return "give it an address that reaches the managers" }
            command = "systemctl restart waggle"
        } else if !member.isManager {
            command = "docker swarm leave && docker swarm join \(flag) --token TOKEN MANAGER"
        } else if managers > 2 {
            command =
                "docker swarm leave --force && docker swarm join \(flag) --token TOKEN MANAGER, "
                + "then demote and remove its old entry"
        } else {
            command =
                "docker swarm init --force-new-cluster \(flag)"
                + (isAdvertised ? ", then on the other nodes: waggle reconnect \(new)" : "")
        }
        return "give the address back, or run: \(command)"
    }
}
