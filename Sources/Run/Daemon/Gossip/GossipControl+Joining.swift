import Base
import Configuration
import DockerWire
import Gossip
import GossipNode
import HTTPAPI
import JSONWire
import LinuxSystem
import NodeRuntime
import SwarmCore
import Waiting

/// `waggle join` and `waggle leave`, whose effects outlast the daemon.
extension GossipControl {
    /// Joins a cluster, and opens the port for it if the daemon listens only on loopback.
    func join(_ seeds: [SeedAddress]) async throws -> JSONValue {
        let before = service?.node.endpoint
        var peers: [[SocketEndpoint]] = []
        for seed in seeds { peers.append(try await Self.resolve(seed)) }
        if let settings = try await loop.perform({ $0.configuration.gossip }), !settings.isExplicit
        {
            for (seed, addresses) in zip(seeds, peers) {
                try Self.refuseLoopback(seed, addresses, ownPort: settings.bind.port)
            }
        }
        try await inTurn { [peers] in
            if $0.isOutside { try await $0.store(seeds, at: peers.flatMap(\.self)) }
        }
        guard let service else {
            throw DockerFault(503, "gossip is off; see gossip in 'waggle status'")
        }
        let bound = service.node.endpoint
        let hasKeys = try await !GossipNode.answer { service.node.keys(nil, $0) }.isEmpty
        let warning =
            bound == before || bound.address.isLoopback || hasKeys
            ? nil
            : "\(bound) is now open without keys, so anyone who reaches it can announce names; see 'waggle keys add'"
        // The first node of a cluster has no other member to wait for.
        let others = zip(seeds, peers).filter { _, addresses in !addresses.allSatisfy(service.isOwn)
        }.map(\.0)
        switch others.isEmpty ? .joined(seeds[0]) : await service.join(others) {
        case .joined(let seed):
            let count = try await service.members().count { $0.state == .alive }
            return [
                "joined": .string("\(seed)"), "members": .integer(count),
                "warning": .optional(warning),
            ]
        case .silent:
            let list = others.map { "\($0)" }.joined(separator: ", ")
            throw DockerFault(
                503,
                "no answer from \(list); retrying until one answers, or until 'waggle leave'; check that a node runs there "
                    + "and has joined its own address, with the same keys, and that port 7946 is open for TCP and UDP"
                    + (warning.map { "; \($0)" } ?? "")
            )
        case .refused:
            throw DockerFault(
                409,
                "this node is already trying \(GossipRoute.addressesMax) addresses, which is the limit; leave to forget them"
            )
        }
    }

    /// Leaves the cluster for good, and closes the port that `join` has opened.
    func leaveCluster() async throws {
        try await inTurn { control in
            let configuration = try await control.loop.perform { $0.configuration }
            let files = GossipFiles(directory: configuration.stateDirectory)
            let hasPort = files.hasJoined && configuration.gossip?.isExplicit == false
            try Self.storing { try StoredJoin.remove(from: files) }
            if hasPort {
                try await control.stop()
                await control.restore()
            } else {
                try await control.service?.leave()
            }
        }
    }

    private func store(_ seeds: [SeedAddress], at peers: [SocketEndpoint]) async throws {
        let configuration = try await loop.perform { $0.configuration }
        guard let settings = configuration.gossip else { return }
        let files = GossipFiles(directory: configuration.stateDirectory)
        // A damaged file is replaced.
        let old = try? StoredJoin(files)
        var new = old ?? StoredJoin()
        new.seeds = Array(
            (seeds + new.seeds.filter { !seeds.contains($0) }).prefix(GossipRoute.addressesMax)
        )
        var needsStart = service == nil
        if !peers.allSatisfy(\.address.isLoopback),
            let address = try await addressToOpen(for: peers, settings)
        {
            new.opened = JoinedAddress(address, subnet: nil)
            needsStart = true
        }
        // Also for an address that is open already, since 0.3.0 has stored no subnet.
        if let address = new.opened?.address,
            let own = (try? NetworkInterfaces.addresses())?.first(where: { $0.address == address })
        {
            new.opened = JoinedAddress(address, subnet: own.subnet)
        }
        try Self.storing {
            if old == nil { try files.keep(members: []) }
            try new.write(to: files)
        }
        guard needsStart else { return }
        try await stop()
        await restore()
        guard service == nil else { return }
        let why = try await loop.perform { $0.gossip.problems.first?.text }
        try Self.storing { try old?.write(to: files) ?? StoredJoin.remove(from: files) }
        await restore()
        throw DockerFault(409, why ?? "gossip did not start; see the daemon's log")
    }

