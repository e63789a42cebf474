import Gossip

/// Encodes and decodes compound messages, and computes the size of broadcasts in them.
///
/// Each broadcast is a `SimpleMessage` with one field, so two lengths precede it: 4 bytes for up
/// to 125 bytes, 5 for 126 and 127, and at least 6 above. Docker's nodes count 4 for each and may
/// exceed the size of a datagram; here the size is exact.
package enum TableCompound {
    /// Overhead of a broadcast of `bytes` bytes in a compound.
    package static func overhead(_ bytes: Int) -> Int {
        let simple = 1 + varintBytes(bytes)
        return simple + 1 + varintBytes(simple + bytes)
    }

    /// Size of the message with broadcasts of these lengths; a single one is sent without a
    /// compound.
    package static func bytes(_ lengths: some Sequence<Int>) -> Int {
        var content = 0
        var count = 0
        var only = 0
        for length in lengths {
            content += length + overhead(length)
            count += 1
            only = length
        }
        return count == 1 ? only : bytes(content: content)
    }

    /// The number of broadcasts, from the first one on, that fit into a message of `bytesMax`
    /// bytes.
    package static func fitting(_ lengths: some Sequence<Int>, bytesMax: Int) -> Int {
        var content = 0
        var count = 0
        for length in lengths {
            content += length + overhead(length)
            let total = count == 0 ? length : bytes(content: content)
            if total > bytesMax { break }
            count += 1
        }
        return count
    }

    /// Size of a compound with `content` bytes of content.
    static func bytes(content: Int) -> Int {
        // An empty compound has only a type.
        content == 0 ? 2 : 3 + varintBytes(content) + content
    }

    static func contentBytes(_ broadcasts: [TableBroadcast]) -> Int {
        broadcasts.reduce(0) { $0 + $1.bytes.count + overhead($1.bytes.count) }
    }
}

extension Array where Element == UInt8 {
    /// Appends a complete compound with `contentBytes` bytes of content.
    mutating func append(compound broadcasts: [TableBroadcast], contentBytes: Int) {
        append(.compound, byteCount: contentBytes)
        for broadcast in broadcasts {
            let bytes = broadcast.bytes.count
            append(item: 1, byteCount: 1 + varintBytes(bytes) + bytes)
            append(item: 1, bytes: broadcast.bytes)
        }
    }
}

/// Collects the broadcasts of a message, including those in nested compounds.
///
/// An invalid broadcast is counted and left out; the others stay. If a compound itself is invalid,
/// the broadcasts before the error stay.
struct TableCollector {
    private(set) var broadcasts: [TableBroadcast] = []
    private(set) var malformed = 0
    private let broadcastsMax: Int
    private var names = RepeatedNames()

    init(bytes: Int) {
        broadcastsMax = TableLimits.broadcastsMax(bytes: bytes)
    }

    /// Collects the broadcasts of one `GossipMessage`.
    mutating func collect(_ bytes: Span<UInt8>, _ range: Range<Int>, depth: Int = 0) {
        do throws(TableFault) {
            let envelope = try TableEnvelope(bytes, in: range)
            if envelope.type == .compound {
                try collect(compound: bytes, envelope.content, depth: depth)
            } else {
                try collect(bytes, range, envelope)
            }
        } catch {
            malformed += 1
        }
    }

    /// Collects the broadcasts in the parts of a compound.
    ///
    /// Throws: for errors in the compound itself, not in its parts.
    mutating func collect(
        compound bytes: Span<UInt8>,
        _ content: Range<Int>,
        depth: Int
    ) throws(TableFault) {
        guard depth < TableLimits.depthMax else { throw .count(limit: TableLimits.depthMax) }
        var parts = ProtobufReader(bytes, in: content)
        while let part = try parts.next() {
            guard part.number == 1 else { continue }
            var simple = ProtobufReader(bytes, in: try part.range())
            if let payload = Self.payload(&simple) {
                collect(bytes, payload, depth: depth + 1)
            } else {
                malformed += 1
            }
        }
    }

    private static func payload(_ simple: inout ProtobufReader) -> Range<Int>? {
        var payload: Range<Int>?
        do throws(TableFault) {
            while let field = try simple.next() {
                if field.number == 1 { payload = try field.range() }
            }
        } catch {
            return nil
        }
        return payload
    }

    private mutating func collect(
        _ bytes: Span<UInt8>,
        _ range: Range<Int>,
        _ envelope: TableEnvelope
    ) throws(TableFault) {
        guard range.count <= TableLimits.broadcastBytesMax else {
            throw .length(claimed: range.count, limit: TableLimits.broadcastBytesMax)
        }
        guard broadcasts.count < broadcastsMax else { throw .count(limit: broadcastsMax) }
        let content = try TableBroadcast.Content(envelope, bytes, &names)
        broadcasts.append(TableBroadcast(content, bytes: bytes.array(range)))
    }
}
