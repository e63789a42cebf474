package import Base
import DockerWire
import FoundationEssentials
import JSONWire
import JournalWire
import LinuxSystem
package import Node
import OpenSSL
import Raft
import SwarmCore

/// This node's part in a swarm, in the folder `cluster` of the state directory.
///
/// `member.json` has its identity. `StoredOrders` keeps what managers want of the node.
/// `gateway` has the subnet of its gateway bridge.
/// A manager has its journal in the folder `log`. While the node joins or leaves a swarm, the file
/// `unfinished` is there; if the daemon ends meanwhile, its next start deletes the folder.
package struct SwarmFolder: Sendable {
    /// The folder cannot be used; nothing is changed.
    package struct Damaged: Error, Complaining {
        package let complaint: Complaint
    }

    /// The number of the file's format; a later build reads all earlier ones.
    ///
    /// Format 1 is for the manager that created the swarm, 2 for workers, 3 for other managers, 4 for
    /// managers of a locked swarm.
    private static let format = 4
    private static let bytesMax = 65_536

    /// The directory that contains this one.
    package let stateDirectory: String
    package let unlockKey = UnlockKey()

    package init(stateDirectory: String) { self.stateDirectory = stateDirectory }

    package var path: String { stateDirectory + "/cluster" }
    package var log: String { path + "/log" }
    var file: String { path + "/member.json" }
    private var mark: String { path + "/unfinished" }

    /// Nil unless this node is in a swarm.
    package func member() throws -> Member? {
        let files = FileManager.default
        if files.fileExists(atPath: mark) { try remove() }
        // The daemon has ended between the last two steps of a recovery.
        if files.fileExists(atPath: log + ".recovered"), !files.fileExists(atPath: log) {
            try files.moveItem(atPath: log + ".recovered", toPath: log)
        }
        return try unlockKey.hold { try stored($0)?.member }
    }

    /// The member, and whether its private key is sealed in the file.
    func stored(_ unlockKey: [UInt8]?) throws -> (member: Member, isSealed: Bool)? {
        if !FileManager.default.fileExists(atPath: path) { return nil }
        let bytes: [UInt8]
        do throws(SystemError) {
            bytes = try TextFile.bytes(path: file, bytesMax: Self.bytesMax)
        } catch {
            throw Damaged(
                complaint: Complaint("\(error)", fix: "restore the file, or move \(path) away")
            )
        }
        let document: JSONValue
        do {
            document = try JSONValue(file: bytes)
        } catch {
            throw Damaged(
                complaint: Complaint("\(file): \(error)", fix: "restore it from a backup")
            )
        }
        guard let format = document["format"]?.intValue, format <= Self.format else {
            throw Damaged(
                complaint: Complaint(
                    "\(file) was written by a newer version",
                    fix: "start that version"
                )
            )
        }
        guard let member = Self.member(document) else {
            throw Damaged(
                complaint: Complaint("\(file) is incomplete", fix: "restore it from a backup")
            )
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
            role: role(in: certificate),
            address: address
        )
        member.listen = document["listen"]?.stringValue.flatMap { SocketEndpoint($0) }
        member.dataPath = document["dataPath"]?.stringValue.flatMap { IPAddress($0) }
        member.isAddressChosen = document["addressChosen"]?.boolValue ?? true
        member.localAddresses = (document["localAddresses"]?.arrayValue ?? [])
            .compactMap { $0.stringValue.flatMap { IPAddress($0) } }
        member.managers = (document["managers"]?.arrayValue ?? []).compactMap(\.stringValue)
        return member
    }

    /// A manager loses its log with its role, so only a certificate that says worker makes one.
    private static func role(in certificate: [UInt8]) -> NodeRole {
        let unit = try? OpenSSL.Certificate(pem: certificate).subject.organizationalUnit
        return unit == "swarm-worker" ? .worker : .manager
    }

    package var hasLog: Bool { FileManager.default.fileExists(atPath: log + "/node.id") }

    /// Deletes the log, with the copies that recoveries have left.
    ///
    /// `keepsCopy`: renames it instead, as a recovery does.
    package func removeLog(keepsCopy: Bool = false) throws {
        let files = FileManager.default
        try unsealKey()
        if keepsCopy, hasLog {
            var kept = "\(log).epoch-\(try logIdentity().consensus.epoch)"
            while files.fileExists(atPath: kept) { kept += "-old" }
            try files.moveItem(atPath: log, toPath: kept)
        } else {
            // Renamed first, so that no half of a log is opened if the daemon ends now.
            let removed = log + ".removed"
            if files.fileExists(atPath: removed) { try files.removeItem(atPath: removed) }
            if files.fileExists(atPath: log) { try files.moveItem(atPath: log, toPath: removed) }
        }
        guard !keepsCopy else { return }
        for name in try files.contentsOfDirectory(atPath: path) where name.hasPrefix("log.") {
            try files.removeItem(atPath: "\(path)/\(name)")
        }
    }

    /// The identity of the log, which a restored backup has changed.
    package func logIdentity() throws -> LogIdentity {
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
    package func gatewaySubnet() throws -> CIDR? {
        try TextFile.text(ifAny: path + "/gateway", bytesMax: 64)?.split(
            whereSeparator: \.isNewline
        )
        .first.flatMap { CIDR(String($0)) }
    }

    package func write(gatewaySubnet subnet: CIDR) throws {
        try DurableFile.replace(path + "/gateway", with: Array("\(subnet)\n".utf8))
    }

    /// The node's private and public WireGuard key; empty if none are stored.
    package func wireGuardKeys() throws -> [String] {
        try TextFile.text(ifAny: path + "/wireguard", bytesMax: 256)?.split(
            whereSeparator: \.isNewline
        )
        .map { String($0) } ?? []
    }

    package func write(wireGuardKeys keys: [String]) throws {
        try DurableFile.replace(path + "/wireguard", with: keys.flatMap { "\($0)\n".utf8 })
    }

    /// The containers outside of services that are on the swarm's networks.
    ///
    /// Throws: `Damaged` for a file that cannot be read.
    package func standaloneContainers() throws -> [StandaloneContainer] {
        let file = path + "/containers.json"
        guard FileManager.default.fileExists(atPath: file) else { return [] }
        let bytes = try TextFile.bytes(path: file, bytesMax: 64 << 20)
        guard let containers = StandaloneContainer.all(storedBytes: bytes) else {
            throw Damaged(complaint: "\(file) is damaged, or a later version has written it")
        }
        return containers
    }

    package func write(_ containers: [StandaloneContainer]) throws {
        try DurableFile.replace(
            path + "/containers.json",
            with: StandaloneContainer.storedBytes(of: containers)
        )
    }

    /// Begins a new folder, which only its owner may read; it stays unfinished until `write`.
    package func create() throws {
        try remove()
        try FileManager.default.createDirectory(
            atPath: path,
            withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700]
        )
        try DurableFile.replace(mark, with: [])
    }

    /// Stores the identity, which finishes the folder.
    package func write(_ member: Member) throws {
        try unlockKey.hold { try write(member, $0) }
    }

    func write(_ member: Member, _ unlockKey: [UInt8]?) throws {
        try DurableFile.replace(
            file,
            with: Self.bytes(of: member, try sealedKey(of: member, unlockKey))
        )
        if FileManager.default.fileExists(atPath: mark) {
            try FileManager.default.removeItem(atPath: mark)
        }
    }

    /// The member for a backup, with its private key in clear.
    package static func bytes(of member: Member) -> [UInt8] { bytes(of: member, nil) }

    /// Nil unless the bytes are a member in a known format.
    package static func member(from bytes: [UInt8]) -> Member? {
        guard let document = try? JSONValue(file: bytes),
            document["format"]?.intValue.map({ $0 <= format }) == true
        else { return nil }
        return member(document)
    }

    private static func bytes(of member: Member, _ sealed: SealedKey?) -> [UInt8] {
        func text(_ bytes: [UInt8]) -> JSONValue { .string(String(decoding: bytes, as: UTF8.self)) }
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
        if !member.localAddresses.isEmpty {
            document["localAddresses"] = .strings(member.localAddresses.map { "\($0)" })
        }
        if let sealed {
            document["sealedKey"] = sealed.json
        } else {
            document["key"] = text(member.identity.key)
        }
        return document.bytes + [0x0a]
    }

    /// Deletes the folder, if there is one.
    package func remove() throws {
        unlockKey.set(nil)
        let files = FileManager.default
        if !files.fileExists(atPath: path) { return }
        try DurableFile.replace(mark, with: [])
        try files.removeItem(atPath: path)
    }
}
