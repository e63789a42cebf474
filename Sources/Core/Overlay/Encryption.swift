package import Base

/// A WireGuard key in Base64.
package struct WireGuardKey: Hashable, Sendable {
    package let text: String

    /// Returns nil for anything but 32 bytes in Base64.
    package init?(_ text: some StringProtocol) {
        let isDigit = { (letter: Character) in
            letter.isASCII && (letter.isLetter || letter.isNumber || "+/".contains(letter))
        }
        // The last digit has only four bits of the key.
        guard text.utf8.count == 44, text.last == "=", text.dropLast().allSatisfy(isDigit),
            text.dropLast().last.map({ "AEIMQUYcgkosw048".contains($0) }) == true
        else { return nil }
        self.text = String(text)
    }
}

/// What a node needs for encrypted networks.
///
/// Their VXLAN devices send from a namespace whose only interface is WireGuard's. So no firewall
/// rule is involved, and whatever is missing, there is no way out in clear text.
package struct Encryption: Hashable, Sendable {
    /// The headers of WireGuard, UDP and IPv4, in bytes.
    package static let overhead = 60

    /// The name of the WireGuard interface.
    package let device: String
    package let privateKey: WireGuardKey
    package let publicKey: WireGuardKey
    /// The public keys of the nodes by their addresses; this node's own is ignored.
    package var peers: [IPAddress: WireGuardKey] = [:]

    package init(device: String, privateKey: WireGuardKey, publicKey: WireGuardKey) {
        self.device = device
        self.privateKey = privateKey
        self.publicKey = publicKey
    }

    /// The other nodes in the order of their addresses.
    package func peers(besides own: IPAddress) -> [(address: IPAddress, key: WireGuardKey)] {
        peers.sorted { $0.key < $1.key }.filter {
            $0.key != own && $0.key.isV6 == own.isV6 && $0.value != publicKey
        }
        .map { ($0.key, $0.value) }
    }

    /// Inside the tunnel, a node has the address that it has outside.
    private func addressing(_ address: IPAddress) -> [OverlayAction] {
        switch address {
        case .v4(let own):
            InterfaceIP(own, prefixBits: 32).map {
                [
                    .addAddress($0, interface: device), .raise(device),
                    .addDefaultRoute(interface: device),
                ]
            } ?? []
        case .v6(let own):
            [.raise(device)] + IPv6Action.enabling(device, as: own, prefixBits: 128) + [
                .ipv6(.addDefaultRoute(interface: device, by: nil))
            ]
        }
    }

    /// The operations that lead from the devices of WireGuard's namespace to a working interface.
    ///
    /// Its mark ends with a checksum of the peers, so the keys need not be read back.
    func operations(from shown: [String: NetworkDevice]?, at end: TunnelEnd) -> [OverlayOperation] {
        let place = OverlayPlace.network(.wireGuard)
        let mtu = (end.mtu ?? 1500) - Self.overhead - end.address.longerHeader
        let prefix = "port \(end.wireGuardPort) address \(end.address) peers "
        let keys = publicKey.text + peers(besides: end.address).map { "\($0) \($1.text)" }.joined()
        let mark =
            prefix + "\(keys.utf8.reduce(0 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 })"
        let old = shown?[device]
        let isKept = old.map { $0.mark.hasPrefix(prefix) && $0.mtu == mtu && $0.isUp } ?? false
        if isKept, old?.mark == mark { return [] }
        // Nodes get new peers at the same moment. Two handshakes that cross both fail, and the
        // next attempt comes 5 to 15 s later, so nodes take turns by their addresses.
        let turn = Int32((end.address.packed.last ?? 0) % 8) * 25
        var steps: [(OverlayPlace, OverlayAction)] = [(.node, .wait(milliseconds: turn))]
        if shown == nil { steps.append((.node, .addNamespace(.wireGuard))) }
        if !isKept {
            if old != nil { steps.append((place, .remove(device))) }
            steps += KernelSetting.network(isRouting: false).map { (place, .set($0)) }
            steps.append((.node, .addWireGuard(device, mtu: mtu)))
        }
        steps.append((place, .setWireGuard(self, end)))
        if !isKept { steps += addressing(end.address).map { (place, $0) } }
        steps.append((place, .finish(device, mark: mark)))
        return steps.map { OverlayOperation(place: $0, action: $1) }
    }
}
