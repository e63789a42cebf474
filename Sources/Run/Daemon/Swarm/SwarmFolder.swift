import Base
import ClusterWire
import FoundationEssentials
import JSONWire
import JournalWire
import LinuxSystem
import Manager
import Raft
import SwarmCore

/// This node's part in a swarm, in the folder `cluster` of the state directory.
///
/// `member.json` has its identity. The file `swarm` has what it knows of the swarm, `tasks` its tasks.
/// `gateway` has the subnet of its gateway bridge.
/// A manager has its journal in the folder `log`. While the node joins or leaves a swarm, the file
/// `unfinished` is there; if the daemon ends meanwhile, its next start deletes the folder.
struct SwarmFolder: Sendable {
    /// What `member.json` holds.
    struct Member: Hashable, Sendable {
        var identity: NodeIdentity
        /// Where other nodes reach this one, such as `10.0.0.1:2377`.
        var address: String
        /// Where a manager listens; nil to follow the configuration.
        var listen: SocketEndpoint?
        /// Where other nodes send the containers' traffic; nil for `address`.
        var dataPath: IPAddress?
        /// Whether the operator chose the address; otherwise it follows the machine's.
        var isAddressChosen = true
        /// The managers that the node joined; empty for the one that created the swarm.
        var managers: [String] = []

        var isManager: Bool { identity.role == .manager }
        /// Whether the private key is missing, because it needs the swarm's unlock key.
        var isLocked: Bool { identity.key.isEmpty }
        /// The address without its port.
        var host: IPAddress? { SocketEndpoint(address)?.address }
        /// This node's end of the tunnels between containers.
        var tunnel: IPAddress? { dataPath ?? host }
    }

    /// Which log the managers continue, and this manager's number in it.
    struct LogIdentity: Hashable, Sendable {
        var raftID: RaftID
        var consensus: ClusterIdentity
    }

    /// The folder cannot be used; nothing is changed.
    struct Damaged: Error, CustomStringConvertible {
        let description: String
    }

    /// The number of the file's format; a later build reads all earlier ones.
    ///
    /// Format 1 is for the manager that created the swarm, 2 for workers, 3 for other managers, 4 for
    /// managers of a locked swarm.
    private static let format = 4
    private static let bytesMax = 65_536
    private static let ordersBytesMax = 256 << 20

    let path: String
    let unlockKey = UnlockKey()

    init(stateDirectory: String) { path = stateDirectory + "/cluster" }

    var log: String { path + "/log" }
    var file: String { path + "/member.json" }
    private var mark: String { path + "/unfinished" }

    /// Nil unless this node is in a swarm.
    func member() throws -> Member? {
        if FileManager.default.fileExists(atPath: mark) { try remove() }
        return try unlockKey.hold { try stored($0)?.member }
    }

    /// The member, and whether its private key is sealed in the file.
    func stored(_ unlockKey: [UInt8]?) throws -> (member: Member, isSealed: Bool)? {
        if !FileManager.default.fileExists(atPath: path) { return nil }
        let bytes: [UInt8]
        do throws(SystemError) {
            bytes = try TextFile.bytes(path: file, bytesMax: Self.bytesMax)
        } catch {
            throw Damaged(description: "\(error); restore the file, or move \(path) away")
        }
        let document: JSONValue
        do {
            document = try JSONValue(parsing: bytes)
        } catch {
            throw Damaged(description: "\(file): \(error); restore it from a backup")
        }
        guard let format = document["format"]?.intValue, format <= Self.format else {
            throw Damaged(description: "\(file) is of a newer version; start that one")
        }
        guard let member = Self.member(document) else {
            throw Damaged(description: "\(file) is incomplete; restore it from a backup")
        }
        let sealed = SealedKey(document)
        return (try unlocked(member, sealed, unlockKey), sealed != nil)
    }

    private static func member(_ document: JSONValue) -> Member? {
        func text(_ key: String) -> [UInt8]? { document[key]?.stringValue.map { Array($0.utf8) } }
        guard let cluster = text("cluster").flatMap({ ClusterID(bytes: $0) }),
            let node = text("node").flatMap({ NodeID(bytes: $0) }),
            let root = text("root"), let certificate = text("certificate"),
            let key = text("key") ?? SealedKey(document).map({ _ in [] }),
            let address = document["address"]?.stringValue
        else { return nil }
        var member = Member(
            identity: NodeIdentity(
                cluster: cluster,
                node: node,
                root: root,
                certificate: certificate,
                key: key
            ),
            address: address
        )
        member.listen = document["listen"]?.stringValue.flatMap { SocketEndpoint($0) }
        member.dataPath = document["dataPath"]?.stringValue.flatMap { IPAddress($0) }
        member.isAddressChosen = document["addressChosen"]?.boolValue ?? true
        member.managers = (document["managers"]?.arrayValue ?? []).compactMap(\.stringValue)
        return member
    }

