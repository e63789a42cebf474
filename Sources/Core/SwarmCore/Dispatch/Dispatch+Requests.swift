import Base

/// What nodes ask of a manager.
extension Dispatch {
    mutating func receive(_ message: NodeMessage, on id: LinkID, at now: Moment) {
        guard let link = links[id] else { return }
        if case .askRoot = message {
            guard let cluster = state.cluster?.value else {
                return refuse(id, .later, "the manager is starting; try again")
            }
            return put(.send(id, .root(cluster.rootCA.certificate)))
        }
        if case .consensus(let status) = message { return meet(status, on: id) }
        guard isLeading || message.isOfCall else { return sendOn(id) }
        if case .join(let request) = message { return join(request, on: id) }
        guard let peer = link.peer else {
            return refuse(id, .invalid, "the node has no certificate of this swarm; join it first")
        }
        if let absence = absence(of: peer) { return refuse(id, absence.kind, absence.reason) }
        if case .renew(let request) = message { return renew(request, of: peer, on: id) }
        if peer.expiredFor != nil {
            if isPastGrace(peer) { return refuse(id, .invalid, Self.isTooOld) }
            let fault = peer.expiredFor == .zero ? "is not valid yet" : "has expired"
            return refuse(id, .invalid, "the node's certificate \(fault); renew it first")
        }
        switch (message, link.use) {
        case (.hello(let hello), .other), (.hello(let hello), .session):
            greet(hello, on: id, peer.node)
        case (.enlist(let offer), .other): enlist(offer, of: peer, on: id)
        case (.openCall(let call), .other): openCall(call, on: id, peer.node)
        case (.callFrame(let frame), .call(let call)): put(.answer(call, frame))
        case (.endCall(let reason), .call(let call)):
            endCall(call, reason.isEmpty ? nil : .refused(reason))
            close(id, "")
        case (.drain(let task), .session): drain(task, of: peer.node, on: id, at: now)
        case (_, .session):
            use(id, as: .session, until: sessionLimit(at: now))
            receive(message, from: peer.node, on: id, at: now)
        default: refuse(id, .invalid, Self.isMisplaced)
        }
    }

    /// Takes a message of an open session.
    private mutating func receive(
        _ message: NodeMessage,
        from node: NodeID,
        on id: LinkID,
        at now: Moment
    ) {
        switch message {
        case .beat:
            put(.received(node))
            if !state.hasOutdatedRules, let description = links[id]?.withheld {
                describe(node, description, on: id)
            }
            put(.send(id, .beat))
        case .describe(let description): describe(node, description, on: id)
        case .attach(let wanted): attach(wanted, of: node, on: id)
        case .report(let number, let reports): take(reports, number, from: node, on: id)
        case .requestCall(let call, let request):
            passOn(call, request, to: node, on: id, at: now)
        case .confirm(let task): confirmDrain(of: task, by: node)
        case .leave:
            put(.left(node))
            close(id, "it left the swarm")
        default: refuse(id, .invalid, Self.isMisplaced)
        }
    }

    /// Why a node has no part in the swarm; nil if it has.
    ///
    /// A node that joined just now may be missing in this state, and must not take itself for
    /// removed; those that are removed are blacklisted.
    private func absence(of peer: Peer) -> SessionRefusal? {
        if state.find(peer.node) != nil { return nil }
        // The node would remove its containers, so this manager's clock alone is no proof.
        if isBlacklisted(peer.node) || isPastGrace(peer) {
            return SessionRefusal(.removed, Self.removal)
        }
        return SessionRefusal(.later, "this manager does not know the node yet")
    }

    private static let isTooOld =
        "the node's certificate expired more than 30 days ago; leave the swarm with "
        + "\"docker swarm leave\" and join it again"

    /// Since the certificate's end by this manager's clock and by the time that managers have run, whichever is less.
    private func timeExpired(_ peer: Peer) -> Duration {
        guard let expired = peer.expiredFor else { return .zero }
        return min(expired, peer.validity.map(state.timeRun) ?? expired)
    }

    private func isPastGrace(_ peer: Peer) -> Bool { timeExpired(peer) > Rules.renewalGrace }

    func isBlacklisted(_ node: NodeID) -> Bool {
        let name = "\(node)"
        return state.cluster?.value.blacklist.contains { $0.commonName == name } ?? false
    }

    // MARK: Certificates

    private mutating func join(_ request: JoinRequest, on id: LinkID) {
        guard let cluster = state.cluster?.value else {
            return refuse(id, .later, "the manager is starting; try again")
        }
        // Both are compared in any case, so that the time tells nothing.
        let isManager = Self.isSame(request.token, cluster.rootCA.managerToken)
        let isWorker = Self.isSame(request.token, cluster.rootCA.workerToken)
        guard isManager || isWorker else {
            let reason = "invalid join token: it is wrong or was rotated; get the current one with"
            return refuse(id, .invalid, reason + " \"docker swarm join-token worker\"")
        }
        if let node = state.node(requesting: request.request) {
            return put(.send(id, .joined(grant(node.id, node.certificate.certificate))))
        }
        if let reason = state.refusal(ofFamily: request.family)
            ?? state.refusal(ofNodeWith: request.encryptionProblem)
        {
            return refuse(id, .invalid, reason)
        }
        let node: NodeID = idGenerator.next()
        let role = isManager ? NodeRole.manager : .worker
        sign(.join(request, node, role), request.request, node, role, on: id)
    }

