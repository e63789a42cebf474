import Base
import DNSWire
package import Names

/// A record set as bytes, ready to be copied into replies.
///
/// It is compiled when a name changes and stored in the name's table. Numbers are little-endian:
///
///     size of each record, or 0  u16    glue records  u16    size of the glue  u32
///     after 0, if the sizes differ or are too large: end of each record  u32 each
///     the records, each starting with a pointer to the question's name
///     the glue records
///
/// This type only holds positions. The bytes belong to the shard and are passed separately, which
/// avoids reference counting on each use.
struct RecordImage {
    let count: Int
    /// Size of each record in bytes; 0 if the sizes differ.
    let stride: Int
    let glueCount: Int
    let glue: Range<Int>
    /// Offset of the table with the records' ends, if the sizes differ.
    private let ends: Int
    private let records: Int

    private static let head = 8

    /// `bytes` are those of the shard that contains the set.
    @inline(__always)
    init(_ set: NetworkTable.SetPlace, _ bytes: [UInt8]) {
        self.init(count: set.count, at: set.start..<set.end, bytes)
    }

    @inline(__always)
    init(count: Int, at place: Range<Int>, _ bytes: [UInt8]) {
        self.count = count
        stride = bytes.number16(place.lowerBound)
        glueCount = bytes.number16(place.lowerBound + 2)
        glue = place.upperBound - bytes.number32(place.lowerBound + 4)..<place.upperBound
        ends = place.lowerBound + Self.head
        records = stride == 0 ? ends + 4 * count : ends
    }

    /// Bytes of record `index` of the set.
    @inline(__always)
    func record(_ index: Int, _ bytes: [UInt8]) -> Range<Int> {
        if stride > 0 {
            let start = records + index * stride
            return start..<start + stride
        }
        let start = index == 0 ? 0 : bytes.number32(ends + 4 * (index - 1))
        return records + start..<records + bytes.number32(ends + 4 * index)
    }

    /// The glue records of a name in wire form, or the place where they would be.
    func glue(of name: ArraySlice<UInt8>, _ bytes: [UInt8]) -> Range<Int> {
        var (start, at) = (glue.lowerBound, glue.lowerBound)
        while at < glue.upperBound {
            var end = at
            while bytes[end] > 0 { end += 1 + Int(bytes[end]) }
            let owner = bytes[at...end]
            if name.lexicographicallyPrecedes(owner) { break }
            at = end + 11 + Int(bytes[end + 10])
            if owner != name { start = at }
        }
        return start..<at
    }

    /// Bytes of all records.
    var all: Range<Int> { records..<glue.lowerBound }
}

extension RecordCompiler {
    /// Compiles records for the name server to copy into replies.
    package static let images = RecordCompiler(
        image: { image(of: $0) },
        denial: { network, ttl in
            let zone = network.isRoot ? resolverZone : network
            var bytes: [UInt8] = []
            let data = RecordEncoder.soa(zone: zone, minimum: ttl)
            RecordEncoder.append(.question, type: .soa, ttl: ttl, data: data, to: &bytes)
            return bytes
        },
        splice: { splice($0, count: $1, $2, isAdding: $3) }
    )

    /// Records are in the order of their addresses or targets, and glue in that of its owners.
    private static func splice(
        _ bytes: [UInt8],
        count: Int,
        _ set: RecordSet,
        isAdding: Bool
    ) -> [UInt8]? {
        let (old, single) = (RecordImage(count: count, at: bytes.indices, bytes), image(of: set))
        let one = RecordImage(count: 1, at: single.indices, single)
        guard set.data.count == 1, old.glueCount + one.glueCount < UInt16.max else { return nil }
        let keyAt = set.type == .srv ? 18 : 12
        let (record, glue, key) = (
            single[one.all], single[one.glue], single[one.all].dropFirst(keyAt)
        )
        func keyOf(_ index: Int) -> ArraySlice<UInt8> {
            bytes[old.record(index, bytes)].dropFirst(keyAt)
        }
        let index = (0..<count).partitioningIndex { !keyOf($0).lexicographicallyPrecedes(key) }
        let next = isAdding ? index : index + 1
        let start = index < count ? old.record(index, bytes).lowerBound : old.all.upperBound
        let owned = old.glue(of: key, bytes)
        guard next >= count || keyOf(next) != key,
            isAdding
                ? owned.isEmpty
                : index < count && bytes[old.record(index, bytes)] == record && bytes[owned] == glue
        else { return nil }
        var (records, allGlue) = (Array(bytes[old.all]), Array(bytes[old.glue]))
        let (at, glueAt) = (start - old.all.lowerBound, owned.lowerBound - old.glue.lowerBound)
        records.replaceSubrange(
            at..<at + (isAdding ? 0 : record.count),
            with: isAdding ? record : []
        )
        allGlue.replaceSubrange(glueAt..<glueAt + owned.count, with: isAdding ? glue : [])
        let shift = isAdding ? record.count : -record.count
        var ends = (0..<count).map {
            old.record($0, bytes).upperBound - old.all.lowerBound + ($0 < index ? 0 : shift)
        }
        ends.replaceSubrange(index..<next, with: isAdding ? [at + record.count] : [])
        return image(
            records,
            ends: ends,
            glue: allGlue,
            count: old.glueCount + (isAdding ? one.glueCount : -one.glueCount)
        )
    }

