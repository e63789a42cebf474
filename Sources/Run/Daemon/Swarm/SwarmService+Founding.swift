import Base
import DataPlane
import DockerWire
import LinuxSystem
import Logging
import Manager
import Overlay
import SwarmCore

/// `docker swarm init`.
extension SwarmService {
    /// Time for a new swarm to have a leader.
    private static let leaderMilliseconds: UInt64 = 10_000
    /// Time for a new member to take part.
    static let readyMilliseconds: UInt64 = 3_000

    /// Throws: `DockerFault` if something of this node keeps it from taking part in any swarm.
    func checkMayTakePart() async throws(DockerFault) {
        if !settings.conflicts.isEmpty {
            let keys = settings.conflicts.joined(separator: ", ")
            throw DockerFault(
                409,
                "a swarm decides these itself; remove from the configuration: \(keys)"
            )
        }
        let engine = await engineLink.look()
        if engine.isInSwarm { throw DockerFault(409, engine.problem) }
    }

    func found(_ new: NewSwarm) async throws -> NodeID {
        if new.continuesAlone { return try await continueAlone(new) }
        guard membership == nil, pending == nil, locked == nil else {
            throw DockerFault(503, "This node is already part of a swarm, or is changing that.")
        }
        try await checkMayTakePart()
        pending = "the swarm is being created"
        defer { pending = nil }
        let address = try SwarmAddress.choose(
            advertise: new.advertiseAddress,
            listen: new.listenAddress,
            configured: settings.advertise
        )
        let dataPath = try SwarmAddress.dataPath(new.dataPathAddress)
        var choices = Founding.Choices(address: "\(address)")
        choices.spec = new.spec
        choices.availability = new.availability
        choices.subnetBits = new.subnetBits
        choices.vxlanPort = new.vxlanPort
        choices.addressPools = new.addressPools
        var gateway: CIDR?
        if new.addressPools.isEmpty {
            // The gateway bridge takes a subnet that the networks must not get.
            var taken = try await DataPlane().routes() + engineLink.subnets(within: .seconds(1))
            if settings.engineSocket != nil { gateway = AddressPools.gatewaySubnet(besides: taken) }
            if let gateway { taken.append(gateway) }
            choices.addressPools = AddressPools.pools(besides: taken, subnetBits: new.subnetBits)
        }
        let founding = try Founding(choices, at: Clock.unixSeconds())
        try settings.folder.create()
        settings.folder.unlockKey.set(founding.unlockKey)
        var member = SwarmFolder.Member(identity: founding.identity, address: choices.address)
        member.dataPath = dataPath
        member.listen = try SwarmAddress.listener(new.listenAddress)
        let manager = try await open(
            member,
            log: SwarmFolder.LogIdentity(
                raftID: founding.raftID,
                consensus: founding.consensus
            ),
            isFounder: true
        )
        do {
            try await Self.create(founding, on: manager)
            if let gateway { try settings.folder.write(gatewaySubnet: gateway) }
            try settings.folder.write(member)
        } catch {
            await Self.onThread { manager.stop() }
            try settings.folder.remove()
            throw error
        }
        try start(member, as: manager, isNew: true)
        // So that the next command finds a node that can run tasks.
        await wait {
            manager.state.node(founding.identity.node)?.status.state == .ready
                && membership?.isSettled == true
        }
        logger.info("created a swarm", metadata: ["node": "\(founding.identity.node)"])
        return founding.identity.node
    }

    /// Waits until a new member takes part, or a little longer than that usually takes.
    func wait(
        milliseconds: UInt64 = readyMilliseconds,
        until isDone: () -> Bool
    ) async {
        let deadline = Clock.now().advanced(milliseconds: milliseconds)
        // Only a cancellation ends the sleep early.
        while !isDone(), Clock.now() < deadline { try? await Task.sleep(for: .milliseconds(5)) }
    }

    private static func create(_ founding: Founding, on manager: SwarmManager) async throws {
        // Polling is cheap here: a swarm is created once, and its only manager leads at once.
        let deadline = Clock.now().advanced(milliseconds: leaderMilliseconds)
        while !manager.isLeading, manager.failure == nil, Clock.now() < deadline {
            try await Task.sleep(for: .milliseconds(5))
        }
        if let failure = manager.failure { throw failure }
        let results = try await manager.apply(founding.commands)
        if let refusal = results.refusals.first { throw DockerFault(refusal.rejection) }
    }
}
