import Node
import Base
import FoundationEssentials
import Gossip
import GossipWire
import HTTPAPI
import JSONWire
package import LinuxSystem

/// Persistent gossip state of a node: its id, its last incarnation, its table clocks, and its keys
/// after a change.
package struct GossipFiles: Sendable {
    private static let bytesMax = 65_536
    private let directory: String

    package init(directory: String) {
        self.directory = directory
    }

    var keysPath: String { "\(directory)/gossip.keys" }
    var joinPath: String { "\(directory)/gossip.join" }
    var hasJoined: Bool { FileManager.default.fileExists(atPath: joinPath) }
    private var idPath: String { "\(directory)/node.id" }
    private var incarnationPath: String { "\(directory)/gossip.incarnation" }

    /// The node's id, generated at the first start.
    ///
    /// Throws: `SystemError`, or `Damaged` for an invalid file: a new id would make this a
    /// different node.
    func id() throws -> [UInt8] {
        let text: String
        do throws(SystemError) {
            text = try TextFile.read(path: idPath, bytesMax: Self.bytesMax)
        } catch {
            guard error.isNoSuchFile else { throw error }
            return try replaceID()
        }
        guard let id = [UInt8](hexadecimal: text.filter { !$0.isWhitespace }),
            id.count == NodeMeta.idBytes
        else { throw Damaged(description: "\(idPath) is not 32 hexadecimal digits") }
        return id
    }

    /// Gives the node a new id, and returns it.
    ///
    /// Gossip takes members with one id for runs of one node. So a node gets a new one when it
    /// enters a swarm: its machine may be a clone of another node's.
    @discardableResult
    func replaceID() throws(SystemError) -> [UInt8] {
        let id = KernelRandom.bytes(NodeMeta.idBytes)
        try DurableFile.replace(idPath, with: Array((id.hexadecimal() + "\n").utf8))
        return id
    }

    private var timesPath: String { "\(directory)/gossip.times" }

    /// The table clocks of the previous run; nil for an unreadable file.
    func times() -> TableTimes? {
        let bytes: [UInt8]
        do throws(SystemError) {
            bytes = try TextFile.bytes(path: timesPath, bytesMax: Self.bytesMax)
        } catch {
            return error.isNoSuchFile ? TableTimes.none : nil
        }
        guard let document = try? JSONValue(file: bytes),
            let networks = document["networks"]?.intValue.flatMap({ UInt64(exactly: $0) }),
            let tables = document["tables"]?.intValue.flatMap({ UInt64(exactly: $0) }),
            let isFinal = document["final"]?.boolValue
        else { return nil }
        return TableTimes(networks: networks, tables: tables, isFinal: isFinal)
    }

    /// Whether a run has saved them within five seconds; managers replace no task of a node that was away for less.
    var areTimesFresh: Bool {
        let saved =
            (try? FileManager.default.attributesOfItem(atPath: timesPath))?[.modificationDate]
            as? Date
        return saved.map { (0..<5).contains(Date().timeIntervalSince($0)) } ?? false
    }

    func keep(_ times: TableTimes) throws(SystemError) {
        let document: JSONValue = [
            "networks": .integer(times.networks), "tables": .integer(times.tables),
            "final": .bool(times.isFinal),
        ]
        try DurableFile.replace(timesPath, with: document.bytes + [0x0a])
    }

    private var membersPath: String { "\(directory)/gossip.members" }

    /// Where other members were before the start; empty if nothing is known.
    func members() -> [SocketEndpoint] {
        guard let bytes = try? TextFile.bytes(path: membersPath, bytesMax: Self.bytesMax),
            let document = try? JSONValue(file: bytes)
        else { return [] }
        return (document["members"]?.arrayValue ?? []).compactMap(\.stringValue)
            .compactMap { SocketEndpoint($0) }
    }

    func keep(members: [SocketEndpoint]) throws(SystemError) {
        let document: JSONValue = ["members": .strings(members.map { "\($0)" })]
        try DurableFile.replace(membersPath, with: document.bytes + [0x0a])
    }

    /// The incarnation for this start, which must be stored before use: the current time or the
    /// previous incarnation plus one, whichever is higher.
    ///
    /// So it also increases after two starts in one second or a clock set back. An invalid file
    /// counts as 0.
    package func nextIncarnation(secondsSince2020 seconds: UInt32) throws(SystemError) -> UInt32 {
        var last: UInt32 = 0
        do throws(SystemError) {
            let text = try TextFile.read(path: incarnationPath, bytesMax: Self.bytesMax)
            last = UInt32(text.filter { !$0.isWhitespace }) ?? 0
        } catch {
            guard error.isNoSuchFile else { throw error }
        }
        // Peers ignore incarnations this high, and the clock cannot reach them.
        if last >= MemberTable.hostileIncarnation.value - 1 { last = 0 }
        return max(seconds, last + 1)
    }

    /// Stores the incarnation of this start on disk.
    package func keep(incarnation: UInt32) throws(SystemError) {
        try DurableFile.replace(incarnationPath, with: Array("\(incarnation)\n".utf8))
    }

    struct Damaged: Error, CustomStringConvertible {
        let description: String
    }

    /// The keys after the last change by a command; nil if no command has changed them.
    func keys() throws -> KeyRing? {
        let bytes: [UInt8]
        do throws(SystemError) {
            bytes = try TextFile.bytes(path: keysPath, bytesMax: Self.bytesMax)
        } catch {
            if error.isNoSuchFile { return nil }
            throw error
        }
        var reader = try ObjectReader(try JSONValue(file: bytes))
        let texts = try reader.strings("keys") ?? []
        try reader.finish()
        return try KeyRing(try texts.map { try SecretKey(base64: $0) })
    }

    /// Nil removes them.
    func keep(_ keyring: KeyRing?) throws {
        guard let keyring else { return try remove(keysPath) }
        let texts = keyring.keys.map { Base64.encode($0.bytes) }
        let document: JSONValue = ["keys": .strings(texts)]
        try DurableFile.replace(keysPath, with: document.bytes + [0x0a])
    }

    /// What `waggle join` has asked for; nil if the node was not told to join.
    func join() throws -> StoredJoin? {
        guard hasJoined else { return nil }
        var reader = try ObjectReader(
            try JSONValue(file: try TextFile.bytes(path: joinPath, bytesMax: Self.bytesMax))
        )
        var join = StoredJoin()
        join.seeds = try reader.list("seeds", as: GossipRoute.addressWanted) {
            SeedAddress($0, defaultPort: GossipRoute.port)
        }
        let subnet = try reader.parsed("subnet", as: "a subnet") { CIDR($0) }
        join.opened = try reader.parsed("address", as: "an IP address") { IPAddress($0) }
            .map { JoinedAddress($0, subnet: subnet) }
        join.ownsKeys = try reader.bool("ownsKeys") ?? false
        join.isInsecure = try reader.bool("insecure") ?? false
        return join
    }

    /// Nil removes it; that and a first join also forget where the members were.
    func keep(_ join: StoredJoin?) throws {
        guard let join else { return try remove(joinPath) }
        if (try? self.join()) == nil { try keep(members: []) }
        var document: JSONValue = ["seeds": .strings(join.seeds.map { "\($0)" })]
        document["address"] = join.opened.map { .string("\($0.address)") }
        document["subnet"] = join.opened?.subnet.map { .string("\($0)") }
        document["ownsKeys"] = join.ownsKeys ? .bool(true) : nil
        document["insecure"] = join.isInsecure ? .bool(true) : nil
        try DurableFile.replace(joinPath, with: document.bytes + [0x0a])
    }

    private func remove(_ path: String) throws {
        guard FileManager.default.fileExists(atPath: path) else { return }
        try FileManager.default.removeItem(atPath: path)
        // This also makes the removal durable.
        try keep(members: [])
    }
}

extension SecretKey {
    /// Throws: `KeyRingFault.length`, with 0 for invalid base64.
    init(base64 text: String) throws(KeyRingFault) {
        try self.init(Base64.decode(text) ?? [])
    }
}
