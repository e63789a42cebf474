import Base
import LinuxSystem
import Manager
import Node
import SwarmCore

/// The addresses of a node in its swarm.
package struct SwarmAddress {
    package static let standardPort: UInt16 = 2377
    /// All addresses of the node.
    static let standardListener = SocketEndpoint(address: .v4(IPv4Address(0)), port: standardPort)

    private static let badAdvertised =
        "advertise address must be a non-zero IP address or network interface (with optional port "
        + "number)"

    /// Where other nodes reach it.
    let advertised: SocketEndpoint
    private let listen: SocketEndpoint?
    private let dataPath: IPAddress?

    /// `configured`: the address to advertise if the command has none.
    init(_ new: NewSwarm, configured: SocketEndpoint?) throws(NodeFault) {
        advertised = try Self.choose(
            advertise: new.advertiseAddress,
            listen: new.listenAddress,
            configured: configured
        )
        listen = try Self.listener(new.listenAddress)
        dataPath = try Self.dataPath(new.dataPathAddress)
    }

    init(_ join: JoinSwarm, configured: SocketEndpoint?) throws(NodeFault) {
        var new = NewSwarm()
        new.advertiseAddress = join.advertiseAddress
        new.listenAddress = join.listenAddress
        new.dataPathAddress = join.dataPathAddress
        try self.init(new, configured: configured)
    }

    /// Nil while the address is still to be found.
    var family: String? {
        dataPath?.family ?? (advertised.address.isUnspecified ? nil : advertised.address.family)
    }

    func member(_ identity: NodeIdentity) -> Member {
        var member = Member(identity: identity, role: identity.role, address: "\(advertised)")
        (member.listen, member.dataPath) = (listen, dataPath)
        return member
    }

    /// Chooses the advertised one from the command's parameters, the configuration and the machine's routes.
    ///
    /// `advertise` and `listen` are addresses or names of interfaces, perhaps with a port; both may
    /// be empty. Throws: `NodeFault` with the texts that the `docker` command knows.
    private static func choose(
        advertise: String,
        listen: String,
        configured: SocketEndpoint?
    ) throws(NodeFault) -> SocketEndpoint {
        let listening = try endpoint(listen, "listen", port: standardPort)
        let port = listening?.port ?? standardPort
        if let address = try endpoint(advertise, "advertise", port: port) {
            guard !address.address.isUnspecified else {
                throw NodeFault(.invalid, badAdvertised)
            }
            return address
        }
        if let configured { return configured }
        if let listening, !listening.address.isUnspecified { return listening }
        guard
            let own = OwnAddress.find(isV4Only: true, seeds: [])
                ?? OwnAddress.find(isV4Only: false, seeds: [])
        else {
            throw NodeFault(.invalid, "could not find the system's IP address")
        }
        return SocketEndpoint(address: own, port: port)
    }

    /// Where other nodes send the containers' traffic; nil for the address that is told to others.
    ///
    /// `text` is an address or the name of an interface, or empty.
    private static func dataPath(_ text: String) throws(NodeFault) -> IPAddress? {
        guard let own = try endpoint(text, "data path", port: 0) else { return nil }
        guard !own.address.isUnspecified, own.port == 0 else {
            throw NodeFault(
                .invalid,
                "data path address must be an IP address of this node or the name of a network "
                    + "interface with one: \(text)"
            )
        }
        return own.address
    }

    /// Where the user wants a manager to listen; nil to follow the configuration.
    ///
    /// `docker` sends its default when the user gave nothing.
    private static func listener(_ text: String) throws(NodeFault) -> SocketEndpoint? {
        let wanted = try endpoint(text, "listen", port: standardPort)
        return wanted == standardListener ? nil : wanted
    }

    private static func endpoint(
        _ text: String,
        _ kind: String,
        port: UInt16
    ) throws(NodeFault) -> SocketEndpoint? {
        if text.isEmpty { return nil }
        if let endpoint = SocketEndpoint(text, defaultPort: port) { return endpoint }
        let parts = text.split(separator: ":", maxSplits: 1)
        let addresses = (try? NetworkInterfaces.addresses()) ?? []
        let own = (addresses.filter(\.isLasting) + addresses).first {
            $0.interface == parts.first.map { String($0) }
        }
        guard let own, parts.count == 1 || UInt16(parts[1]) != nil else {
            throw NodeFault(
                .invalid,
                kind == "advertise"
                    ? "\(badAdvertised): \(text)"
                    : "\(kind) address must be an IP address or network interface (with optional "
                        + "port number): \(text)"
            )
        }
        return SocketEndpoint(
            address: own.address,
            port: parts.count == 2 ? UInt16(parts[1]) ?? port : port
        )
    }
}

extension Member {
    /// The member at the address by which the machine reaches its managers now, unless the operator
    /// has chosen one.
    var atOwnAddress: Member {
        if isAddressChosen { return self }
        let seeds = managers.compactMap { SocketEndpoint($0) }
        var member = self
        if let own = OwnAddress.find(like: host, toward: seeds) {
            member.address = "\(SocketEndpoint(address: own, port: SwarmAddress.standardPort))"
        }
        member.localAddresses.removeAll { [kept = member.addresses] in !kept.contains($0) }
        return member
    }
}
