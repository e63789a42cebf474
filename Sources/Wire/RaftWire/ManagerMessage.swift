package import Base
package import Raft

/// A consensus message between managers.
///
/// Layout: version (1), kind (1 Raft, 2 snapshot transfer), the 16 bytes of the cluster's id, its
/// epoch, sender, receiver, then the body. Numbers are varints with the lowest seven bits first,
/// in their shortest form; snapshot ids and starts are eight bytes, little-endian. Bytes after the
/// body are refused: another layout needs another version.
package enum ManagerMessage: Hashable, Sendable {
    case raft(RaftMessage)
    case snapshot(SnapshotMessage)

    static let version: UInt8 = 1
    private static let raftKind: UInt8 = 1
    private static let snapshotKind: UInt8 = 2

    package var bytes: [UInt8] {
        var writer = WireWriter(capacity: 96 + about)
        writer.byte(Self.version)
        switch self {
        case .raft(let message):
            writer.byte(Self.raftKind)
            writer.head(message.cluster, message.from, message.to)
            writer.raft(message)
        case .snapshot(let message):
            writer.byte(Self.snapshotKind)
            writer.head(message.cluster, message.from, message.to)
            writer.snapshot(message.body)
        }
        return writer.bytes
    }

    /// Approximate size of the body.
    private var about: Int {
        switch self {
        case .raft(let message):
            guard case .append(let append) = message.body else { return 0 }
            return append.entries.reduce(0) { $0 + $1.bytes }
        case .snapshot(let message):
            guard case .chunk(let chunk) = message.body else { return 0 }
            return chunk.bytes.count
        }
    }

    /// Throws: `WireFault` for messages that this version does not produce.
    package init(_ bytes: Span<UInt8>) throws(WireFault) {
        var reader = WireReader(bytes)
        let version = try reader.byte()
        guard version == Self.version else { throw .version(version) }
        let kind = try reader.byte()
        let high = try reader.fixed()
        let low = try reader.fixed()
        let cluster = ClusterIdentity(high: high, low: low, epoch: try reader.number32())
        let from = RaftID(try reader.number())
        let to = RaftID(try reader.number())
        switch kind {
        case Self.raftKind: self = .raft(try reader.raft(cluster, from: from, to: to))
        case Self.snapshotKind:
            let body = try reader.snapshot(cluster, from: from, to: to)
            self = .snapshot(SnapshotMessage(cluster: cluster, from: from, to: to, body: body))
        default: throw .kind(kind, offset: 1)
        }
        try reader.end()
    }
}

extension WireWriter {
    fileprivate mutating func head(_ cluster: ClusterIdentity, _ from: RaftID, _ to: RaftID) {
        fixed(cluster.high)
        fixed(cluster.low)
        number(cluster.epoch)
        number(from.raw)
        number(to.raw)
    }

    /// Layout: kind of the body (1 offer, 2 chunk, 3 acknowledged, 4 refused), the 8 bytes of the
    /// snapshot's id except in an offer, then: a Raft message without its header; offset, length
    /// and bytes; the next offset; the reason.
    fileprivate mutating func snapshot(_ body: SnapshotMessage.Body) {
        switch body {
        case .offer(let message):
            byte(1)
            raft(message)
        case .chunk(let chunk):
            byte(2)
            fixed(chunk.id)
            number(chunk.offset)
            run(chunk.bytes)
        case .acknowledged(let id, let next):
            byte(3)
            fixed(id)
            number(next)
        case .refused(let id, let refusal):
            byte(4)
            fixed(id)
            switch refusal {
            case .outdated: byte(1)
            case .unknown: byte(2)
            case .damaged: byte(3)
            case .noRoom: byte(4)
            }
        }
    }
}

extension WireReader {
    /// An offer's Raft message has the same sender and receiver.
    @_lifetime(self: copy self)
    fileprivate mutating func snapshot(
        _ cluster: ClusterIdentity,
        from: RaftID,
        to: RaftID
    ) throws(WireFault) -> SnapshotMessage.Body {
        let offset = at
        switch try byte() {
        case 1: return .offer(try raft(cluster, from: from, to: to))
        case 2:
            let id = try fixed()
            let start = try number()
            let bytes = try bytes(max: WireLimits.chunkBytesMax)
            return .chunk(SnapshotChunk(id: id, offset: start, bytes: bytes))
        case 3:
            let id = try fixed()
            return .acknowledged(id: id, next: try number())
        case 4:
            let id = try fixed()
            let offset = at
            switch try byte() {
            case 1: return .refused(id: id, .outdated)
            case 2: return .refused(id: id, .unknown)
            case 3: return .refused(id: id, .damaged)
            case 4: return .refused(id: id, .noRoom)
            case let why: throw .kind(why, offset: offset)
            }
        case let kind: throw .kind(kind, offset: offset)
        }
    }
}
