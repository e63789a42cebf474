package import Base

/// The address that `waggle join` has opened, and what becomes of it when the machine's addresses change.
///
/// Its user has chosen that one network, and may use no keys. An address on another network would
/// open the port to strangers, as when a VPN is down and only the public address is left. So gossip
/// follows a new address only within the same subnet, and otherwise waits.
package struct JoinedAddress: Hashable, Sendable {
    package let address: IPAddress
    /// Nil if it is not known, as for a join that 0.3.0 has stored.
    package let subnet: CIDR?

    /// Takes an address with the block that its interface has it in.
    package init(_ address: IPAddress, subnet: CIDR?) {
        self.address = address
        self.subnet = subnet
    }

    /// The address to listen at; nil if gossip has to wait.
    ///
    /// `own`: the machine's addresses, each with whether it is neither temporary nor deprecated.
    package func current(among own: [(JoinedAddress, isLasting: Bool)]) -> JoinedAddress? {
        if own.contains(where: { $0.0.address == address }) { return self }
        return own.first { $0.isLasting && subnet != nil && $0.0.subnet == subnet }?.0
    }
}