    var hasLog: Bool { FileManager.default.fileExists(atPath: log + "/node.id") }

    /// Deletes the log of a node that is no manager any more.
    func removeLog() throws {
        if !FileManager.default.fileExists(atPath: log) { return }
        // A node that was promoted again meanwhile has sealed its private key with the log's keys.
        try lock(with: nil)
        try FileManager.default.removeItem(atPath: log)
    }

    /// The identity of the log, which a restored backup has changed.
    func logIdentity() throws -> LogIdentity {
        let bytes = try TextFile.bytes(path: log + "/node.id", bytesMax: Self.bytesMax)
        let identity = try NodeFile.identity(bytes.span)
        return LogIdentity(
            raftID: RaftID(identity.node),
            consensus: ClusterIdentity(
                high: identity.high,
                low: identity.low,
                epoch: identity.epoch
            )
        )
    }

    /// The subnet that the gateway bridge had last; nil if none is stored.
    var gatewaySubnet: CIDR? {
        let text = try? TextFile.read(path: path + "/gateway", bytesMax: 64)
        return text?.split(separator: "\n").first.flatMap { CIDR(String($0)) }
    }

    func write(gatewaySubnet subnet: CIDR) throws {
        try DurableFile.replace(path + "/gateway", with: Array("\(subnet)\n".utf8))
    }

    // MARK: Orders

    /// What the node has stored of its managers' orders; without a file it waits for a manager.
    func orders() -> NodeOrders {
        var orders = NodeOrders()
        func bytes(_ name: String) -> [UInt8]? {
            try? TextFile.bytes(path: "\(path)/\(name)", bytesMax: Self.ordersBytesMax)
        }
        orders.swarm = bytes("swarm").flatMap { try? Welcome(wireBytes: $0) }
        orders.assignment = bytes("tasks").flatMap { try? Assignment(storedBytes: $0) }
        return orders
    }

    /// Stores what has changed.
    ///
    /// Tasks that cannot be stored are deleted: older ones would end newer containers.
    func write(_ orders: NodeOrders, after old: NodeOrders) throws {
        if let swarm = orders.swarm, swarm != old.swarm {
            try DurableFile.replace("\(path)/swarm", with: swarm.wireBytes)
        }
        guard let bytes = orders.assignment?.storedBytes else { return }
        do {
            try DurableFile.replace("\(path)/tasks", with: bytes)
        } catch {
            try? FileManager.default.removeItem(atPath: "\(path)/tasks")
            throw error
        }
    }

    /// Begins a new folder, which only its owner may read; it stays unfinished until `write`.
    func create() throws {
        try remove()
        try FileManager.default.createDirectory(
            atPath: path,
            withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700]
        )
        try DurableFile.replace(mark, with: [])
    }

    /// Stores the identity, which finishes the folder.
    func write(_ member: Member) throws {
        try unlockKey.hold { try write(member, $0) }
    }

    func write(_ member: Member, _ unlockKey: [UInt8]?) throws {
        func text(_ bytes: [UInt8]) -> JSONValue { .string(String(decoding: bytes, as: UTF8.self)) }
        let sealed = try sealedKey(of: member, unlockKey)
        let format = member.managers.isEmpty ? 1 : member.isManager ? 3 : 2
        var document: JSONValue = [
            "format": .integer(sealed == nil ? format : 4),
            "cluster": .string("\(member.identity.cluster)"),
            "node": .string("\(member.identity.node)"),
            "address": .string(member.address),
            "dataPath": .optional(member.dataPath.map { "\($0)" }),
            "addressChosen": .bool(member.isAddressChosen),
            "listen": .optional(member.listen.map { "\($0)" }),
            "managers": .strings(member.managers),
            "root": text(member.identity.root),
            "certificate": text(member.identity.certificate),
        ]
        if let sealed {
            document["sealedKey"] = sealed.json
        } else {
            document["key"] = text(member.identity.key)
        }
        try DurableFile.replace(file, with: document.bytes + [0x0a])
        if FileManager.default.fileExists(atPath: mark) {
            try FileManager.default.removeItem(atPath: mark)
        }
    }

    /// Deletes the folder, if there is one.
    func remove() throws {
        unlockKey.set(nil)
        let files = FileManager.default
        if !files.fileExists(atPath: path) { return }
        try DurableFile.replace(mark, with: [])
        try files.removeItem(atPath: path)
    }
}