    private mutating func renew(_ request: [UInt8], of peer: Peer, on id: LinkID) {
        if isPastGrace(peer) { return refuse(id, .invalid, Self.isTooOld) }
        let role = state.find(peer.node)?.value.role ?? peer.role
        sign(.renewal(request, peer.node), request, peer.node, role, on: id)
    }

    private mutating func sign(
        _ request: Link.Request,
        _ text: [UInt8],
        _ node: NodeID,
        _ role: NodeRole,
        on id: LinkID
    ) {
        if links[id]?.request != nil {
            return refuse(id, .invalid, "a connection asks for one certificate at a time")
        }
        links[id]?.request = request
        waitForDisks(on: id)
        let isRenewal = if case .renewal = request { true } else { false }
        put(.sign(id, request: text, node: node, role: role, isRenewal: isRenewal))
    }

    /// Proposes what a new certificate changes in the state; the node gets it once the log has it.
    mutating func finish(_ result: Result<[UInt8], SessionRefusal>, on id: LinkID) {
        guard let request = links[id]?.request else { return }
        links[id]?.request = nil
        var issued = Certificate()
        issued.state = .issued
        switch result {
        case .failure(let refusal): return refuse(id, refusal.kind, refusal.reason)
        case .success(let text): issued.certificate = text
        }
        switch request {
        case .join(let join, let node, let role):
            issued.role = role
            issued.request = join.request
            issued.commonName = "\(node)"
            var spec = NodeSpec()
            spec.membership = .accepted
            spec.availability = join.availability
            spec.desiredRole = role
            queue.add(
                .join(join.request),
                [.createNode(node, spec, issued, role)],
                .joined(grant(node, issued.certificate)),
                on: id
            )
        case .renewal(let text, let node):
            issued.request = text
            issued.commonName = "\(node)"
            issued.role = state.find(node)?.value.role ?? .worker
            queue.add(
                .certificate(node),
                [.setCertificate(node, issued)],
                .renewed(issued.certificate),
                on: id
            )
        case .session, .consensus: break
        }
    }

    private func grant(_ node: NodeID, _ certificate: [UInt8]) -> JoinGrant {
        JoinGrant(cluster: state.cluster?.value.id ?? .none, node: node, certificate: certificate)
    }

    /// Compares two secrets in a time that depends on their lengths alone.
    private static func isSame(_ text: String, _ secret: String) -> Bool {
        let (left, right) = (Array(text.utf8), Array(secret.utf8))
        var difference: UInt8 = left.count == right.count && !right.isEmpty ? 0 : 1
        for (one, other) in zip(left, right) { difference |= one ^ other }
        return difference == 0
    }

    // MARK: Reports

    mutating func describe(_ node: NodeID, _ description: NodeDescription, on id: LinkID) {
        let known = state.find(node)?.value.description
        var description = description
        // A node whose engine has not answered since it started knows no resources and labels.
        // Without them it would lose the tasks that need some, which may still run.
        if let problem = description.problem, description.resources == nil, var kept = known {
            kept.problem = problem
            (kept.tls, kept.problems) = (description.tls, description.problems)
            description = kept
        }
        // An outdated manager would halt at them.
        links[id]?.withheld = state.hasOutdatedRules ? description : nil
        if state.hasOutdatedRules { description.problems = nil }
        // An earlier description may still be on its way into the log.
        if known == description, !queue.contains(.description(node)) { return }
        queue.add(.description(node), [.describeNode(node, description)], nil, on: id)
    }

    private mutating func take(
        _ reports: [TaskStatusReport],
        _ number: UInt64,
        from node: NodeID,
        on id: LinkID
    ) {
        guard reports.count <= Rules.reportsMax else {
            return refuse(id, .invalid, "a report has at most \(Rules.reportsMax) statuses")
        }
        let commands: [Command] = reports.compactMap { report in
            // States only rise, so the log would refuse an earlier one.
            guard let task = state.find(report.task), task.value.node == node,
                report.status.state >= task.value.observed
            else { return nil }
            var status = report.status.clipped
            // A manager of the previous release would halt at it.
            if state.rulesVersion < .keptData { status.container?.hasOwnVolumes = false }
            return .report(report.task, node, status)
        }
        if commands.isEmpty { return put(.send(id, .reported(number))) }
        queue.add(.report(node), commands, .reported(number), on: id)
    }

    /// Answers a node whose commands the log holds.
    mutating func answer(_ item: ProposalQueue.Item) {
        if case .attachments(let node) = item.key { compareAttachments(of: node, on: item.link) }
        guard links[item.link] != nil, let answer = item.answer else { return }
        if case .joined(let grant) = answer, state.find(grant.node) == nil {
            return refuse(item.link, .later, "the swarm could not add the node; try again")
        }
        if case .enlisted(let place, _) = answer, case .place(let node) = item.key,
            state.find(node)?.value.manager?.raftID != place
        {
            return refuse(item.link, .later, "the swarm could not add the manager; try again")
        }
        put(.send(item.link, answer))
        if case .renewed = answer { noteRenewal(on: item.link) }
    }
}

extension NodeMessage {
    /// Whether it belongs to a call, which any manager may make.
    fileprivate var isOfCall: Bool {
        switch self {
        case .openCall, .callFrame, .endCall: true
        default: false
        }
    }
}

extension ClusterState {
    /// The node that joined with the certificate request.
    fileprivate func node(requesting request: [UInt8]) -> Node? {
        nodes.first { $0.value.value.certificate.request == request }?.value.value
    }
}
