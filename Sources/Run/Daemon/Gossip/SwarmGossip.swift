import Base
import Gossip
import GossipNode
import Node
import SwarmCore

extension SwarmGossip {
    /// The seeds without this node.
    var endpoints: [SeedAddress] {
        seeds.filter { $0 != address }.map { .address(SocketEndpoint(address: $0, port: port)) }
    }

    /// The keys as managers want them to be used.
    ///
    /// Throws: `StartupError` without a valid key.
    func keyRing() throws(StartupError) -> KeyRing {
        do throws(KeyRingFault) {
            var ring = KeyRing()
            for key in keys.ofGossip { try ring.add(try SecretKey(key.key)) }
            if !ring.isEmpty { return ring }
        } catch {
            throw StartupError(
                "gossip of the swarm: its keys are damaged: \(error)",
                fix: "start a manager"
            )
        }
        throw StartupError("gossip of the swarm: no key is known yet", fix: "wait for a manager")
    }
}

extension KeyRing {
    /// The steps to `new`, in an order in which this node always understands both kinds of nodes.
    func changes(to new: KeyRing) -> [KeyChange] {
        var changes = new.keys.filter { !keys.contains($0) }.map { KeyChange.add($0) }
        if let primary = new.primary, primary != self.primary { changes.append(.use(primary)) }
        return changes + keys.filter { !new.keys.contains($0) }.map { KeyChange.remove($0) }
    }
}