    /// The address that reaches these peers on other machines; nil if the one that is open stays.
    private func addressToOpen(
        for peers: [SocketEndpoint],
        _ settings: Configuration.Gossip
    ) async throws -> IPAddress? {
        if settings.isExplicit {
            guard settings.bind.address.isLoopback, settings.advertise == nil,
                !peers.map(\.address).allSatisfy(OwnAddress.isOwn)
            else { return nil }
            throw DockerFault(
                409,
                "gossip.bind is \(settings.bind), which other machines cannot reach; remove it, and restart the daemon"
            )
        }
        let current = service?.node.endpoint.address
        let hasMembers =
            try await service?.members().contains { !$0.isOwn && $0.state == .alive } ?? false
        if let current, hasMembers, OwnAddress.isOwn(current) { return nil }
        guard let address = OwnAddress.source(toward: peers) else {
            throw DockerFault(
                409,
                "this machine has no route to \(peers[0].address); check the address"
            )
        }
        return address == current ? nil : address
    }

    private static func storing(_ write: () throws -> Void) throws(DockerFault) {
        do { try write() } catch {
            throw DockerFault(503, "state directory: \(error); free space there and try again")
        }
    }

    /// Debian and Ubuntu give a machine's own name the address 127.0.1.1.
    private static func refuseLoopback(
        _ seed: SeedAddress,
        _ addresses: [SocketEndpoint],
        ownPort: UInt16
    ) throws(DockerFault) {
        guard case .host(let name, ownPort) = seed, addresses.allSatisfy(\.address.isLoopback)
        else { return }
        let own = OwnAddress.outer(
            (try? NetworkInterfaces.addresses()) ?? [],
            first: OwnAddress.find(isV4Only: true, seeds: [])
        )
        let list = own.prefix(5).map { "\($0)" }.joined(separator: ", ")
        throw DockerFault(
            400,
            "\(name) is \(addresses[0].address) here, a loopback address that other machines cannot reach; specify an address"
                + (own.isEmpty ? "" : ", such as this machine's own: \(list)")
        )
    }

    /// A seed's addresses, IPv4 first; a name that does not resolve now is probably mistyped.
    private static func resolve(_ seed: SeedAddress) async throws(DockerFault) -> [SocketEndpoint] {
        switch seed {
        case .address(let peer): return [peer]
        case .host(let name, let port):
            let outcome = Watched<[IPAddress]?>(nil)
            HostNames.resolve(name, isV4Only: false) { outcome.publish($0) }
            // A cancellation ends the stream, so a stopping daemon does not wait for DNS.
            guard case let found?? = await outcome.values().first(where: { $0 != nil }),
                !found.isEmpty
            else {
                throw DockerFault(
                    400,
                    "\(name) is neither an IP address nor a known host; specify a host that resolves, or an address"
                )
            }
            return (found.filter { !$0.isV6 } + found.filter(\.isV6)).map {
                SocketEndpoint(address: $0, port: port)
            }
        }
    }
}

extension GossipService {
    /// Whether this node itself listens at the address.
    fileprivate func isOwn(_ peer: SocketEndpoint) -> Bool {
        peer == endpoint
            || peer.port == node.endpoint.port && OwnAddress.isOwn(peer.address)
                && (node.endpoint.address.isUnspecified
                    || node.endpoint.address.isV6 != peer.address.isV6)
    }
}
