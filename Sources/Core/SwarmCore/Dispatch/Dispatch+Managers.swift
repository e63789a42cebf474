package import Base
import Raft

/// What managers ask of each other.
extension Dispatch {
    /// Gives a node with a manager's certificate a place in the managers' log.
    ///
    /// Each request gets a place of its own: a manager that has lost its disk must not return as the
    /// member that has voted before.
    mutating func enlist(_ offer: ManagerStatus, of peer: Peer, on id: LinkID) {
        guard peer.role == .manager, state.find(peer.node)?.value.role == .manager else {
            return refuse(id, .invalid, Self.isNoManager)
        }
        // After a recovery, the state has the identity of the old log until the leader corrects it.
        guard let log = leader.log, state.cluster?.value.consensus == log else {
            return refuse(id, .later, "the manager is starting; try again")
        }
        guard let endpoint = SocketEndpoint(offer.address), !endpoint.address.isUnspecified,
            endpoint.port != 0
        else {
            let reason = "other managers cannot reach \"\(offer.address)\"; name an address of the"
            return refuse(id, .invalid, reason + " node with --advertise-addr")
        }
        guard offer.rules >= state.rulesVersion else {
            let reason =
                "this node's version is too old for the swarm; update it to the managers' version"
            return refuse(id, .invalid, reason)
        }
        waitForDisks(on: id)
        let place = RaftID(max(1, idGenerator.number()))
        let status = ManagerStatus(raftID: place, address: "\(endpoint)", rules: offer.rules)
        queue.add(
            .place(peer.node),
            [.setManager(peer.node, status)],
            .enlisted(place, log),
            on: id
        )
    }

    /// Takes a manager's connection for the managers' log.
    ///
    /// The other manager may know more than this state: this one may still learn the log, or was
    /// cut off while others were promoted. So an unknown node may speak, and so may one that is a
    /// worker in the state, if its certificate is newer than the one there. While there is a leader,
    /// the same holds for one that has another place: its files may be an old copy.
    mutating func meet(_ status: ManagerStatus, on id: LinkID) {
        guard let link = links[id], case .other = link.use, link.request == nil else {
            return refuse(id, .invalid, Self.isMisplaced)
        }
        guard let peer = link.peer, peer.role == .manager, peer.expiredFor == nil else {
            return refuse(id, .invalid, Self.isNoManager)
        }
        guard !isBlacklisted(peer.node) else { return refuse(id, .removed, Self.removal) }
        let owner = state.managers.first { $0.manager?.raftID == status.raftID }
        guard status.raftID.raw != 0, owner.map({ $0.id == peer.node }) ?? true else {
            let reason = "the Raft id \(status.raftID.raw) is already in use by another node"
            return refuse(id, .invalid, reason)
        }
        let hasLeader = isLeading || leader.id != nil
        guard let known = state.find(peer.node)?.value,
            known.role == .worker || hasLeader && known.hasOtherPlace(than: status.raftID)
        else { return adopt(id, status, peer.node) }
        links[id]?.request = .consensus(status, peer.node)
        put(.compare(id, certificate: known.certificate.certificate))
    }

    /// Decides about a manager that is a worker in the state.
    mutating func meet(isNewer: Bool, on id: LinkID) {
        guard case .consensus(let status, let node)? = links[id]?.request else { return }
        links[id]?.request = nil
        if isNewer { adopt(id, status, node) } else { refuse(id, .invalid, Self.isNoManager) }
    }

    private mutating func adopt(_ id: LinkID, _ status: ManagerStatus, _ node: NodeID) {
        put(.adopt(id, status, node))
        drop(id, "")
    }

    /// Whether a manager of the swarm has this address.
    package func isManager(at endpoint: SocketEndpoint) -> Bool {
        state.managers.contains { $0.manager.flatMap { SocketEndpoint($0.address) } == endpoint }
    }

    /// Sends a node to the manager that leads.
    mutating func sendOn(_ id: LinkID) {
        let reason =
            leader.id == nil
            ? "the swarm has no leader; a quorum of more than half of the managers must be up"
            : "another manager is the leader"
        refuse(id, .elsewhere, reason, leader: leader.address(in: state))
    }

    /// Asks a node once to renew a certificate that is for another role than the state's.
    mutating func compareRole(of node: NodeID) {
        guard let id = session(of: node), let link = links[id], !link.isRenewalWanted,
            let known = state.find(node)?.value
        else { return }
        // A restored state may record a manager's certificate for a node that was demoted since.
        let isOutdated = known.role == .worker && known.certificate.role == .manager
        guard known.role != link.peer?.role || isOutdated else { return }
        links[id]?.isRenewalWanted = true
        put(.send(id, .renewCertificate))
    }

    static let removal = "the node was removed from the swarm"
    static let isNoManager =
        "the node is not a manager; \"docker node promote\" makes it one"
    static let isMisplaced = "unexpected message on this connection"
}

extension Node {
    fileprivate func hasOtherPlace(than id: RaftID) -> Bool {
        manager.map { $0.raftID != id } ?? false
    }
}

/// The manager that leads, as one that does not lead knows it.
struct KnownLeader {
    /// The log that it leads.
    var log: ClusterIdentity?
    var id: RaftID?
    private var node: NodeID?

    /// Its address; empty if it is not known.
    ///
    /// After a change of the leader all nodes ask for it, so it is searched among them only once.
    mutating func address(in state: ClusterState) -> String {
        guard let id else { return "" }
        if let node, let manager = state.find(node)?.value.manager, manager.raftID == id {
            return manager.address
        }
        let found = state.managers.first { $0.manager?.raftID == id }
        node = found?.id
        return found?.manager?.address ?? ""
    }
}
