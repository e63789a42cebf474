/// The nodes that are asked to renew their certificates for a new root.
struct RenewalRound {
    /// The new root's certificate, signed by the old root; empty while no root is replaced.
    var root: [UInt8] = []
    var waiting: [NodeID] = []
    var asked: Set<Dispatch.LinkID> = []
}

extension Dispatch {
    /// Asks some nodes at a time, so that their renewals delay nothing else.
    mutating func continueRound() {
        if round.root.isEmpty { return }
        round.asked = round.asked.filter { link in
            links[link]?.peer.map { state.delaysRotation($0.node) } ?? false
        }
        while round.asked.count < Rules.renewalsMax, let node = round.waiting.popLast() {
            guard let link = session(of: node), state.delaysRotation(node) else { continue }
            round.asked.insert(link)
            var request = welcome
            request.wantsRenewal = true
            put(.send(link, .welcome(request)))
        }
    }

    /// Asks the node again if its certificate is still of the old root, which began to be replaced
    /// while it was signed.
    mutating func noteRenewal(on id: LinkID) {
        guard round.asked.remove(id) != nil, let node = links[id]?.peer?.node else { return }
        if let certificate = state.find(node)?.value.certificate,
            state.cluster?.value.rootCA.rotation?.hasIssued(certificate) == true
        {
            return
        }
        round.waiting.append(node)
    }
}
