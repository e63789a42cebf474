import Base
import Dispatch
import Foundation
import InProcess
import Journal
import KeyValue
import LinuxSystem
import MemberService
import Raft
import RaftNode
import Synchronization
import Testing

/// Managers in this process that communicate over loopback, each with its own journal.
final class NodeGroup {
    typealias Node = RaftNode<KeyValueStore>

    static let cluster = ClusterIdentity(high: 5, low: 6, epoch: 1)

    let folder: String
    private(set) var nodes: [RaftID: Node] = [:]
    private(set) var addresses: [RaftID: SocketEndpoint] = [:]
    let ids: [RaftID]
    var configure: (inout RaftNodeSettings) -> Void
    /// Gives a member's certificate for the address; nil if connections are plain TCP.
    private let identity: ((RaftID, SocketEndpoint) throws -> MemberIdentity)?
    private var ports: [RaftID: PeerPort] = [:]
    /// What the nodes reported of the leadership, last.
    let standings = Standings()

    init(
        _ count: Int,
        in folder: String,
        configure: @escaping (inout RaftNodeSettings) -> Void = { _ in },
        identity: ((RaftID, SocketEndpoint) throws -> MemberIdentity)? = nil
    ) throws {
        self.folder = folder
        self.configure = configure
        self.identity = identity
        ids = (1...UInt64(count)).map { RaftID($0) }
        for id in ids { try start(id) }
    }

    /// Runs `body` with a temporary folder.
    static func withFolder(_ body: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("waggle-raft-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try body(folder.path)
    }

    func settings(_ id: RaftID) throws -> RaftNodeSettings {
        var settings = RaftNodeSettings(
            id: id,
            cluster: Self.cluster,
            listen: addresses[id] ?? Loopback.own(),
            folder: "\(folder)/\(id.raw)",
            founders: ids,
            addresses: addresses
        )
        settings.journal.segmentBytes = 1 << 20
        settings.journal.spares = 1
        settings.journal.reserveBytes = 0
        settings.journal.lowBytes = 0
        configure(&settings)
        return settings
    }

    @discardableResult
    func start(_ id: RaftID) throws -> Node {
        let node: Node
        if let identity {
            let endpoint = addresses[id] ?? Loopback.own(port: 4000)
            addresses[id] = endpoint
            (node, ports[id]) = try identity(id, endpoint).start(try settings(id), watch: watch(id))
        } else {
            node = try Node(try settings(id), watch: watch(id))
            addresses[id] = node.endpoint
        }
        nodes[id] = node
        for (other, running) in nodes where other != id {
            let names = [id, other].map { MemberIdentity.name(of: $0) }
            running.reach(id, at: try #require(addresses[id]), named: names[0])
            node.reach(other, at: try #require(addresses[other]), named: names[1])
        }
        return node
    }

    private func watch(_ id: RaftID) -> RaftWatch<KeyValueStore> {
        { [standings] _, standing in standings.known.withLock { $0[id] = standing } }
    }

    final class Standings: Sendable {
        let known = Mutex<[RaftID: RaftStanding]>([:])
    }

    /// Gives a running node another certificate.
    func renew(_ identity: MemberIdentity) throws {
        let node = try #require(nodes[identity.id])
        ports[identity.id]?.stop()
        ports[identity.id] = try identity.port(for: node)
        node.secure(try identity.security())
    }

    /// Starts a node with an empty folder and makes it a voter.
    func join(_ id: RaftID, through leader: Node) throws -> Node {
        let node = try startWithoutFounders(id)
        let change: Result<Void, RaftNodeError> = Self.answer {
            leader.change(MembershipChange([.join(id)]), $0)
        }
        try change.get()
        _ = wait { leader.status.membership.incoming.contains(id) }
        return node
    }

    /// Starts a node without a list of founders: one that joins, or that has a journal.
    func startWithoutFounders(_ id: RaftID) throws -> Node {
        let before = configure
        configure = { settings in
            before(&settings)
            settings.founders = []
        }
        defer { configure = before }
        return try start(id)
    }

    /// Stops a node.
    ///
    /// It keeps its address.
    func stop(_ id: RaftID) {
        nodes.removeValue(forKey: id)?.stop()
        ports.removeValue(forKey: id)?.stop()
    }

    func stopAll() { for id in nodes.keys.sorted() { stop(id) } }

    /// Stops a follower, writes to at most 300 keys, and waits for the leader's snapshots.
    ///
    /// Returns the stopped follower.
    func stopFollower(of leader: Node, writes: Int, bytes: Int, snapshots: Int = 1) throws -> RaftID
    {
        let away = try #require(ids.first { $0 != leader.status.leader })
        stop(away)
        let value = String(repeating: "x", count: bytes)
        for number in 0..<writes { _ = try put("k\(number % 300)", value, at: leader).get() }
        #expect(wait { leader.status.counts.snapshotsTaken >= snapshots })
        return away
    }

    /// Waits for a leader that all running nodes follow, and returns it.
    func leader() -> Node? {
        var leader: Node?
        _ = Patience.block {
            leader = agreed
            return leader != nil
        }
        return leader
    }

    /// The leader that all running nodes follow now, if any.
    private var agreed: Node? {
        let known = nodes.values.map(\.status.leader)
        guard let first = known.first, let id = first, known.allSatisfy({ $0 == id }),
            let leader = nodes[id], leader.status.role == .leader
        else { return nil }
        return leader
    }

    /// The paths of the files in the group's folder that this process has open.
    var openFiles: [String] {
        let files = FileManager.default
        return ((try? files.contentsOfDirectory(atPath: "/proc/self/fd")) ?? [])
            .compactMap { try? files.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)") }
            .filter { $0.hasPrefix(folder) }
    }

    /// Waits until the condition holds.
    func wait(until holds: () -> Bool) -> Bool { Patience.block(until: holds) }

    /// Proposes a command and waits for its result.
    func put(_ key: String, _ value: String, at node: Node) -> Result<[UInt8], RaftNodeError> {
        let command = KeyValueStore.put(Array(key.utf8), Array(value.utf8))
        return Self.answer { node.propose(command, $0) }
    }

    func read(at node: Node) -> Result<KeyValueStore, RaftNodeError> {
        Self.answer { node.read($0) }
    }

    /// Waits for an answer.
    static func answer<Value: Sendable>(
        _ ask: (@escaping RaftReply<Value>) -> Void
    ) -> Result<Value, RaftNodeError> {
        let answer = Answer<Value>()
        ask { answer.set($0) }
        return answer.wait() ?? .failure(.stopped)
    }

    final class Answer<Value: Sendable>: Sendable {
        private let held = Mutex<Result<Value, RaftNodeError>?>(nil)
        private let isThere = DispatchSemaphore(value: 0)

        func set(_ value: Result<Value, RaftNodeError>) {
            held.withLock { $0 = value }
            isThere.signal()
        }

        /// Waits for the answer; nil after a timeout.
        func wait() -> Result<Value, RaftNodeError>? {
            _ = isThere.wait(timeout: .now() + .seconds(Patience.seconds))
            return held.withLock { $0 }
        }
    }
}
