import Base
import Gossip
import GossipWire

/// Sizes of messages, datagrams and push/pulls, measured once with the real encoding.
///
/// All simulated names have the same length. The compression ratio is measured at several sizes
/// and taken as constant in between.
struct CompactLengths {
    private static let samples = [4, 5, 6, 7, 8, 9, 10, 12, 14, 16, 20, 24, 32, 40, 48, 64, 96]
    private static let bucket = 64
    /// The number of entries in the encoded push/pull.
    ///
    /// The size of a longer one is extrapolated.
    private static let linesMax = 1024

    let ping: Int
    let ack: Int
    let indirectPing: Int
    let nack: Int
    let alive: Int
    let suspect: Int
    let dead: Int
    /// A push/pull on a stream.
    let pushPull: Int
    /// Compressed size of 1,024 bytes of broadcasts, for each length of a datagram.
    private let ratios: [Int]
    private let frame = DatagramFrame(hasChecksum: true)

    /// `meta`: the metadata in nodes' broadcasts about themselves.
    init(nodes: Int, startsHigh: Bool, meta: [UInt8]) {
        let incarnation = Incarnation(startsHigh ? 218_003_600 : 1)
        func word(_ node: Int) -> Alive {
            let address = SimulatedName.address(node)
            return Alive(
                node: SimulatedName.name(node),
                incarnation: incarnation,
                address: AddressBytes(address.address),
                port: address.port,
                meta: meta,
                versions: .networkDB
            )
        }
        // Sequence numbers count up from a random 32-bit number.
        let sequence = SequenceNumber(0x8000_0000)
        let own = word(1)
        let other = word(2)
        let source = ProbeSource(address: own.address, port: own.port, node: own.node)
        ping =
            GossipMessage.ping(Ping(sequence: sequence, node: other.node, source: source))
            .bytes.count
        ack = GossipMessage.ack(Ack(sequence: sequence)).bytes.count
        nack = GossipMessage.nack(Nack(sequence: sequence)).bytes.count
        indirectPing =
            GossipMessage.indirectPing(
                IndirectPing(
                    sequence: sequence,
                    node: other.node,
                    target: other.address,
                    port: other.port,
                    wantsNack: true,
                    source: source
                )
            ).bytes.count
        func accusation(_ number: Int) -> [UInt8] {
            let suspect = Suspect(
                node: SimulatedName.name(number * 7919 % nodes),
                incarnation: incarnation,
                accuser: SimulatedName.name(number * 104_729 % nodes)
            )
            return GossipMessage.suspect(suspect).bytes
        }
        alive = GossipMessage.alive(own).bytes.count
        suspect = accusation(1).count
        dead =
            GossipMessage.dead(
                Dead(node: other.node, incarnation: incarnation, accuser: own.node)
            ).bytes.count
        ratios = Self.learn(frame, accusation)
        let lines = min(nodes, Self.linesMax)
        let entries = (0..<lines).map { number in
            // Evenly from the whole cluster, because the names of a larger one differ in more
            // digits.
            let word = word(number * nodes / lines)
            return MemberEntry(
                node: word.node,
                incarnation: word.incarnation,
                state: .alive,
                address: word.address,
                port: word.port,
                meta: word.meta,
                versions: word.versions
            )
        }
        let table = PushPull(isJoin: false, members: entries)
        let bytes = StreamFrame(role: .initiating).bytes(.pushPull(table)).count
        pushPull = bytes * nodes / lines
    }

    private static func learn(
        _ frame: DatagramFrame,
        _ accusation: (Int) -> [UInt8]
    ) -> [Int] {
        var writer = PacketWriter()
        var ratios = [Int](repeating: 1024, count: 1 + 8192 / bucket)
        for count in samples {
            let broadcasts = (0..<count).map { accusation(1 + $0) }
            let plain = DatagramFrame.contentBytes(
                count: count,
                bytes: broadcasts.reduce(0) { $0 + $1.count }
            )
            guard plain >= DatagramFrame.compressedFromDefault else { continue }
            let packed = writer.pack(broadcasts, in: frame).bytes.count - checksumBytes
            let ratio = min(1024, packed * 1024 / plain)
            // Valid up to the next sample, and half-way down to the one before.
            let first = (plain - plain / count / 2) / bucket
            for place in first..<max(first, ratios.count) { ratios[place] = ratio }
        }
        return ratios
    }

    private static var checksumBytes: Int {
        DatagramFrame(hasChecksum: true).datagramBytes(content: 0)
    }

    /// The length of the longest broadcast.
    var broadcast: Int { max(alive, max(suspect, dead)) }

    /// The size of a datagram with `count` messages of `bytes` bytes in total.
    @inline(__always)
    func datagram(count: Int, bytes: Int) -> Int {
        let plain = DatagramFrame.contentBytes(count: count, bytes: bytes)
        guard plain >= DatagramFrame.compressedFromDefault else {
            return frame.datagramBytes(content: plain)
        }
        return frame.datagramBytes(content: packed(plain))
    }

    /// Whether `count` messages of `bytes` bytes in total fit into one datagram.
    func fits(count: Int, bytes: Int) -> Bool {
        let plain = DatagramFrame.contentBytes(count: count, bytes: bytes)
        let content = plain >= DatagramFrame.compressedFromDefault ? packed(plain) : plain
        return count <= DatagramFrame.partsMax && content <= frame.contentBytesMax
    }

    private func packed(_ plain: Int) -> Int {
        plain * ratios[min(ratios.count - 1, plain / Self.bucket)] / 1024
    }
}
