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

    /// The note in a member's meta.
    static func note(in meta: [UInt8]) -> GossipNote? {
        NodeMeta(meta.span).map { GossipNote(meta.dropFirst($0.bytes.count)) }
    }

    /// The swarm's members for the zone; nil if its gossip does not run.
    func zoneMembers() async -> ([ZoneMember], isIsolated: Bool)? {
        guard isOfSwarm, let members = try? await GossipNode.answer({ self.node.members($0) })
        else { return nil }
        let (stops, isIsolated) = silences
        let all = members.compactMap { member -> ZoneMember? in
            guard let address = member.address?.address, let fixed = NodeMeta(member.meta.span)
            else { return nil }
            let note = GossipNote(member.meta.dropFirst(fixed.bytes.count))
            var run = ZoneMember(address: address, boot: fixed.boot, note: note)
            run.isGone = ![.alive, .suspect].contains(member.state) || member.isDegraded
            run.suspectedAt = member.state == .suspect ? member.since : nil
            run.stoppedAt = stops[member.name]
            return run
        }
        return (all, isIsolated)
    }

    /// The notes of the members that are alive; nil outside of a swarm.
    func notes() async -> [IPAddress: GossipNote]? {
        guard isOfSwarm, let members = try? await GossipNode.answer({ self.node.members($0) })
        else { return nil }
        var notes: [IPAddress: GossipNote] = [:]
        for member in members where member.state == .alive {
            if let address = member.address?.address { notes[address] = Self.note(in: member.meta) }
        }
        return notes
    }
}
