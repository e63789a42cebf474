import Base
import ClusterPort
import DockerWire
import LinuxSystem
import Logging
import Manager
import SwarmCore

/// `docker swarm join`.
extension SwarmService {
    /// Time for a manager to admit the node; `docker` waits for 20 seconds.
    private static let joinLimit = Duration.seconds(15)

    func join(_ join: JoinSwarm) async throws {
        guard membership == nil, pending == nil, locked == nil else {
            throw DockerFault(503, "This node is already part of a swarm, or is changing that.")
        }
        let dataPath = try SwarmAddress.dataPath(join.dataPathAddress)
        pending = "the node joins a swarm"
        defer { pending = nil }
        try await checkMayTakePart()
        let joined: JoinedNode
        do {
            joined = try await JoinCall.join(
                managers: join.remoteAddresses,
                token: join.token,
                availability: join.availability,
                within: Self.joinLimit
            )
        } catch let fault as JoinFault {
            throw DockerFault(fault.status, "\(fault)")
        }
        let standard = IPAddress(joined.address).map { address in
            SocketEndpoint(address: address, port: SwarmAddress.standardPort)
        }
        let address = try SwarmAddress.choose(
            advertise: join.advertiseAddress,
            listen: join.listenAddress,
            configured: settings.advertise ?? standard
        )
        var member = SwarmFolder.Member(
            identity: NodeIdentity(cluster: joined.cluster, node: joined.node, joined.identity),
            address: "\(address)"
        )
        member.isAddressChosen = join.advertiseAddress != "" || settings.advertise != nil
        member.dataPath = dataPath
        member.managers = [joined.manager]
        member.listen = try SwarmAddress.listener(join.listenAddress)
        try settings.folder.create()
        do {
            try settings.folder.write(member)
            try start(member, isNew: true)
        } catch {
            try settings.folder.remove()
            throw error
        }
        let orders = membership?.session.orders
        let isManager = member.isManager
        await wait {
            orders?.value.assignment != nil && (!isManager || manager?.hasState == true)
        }
        logger.info("joined a swarm", metadata: ["node": "\(joined.node)"])
    }
}

extension JoinFault {
    /// The HTTP status: whether the request was wrong, or may succeed later.
    fileprivate var status: Int {
        switch self {
        case .noManager, .token, .address, .digest, .refused: 400
        case .silent, .foreign, .clock, .postponed: 503
        }
    }
}
