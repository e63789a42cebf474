package import Base
package import Gossip

/// What `waggle join` has asked for, which lasts until `waggle leave`: the file `gossip.join`.
package struct StoredJoin: Hashable, Sendable {
    /// The addresses of the commands, the newest first.
    package var seeds: [SeedAddress] = []
    /// The address that `join` has opened; nil if the configured one is used.
    package var opened: JoinedAddress?
    /// Whether `join` has created or received the keys; they and their successors end with it.
    package var ownsKeys = false
    /// Whether the user has asked for a cluster without keys.
    package var isInsecure = false

    /// A join without addresses.
    package init() {}

    /// The same join at another address of this machine.
    func moved(to new: JoinedAddress) -> StoredJoin {
        var join = self
        join.opened = new
        // The first node of a cluster has joined its own address.
        let old = opened.map { Self.seed(at: $0.address) }
        join.seeds = seeds.map { $0 == old ? Self.seed(at: new.address) : $0 }
        return join
    }

    /// Why gossip waits.
    var lostAddress: Complaint {
        Complaint(
            "gossip waits for \(opened.map { "\($0.address)" } ?? "the address") of 'waggle join', which this machine does not have, so other nodes lack its names",
            fix:
                "bring that address back, or run 'waggle join' with a member's address to open another one"
        )
    }

    private static func seed(at address: IPAddress) -> SeedAddress {
        .address(SocketEndpoint(address: address, port: SwarmGossip.port))
    }
}
