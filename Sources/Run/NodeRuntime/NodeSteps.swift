import Tasks
import Transfers
import Agent
import Base
import ClusterPort
import DockerWire
import LinuxSystem
import Logging
import Manager
import Node
import NodeStore
import Raft
import RaftNode
import SwarmCore
import Waiting

/// Carries out the steps and chores of `NodeLifecycle`, each in a task.
struct NodeSteps: Sendable {
    /// Time for a manager to admit the node; `docker` waits for 20 seconds.
    private static let joinTimeout = Duration.seconds(15)
    /// Time for the leader to give the node a place in the managers' log.
    private static let placeTimeout = Duration.seconds(10)

    let settings: NodeSettings
    let machine: any Machine
    let sources: ProblemSources
    let calls: CallServer
    let inbox: Inbox<NodeDriver.Post>
    let logger: Logger
    /// What runs at the moment of the call.
    let running: @Sendable () -> NodeParts?

    private var folder: SwarmFolder { settings.folder }

    /// `manager` and `parts`: what runs now.
    func begin(
        _ step: NodeStep,
        _ id: NodeLifecycle.StepID,
        manager: SwarmManager?,
        parts: NodeParts?
    ) -> Task<Void, Never> {
        Task {
            do {
                if case .startManager(let member, let log) = step {
                    inbox.post(.ended(id, .success(.done), try await startManager(member, log)))
                } else {
                    inbox.post(.ended(id, .success(try await run(step, manager, parts)), nil))
                }
            } catch {
                inbox.post(.ended(id, .failure(NodeFault(error)), nil))
            }
        }
    }

    func begin(_ chores: [ManagerUpkeep.Chore], _ number: UInt64, on manager: SwarmManager) {
        Task {
            var isDone = true
            for chore in chores {
                do {
                    if let identity = try await manager.perform(chore) {
                        inbox.post(.issued(identity))
                    }
                } catch {
                    isDone = false
                    guard chore == .renewCertificate else { continue }
                    let text =
                        "this manager's certificate is outside its dates and cannot be renewed"
                    logger.error("\(text)", metadata: ["why": "\(error)"])
                }
            }
            inbox.post(.input(.managed(number, isDone: isDone)))
        }
    }

    private func run(
        _ step: NodeStep,
        _ manager: SwarmManager?,
        _ parts: NodeParts?
    ) async throws -> NodeStep.Outcome {
        switch step {
        case .read: return .stored(try await onThread { try folder.member()?.atOwnAddress })
        case .prepare(let new): return try await prepare(new)
        case .join(let request): return .member(try await join(request))
        case .store(let member):
            try await onThread {
                // The first manager has begun the folder with its log.
                if !folder.hasLog { try folder.create() }
                try machine.replaceGossipID()
                try folder.write(member)
            }
        case .restore(let backup, let new):
            try await machine.check()
            try await onThread {
                try machine.replaceGossipID()
                try SwarmBackup.restore(backup, new, settings)
            }
        case .unlock(let key):
            guard try await onThread({ try folder.unlock(with: key) }) != nil else {
                throw NodeFault(.wrongKey, "swarm could not be unlocked: invalid key provided")
            }
        case .checkRecovery(let member, let new):
            return .member(try await checkRecovery(member, new, manager))
        case .recover(let member):
            let kept = try await onThread {
                let key = folder.unlockKey.value
                let (_, kept) = try ClusterRecovery.recover(
                    folder.log,
                    unlockKey: key,
                    isForced: true
                )
                try folder.write(member)
                return kept
            }
            logger.info("kept a copy of the old Raft log", metadata: ["at": "\(kept ?? "")"])
        case .stopNode: await parts?.stop()
        case .releaseContainers: await parts?.node.containers.standalone.leaveSwarm()
        case .clear(let node):
            await machine.clear(node)
            try await onThread { try folder.remove() }
        case .enlist(let member, let managers):
            let (id, consensus) = try await JoinCall.enlist(
                member.identity.port,
                managers: managers,
                as: ManagerStatus(raftID: RaftID(0), address: member.address),
                within: Self.placeTimeout
            )
            return .place(LogIdentity(raftID: id, consensus: consensus))
        case .stopManager: await onThread { manager?.stop() }
        case .removeLog(let keepsCopy):
            try await onThread { try folder.removeLog(keepsCopy: keepsCopy) }
        case .apply(let commands):
            let results = try await manager?.apply(commands)
            if let refusal = results?.refusals.first {
                throw NodeFault(.invalid, refusal.rejection.message)
            }
        case .lockFiles:
            // A manager that was away sees old keys first.
            guard let cluster = await manager?.confirmed()?.cluster?.value else {
                throw NodeFault(.unavailable, DockerFault.noLeader.message)
            }
            try await onThread { try folder.lock(with: cluster.unlockKey) }
            return .locked(unlockKey: cluster.unlockKey)
        case .startNode, .startRemoval, .startManager:
            preconditionFailure("\(step) is begun elsewhere")
        }
        return .done
    }