    private static func image(of set: RecordSet) -> [UInt8] {
        if set.data.count == 1, set.glue.isEmpty, case let data = set.data[0].bytes,
            data.count < 1024
        {
            // Most sets have one record: a pointer, ten bytes and the data.
            var image: [UInt8] = []
            image.reserveCapacity(8 + 12 + data.count)
            image.append(number: 12 + data.count, bytes: 8)
            RecordEncoder.append(.question, type: set.type, ttl: set.ttl, data: data, to: &image)
            return image
        }
        var records: [UInt8] = []
        records.reserveCapacity(48 + 16 * set.data.count)
        var ends: [Int] = []
        for data in set.data {
            RecordEncoder.append(
                .question,
                type: set.type,
                ttl: set.ttl,
                data: data.bytes,
                to: &records
            )
            ends.append(records.count)
        }
        var glue: [UInt8] = []
        var glueCount = 0
        for record in set.glue {
            guard let type = record.data.type, glueCount < Int(UInt16.max) else { continue }
            RecordEncoder.append(
                .name(record.owner),
                type: type,
                ttl: set.ttl,
                data: record.data.bytes,
                to: &glue
            )
            glueCount += 1
        }
        return image(records, ends: ends, glue: glue, count: glueCount)
    }

    private static func image(
        _ records: [UInt8],
        ends: [Int],
        glue: [UInt8],
        count glueCount: Int
    ) -> [UInt8] {
        let stride = records.count / max(1, ends.count)
        // A record too long for the size field counts as one of different size.
        let isUniform =
            stride <= Int(UInt16.max) && ends.enumerated().allSatisfy { $1 == ($0 + 1) * stride }
        var image: [UInt8] = []
        image.reserveCapacity(8 + (isUniform ? 0 : 4 * ends.count) + records.count + glue.count)
        image.append(number: isUniform ? stride : 0, bytes: 2)
        image.append(number: glueCount, bytes: 2)
        image.append(number: glue.count, bytes: 4)
        if !isUniform { for end in ends { image.append(number: end, bytes: 4) } }
        image += records
        image += glue
        return image
    }
}

extension RecordData {
    /// The data in wire form.
    fileprivate var bytes: [UInt8] {
        switch self {
        case .a(let address): address.bytes
        case .aaaa(let address): address.bytes
        case .name(let name): RecordEncoder.wire(name)
        case .srv(let priority, let weight, let port, let target):
            RecordEncoder.srv(priority: priority, weight: weight, port: port, target: target)
        case .wire(let bytes): bytes
        }
    }
}

extension [UInt8] {
    @inline(__always)
    fileprivate func number16(_ at: Int) -> Int { Int(self[at]) | Int(self[at + 1]) << 8 }

    @inline(__always)
    fileprivate func number32(_ at: Int) -> Int {
        number16(at) | Int(self[at + 2]) << 16 | Int(self[at + 3]) << 24
    }

    fileprivate mutating func append(number: Int, bytes: Int) {
        for index in 0..<bytes { append(UInt8(truncatingIfNeeded: number >> (8 * index))) }
    }
}

/// The zone of negative answers for names that belong to no network and no zone file.
let resolverZone: DomainName = {
    guard let name = try? DomainName("waggle.internal") else {
        preconditionFailure("a constant name is well formed")
    }
    return name
}()
