import Synchronization
import Base
import Configuration
import Gossip
import HTTPAPI
import Harness
import LinuxSystem
import Logging
import Names
import Node
import SwarmCore
import Waiting

@testable import Daemon

/// A daemon's names and gossip within the test's process, at a loopback address of its own.
final class SwarmMember: Sendable {
    /// The swarm's network, which each member knows by another name.
    static let network = "n3tw0rkn3tw0rkn3tw0rkn3tw"

    let address: IPAddress
    let port: UInt16
    private let control: Mutex<GossipControl>
    var gossip: GossipControl { control.withLock { $0 } }
    let loop: ControlLoop
    let peers = Watched<Peers>([:])
    private let folder: Folder

    fileprivate init(_ host: UInt8, port: UInt16) async throws {
        let folder = try Folder()
        self.folder = folder
        address = .v4(IPv4Address(127, 94, 7, host))
        self.port = port
        let text = #"{"gossip": {"bind": "127.0.0.1:0", "profile": "local"}}"#
        var configuration = try load(text, hostName: "n\(host)")
        configuration.stateDirectory = folder.file("state")
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let settings = configuration
        loop = try await ControlLoop.start {
            try ControlState.start(settings, inherited: [], logger: logger)
        }
        control = Mutex(GossipControl(settings, loop: loop, logger: logger))
        try await loop.perform { [peers] state in
            state.gossip.readers.destinations = { new, _ in new.map(peers.publish) }
        }
        try await gossip.begin()
    }

    var stateDirectory: String { folder.file("state") }

    /// Enters the swarm, or changes its keys.
    func enter(
        _ keys: [EncryptionKey],
        seeds: [SwarmMember] = [],
        network: String = "shop",
        followed: Set<String> = []
    ) async throws {
        let swarm = swarm(keys, seeds: seeds, network: network, followed: followed)
        try await gossip.enter(swarm)
    }

    /// Starts gossip again as a daemon with running containers does; returns its backends.
    func restart(seeds: [IPAddress]) async throws -> Watched<Backends> {
        await gossip.end(isLeaving: false)
        let next = await GossipControl(gossip.configuration, loop: loop, logger: gossip.logger)
        control.withLock { $0 = next }
        let board = Watched<Backends>([:])
        try await loop.perform { state in
            state.endGossip()
            state.followBackends(
                kept: [Self.network],
                heard: { _ in },
                destinations: { [peers = self.peers] in
                    $0.map(peers.publish)
                    $1.map(board.publish)
                }
            )
        }
        var swarm = swarm(swarmKeys())
        swarm.seeds = seeds
        try await gossip.enter(swarm)
        return board
    }

    func hasAudited() async throws -> Bool {
        try await loop.perform { state in state.registry.discovery.counts.audits > 0 }
    }

    func swarm(
        _ keys: [EncryptionKey],
        seeds: [SwarmMember] = [],
        network: String = "shop",
        followed: Set<String> = []
    ) -> SwarmGossip {
        var swarm = SwarmGossip(address: address)
        swarm.seeds = seeds.map(\.address)
        swarm.keys = keys
        swarm.networks = [network: Self.network]
        swarm.followed = followed
        swarm.port = port
        return swarm
    }

    /// Adds an endpoint; `virtual`: the last number of its service's virtual address.
    func add(
        _ name: String,
        on network: String = "shop",
        at last: UInt8,
        behind virtual: UInt8? = nil
    ) async throws {
        try await loop.change { state throws(ControlState.Failure) in
            var endpoint = EndpointRequest(network: network, name: name)
            endpoint.id = "\(name).id"
            endpoint.ip = IPv4Address(10, 0, 1, last)
            if let virtual {
                endpoint.service = "front"
                endpoint.vip = IPv4Address(10, 0, 1, virtual)
            }
            _ = try state.add([endpoint])
        }
    }

    func commit(_ change: Names.Change) async throws {
        try await loop.change { state throws(ControlState.Failure) in try state.commit(change) }
    }

    /// Names of other nodes' endpoints on a network; those to avoid in parentheses.
    func others(on network: String = "shop") async throws -> [String] {
        let name = try DomainName(network)
        return try await loop.perform { state in
            state.registry.allEndpoints(in: name).filter { $0.gossip != nil }
                .map { $0.condition != .active ? "(\($0.name))" : "\($0.name)" }
        }
    }

    /// Waits until others' endpoints are these.
    func sees(_ names: [String], on network: String = "shop") async throws -> Bool {
        try await eventually { try await others(on: network) == names }
    }

    func status() async throws -> StatusReport {
        try await loop.perform { state in Reports.status(state) }
    }

    fileprivate func discard() async {
        await gossip.end(isLeaving: false)
        loop.stop()
        folder.remove()
    }
}

/// Runs `body` with members that are in no swarm yet, and ends them in every case.
func withSwarmMembers(
    _ count: UInt8,
    _ body: ([SwarmMember]) async throws -> Void
) async throws {
    let port = 20_000 + UInt16(KernelRandom.uint64() % 10_000)
    var members: [SwarmMember] = []
    var failure: (any Error)?
    do {
        for host in 1...count { members.append(try await SwarmMember(host, port: port)) }
        try await body(members)
    } catch {
        failure = error
    }
    for member in members { await member.discard() }
    if let failure { throw failure }
}

/// The keys of a swarm from the `first` on, as managers distribute them.
func swarmKeys(from first: UInt8 = 1) -> [EncryptionKey] {
    (first..<first + 3).reversed().map { number in
        var key = EncryptionKey()
        key.subsystem = "networking:gossip"
        key.key = [UInt8](repeating: number, count: 16)
        key.lamportTime = 40_000 + UInt64(number)
        return key
    }
}