    private func prepare(_ new: NewSwarm) async throws -> NodeStep.Outcome {
        try await machine.check()
        let addresses = try SwarmAddress(new, configured: settings.advertise)
        var choices = Founding.Choices(address: "\(addresses.advertised)")
        choices.spec = new.spec
        choices.availability = new.availability
        choices.subnetBits = new.subnetBits
        choices.vxlanPort = new.vxlanPort
        choices.root = new.root
        // An imported swarm, which brings its root, gets the ingress network that it had.
        choices.isEncrypted = new.root == nil && machine.encryptsByDefault
        let (pools, gateway) =
            new.addressPools.isEmpty
            ? try await machine.chooseSubnets(bits: new.subnetBits) : (new.addressPools, nil)
        choices.addressPools = pools
        let first = try Founding(choices, at: Clock.unixSeconds())
        try await onThread {
            try folder.create()
            folder.unlockKey.set(first.unlockKey)
            if let gateway { try folder.write(gatewaySubnet: gateway) }
        }
        let log = LogIdentity(raftID: first.raftID, consensus: first.consensus)
        return .prepared(addresses.member(first.identity), log, first.commands)
    }

    private func join(_ request: JoinSwarm) async throws -> Member {
        func addresses(_ standard: SocketEndpoint?) throws -> SwarmAddress {
            try SwarmAddress(request, configured: settings.advertise ?? standard)
        }
        // Wrong addresses are refused before the swarm knows the node.
        let family = try addresses(SwarmAddress.standardListener).family
        // So is a full disk: each attempt would leave a dead node, with an address on `ingress`.
        if let problem = DiskSpace.problem(of: folder.stateDirectory) {
            throw NodeFault(.failed, complaint: problem)
        }
        try await machine.check()
        let joined = try await JoinCall.join(
            managers: request.remoteAddresses,
            token: request.token,
            availability: request.availability,
            family: family,
            encryptionProblem: await machine.encryptionProblem()?.description ?? "",
            within: Self.joinTimeout
        )
        let own = IPAddress(joined.address).map {
            SocketEndpoint(address: OwnAddress.lasting(for: $0), port: SwarmAddress.standardPort)
        }
        var member = try addresses(own)
            .member(NodeIdentity(cluster: joined.cluster, node: joined.node, joined.identity))
        member.isAddressChosen = request.advertiseAddress != "" || settings.advertise != nil
        member.managers = [joined.manager]
        return member
    }

    private func checkRecovery(
        _ old: Member,
        _ new: NewSwarm,
        _ manager: SwarmManager?
    ) async throws -> Member {
        let addresses = try SwarmAddress(new, configured: SocketEndpoint(old.address))
        var hasState = manager?.hasState ?? false
        if manager == nil {
            hasState = try await onThread {
                let key = folder.unlockKey.value
                return try ClusterRecovery.recover(folder.log, unlockKey: key, isForced: false).0
                    .lastIndex > 0
            }
        }
        guard hasState else {
            throw NodeFault(
                .unavailable,
                "This manager has not received the swarm's state; use another one."
            )
        }
        var member = addresses.member(old.identity)
        member.dataPath = member.dataPath ?? old.dataPath
        member.listen = member.listen ?? old.listen
        member.isAddressChosen = old.isAddressChosen || member.address != old.address
        return member
    }

    private func startManager(
        _ member: Member,
        _ log: NodeStep.LogStart
    ) async throws -> SwarmManager {
        let hooks = SwarmManager.Hooks(
            changed: { inbox.post(.input(.managerChanged)) },
            requestCall: { inbox.post(.current(.session(.requestCall($0, $1)))) },
            applied: ChangeLog(logger).note,
            complain: { logger.warning("\($0)") },
            images: { node in
                guard let parts = running(), parts.node.id == node else { return nil }
                return parts.agent?.engine.map { ImageSource(parts.images, $0) }
            }
        )
        let wanted = member.listen ?? settings.listen ?? SwarmAddress.standardListener
        // As in Docker, 0.0.0.0 includes an advertised IPv6 address.
        let widest = member.host.flatMap {
            $0.isV6 && wanted.address.isUnspecified ? $0.unspecified : nil
        }
        let listen = SocketEndpoint(address: widest ?? wanted.address, port: wanted.port)
        return try await onThread {
            try SwarmManager(member, log, in: folder, listen: listen, hooks)
        }
    }
}

extension NodeFault {
    /// The fault for any error of a step.
    package init(_ error: any Error) {
        switch error {
        case let fault as NodeFault: self = fault
        case JoinFault.noManager, JoinFault.token, JoinFault.address, JoinFault.digest,
            JoinFault.refused:
            self.init(.invalid, "\(error)")
        case is JoinFault: self.init(.unavailable, "\(error)")
        case let error as any Complaining: self.init(.failed, complaint: error.complaint)
        default: self.init(.failed, "\(error)")
        }
    }
}
