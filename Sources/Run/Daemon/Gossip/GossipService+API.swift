import Base
import Gossip
import GossipNode
import GossipWire
import HTTPAPI
import JSONWire
import LinuxSystem

/// Answers the API's requests about the gossip cluster.
extension GossipService {
    func answer(_ route: GossipRoute, index: UInt64) async -> APIResponse {
        do {
            return try await carryOut(route, index: index)
        } catch let error as GossipNodeError {
            return Self.response(error)
        } catch {
            return .failure(503, "\(error); see the daemon's log")
        }
    }

    private func carryOut(_ route: GossipRoute, index: UInt64) async throws -> APIResponse {
        switch route {
        case .members(let isAll, _):
            let runs = try await members().map { listing($0) }.sorted(by: Self.precedes)
            let listings = isAll ? runs : MemberRuns.latest(of: runs)
            return .json(.array(listings.map { $0.json }), index: index)
        case .forget(let name): return try await forget(name)
        default: preconditionFailure("GossipControl answers the others")
        }
    }

    private static func response(_ error: GossipNodeError) -> APIResponse {
        switch error {
        case .busy: .failure(503, "gossip is busy; try again")
        case .stopped: .failure(503, "the daemon is stopping; try again when it is back")
        case .unknownMember(let name):
            .failure(404, "no member \(name); see 'waggle members'")
        case .keys(let fault): .failure(409, "\(fault.complaint)")
        }
    }

    // MARK: Members

    func members() async throws -> [MemberReport] {
        try await GossipNode.answer { self.node.members($0) }
    }

    /// This node first, then by name, then the latest run first.
    private static func precedes(_ left: MemberListing, _ right: MemberListing) -> Bool {
        if left.isSelf != right.isSelf { return left.isSelf }
        if left.name != right.name { return left.name < right.name }
        return left.incarnation > right.incarnation
    }

    private func forget(_ text: String) async throws -> APIResponse {
        let members = try await members()
        let named = members.filter { "\($0.name)" == text || listing($0).name == text }
        // If several runs share a name, remove only the dead ones.
        let gone = named.filter { $0.state == .dead || $0.state == .left }
        if !named.isEmpty, gone.isEmpty {
            return .failure(
                409,
                "\(text) is alive; only a member that is dead or has left can be forgotten"
            )
        }
        for member in gone { try await GossipNode.answer { self.node.forget(member.name, $0) } }
        guard text.utf8.count <= NodeName.bytesMax else {
            return .failure(404, "no member \(text); see 'waggle members'")
        }
        // The list drops a dead member after half a minute, but the nodes go on looking for it.
        do { try await GossipNode.answer { self.node.forget(NodeName(text), $0) } } catch {
            if gone.isEmpty { throw error }
        }
        return .done
    }

    private func listing(_ member: MemberReport) -> MemberListing {
        let known = NodeMeta(member.meta.span)
        var listing = MemberListing(
            name: known.map { String(decoding: $0.name, as: UTF8.self) } ?? "\(member.name)",
            id: "\(member.name)",
            address: member.address.map { "\($0)" },
            state: "\(member.state)",
            incarnation: member.incarnation.value,
            stateSeconds: Int(Clock.now().milliseconds(since: member.since) / 1000)
        )
        listing.status = member.status.map { "\($0)" }
        listing.isDegraded = member.isDegraded
        listing.isSelf = member.isOwn
        listing.meta = member.meta.hexadecimal()
        if let known {
            listing.tags = [.init("id", known.id.hexadecimal())]
            if !known.zone.isEmpty {
                listing.tags.append(.init("zone", String(decoding: known.zone, as: UTF8.self)))
            }
        } else if let tags = try? SerfTags(meta: member.meta.span) {
            listing.tags = tags.tags.map {
                .init(
                    String(decoding: $0.name, as: UTF8.self),
                    String(decoding: $0.value, as: UTF8.self)
                )
            }
        }
        listing.versions = member.versions.bytes.bytes.map { Int($0) }
        listing.roundTripMicroseconds = member.roundTrip.map { Int(clamping: $0) }
        return listing
    }
}
