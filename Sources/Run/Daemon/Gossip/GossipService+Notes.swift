import Base
import Gossip
import GossipNode
import GossipWire
import Node
import Synchronization

/// The notes of a swarm's members, which follow their `NodeMeta`.
extension GossipService {
    /// Replaces this node's note.
    func announce(_ note: GossipNote) {
        meta.withLock { meta in
            guard isOfSwarm, let fixed = NodeMeta(meta.span)?.bytes, meta != fixed + note.bytes
            else { return }
            meta = fixed + note.bytes
            node.update(meta: meta)
        }
    }

    /// The members that are alive or only suspected by a few; nil if gossip does not answer.
    func liveAddresses() async -> Set<IPAddress>? {
        let members = try? await GossipNode.answer { self.node.members($0) }
        let live = members?.filter { [.alive, .suspect].contains($0.state) && !$0.isDegraded }
        return live.map { Set($0.compactMap(\.address?.address)) }
    }

    /// The notes of the members that are alive; nil outside of a swarm.
    func notes() async -> [IPAddress: GossipNote]? {
        guard isOfSwarm, let members = try? await GossipNode.answer({ self.node.members($0) })
        else { return nil }
        var notes: [IPAddress: GossipNote] = [:]
        for member in members where member.state == .alive {
            guard let address = member.address?.address, let fixed = NodeMeta(member.meta.span)
            else { continue }
            notes[address] = GossipNote(member.meta.dropFirst(fixed.bytes.count))
        }
        return notes
    }
}
