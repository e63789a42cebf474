import Base

/// One name of a table with its record sets, as bytes inside a shard.
///
/// Numbers are little-endian:
///
///     length of the block  u32    bytes of the name  u8    standing  u8    record sets  u16
///     the name's bytes
///     for each set, ascending by type:
///         type  u16    bytes of the target + 1, or 0  u8    records  u32    bytes of the image  u32
///         the target's bytes, for CNAME and DNAME    the image that the name server copies from
///     if the standing has `hasVariants`, for each variant, and then 8 bytes of 0:
///         scope  u64    record sets  u16    the sets, as above
///     places of the endpoints it comes from  u32 each, ascending
///     names directly below it  u32    how many endpoints  u32
///
/// The fields that answers need come first; those that only changes need come last.
enum NameBlock {
    static let nameStart = 8
    static let setHead = 11
    static let tail = 8
    static let variantHead = 10
    /// A bit beside the standing.
    static let hasVariants: UInt8 = 0x80

    /// Appends a block.
    ///
    /// `image`: encodes a record set. `encoded`: the sets of a content that has none itself.
    static func append(
        _ name: DomainName,
        _ content: Content,
        image: (RecordSet) -> [UInt8],
        encoded: [Image] = [],
        to bytes: inout [UInt8]
    ) {
        let start = bytes.count
        bytes.append(uint32: 0)
        bytes.append(UInt8(name.bytes.count))
        let variants = content.records.variants
        bytes.append(content.records.standing.rawValue | (variants.isEmpty ? 0 : hasVariants))
        bytes.append(uint16: UInt16(content.records.sets.count + encoded.count))
        bytes += name.bytes
        append(content.records.sets, image: image, to: &bytes)
        for set in encoded { append(set, to: &bytes) }
        for variant in variants {
            bytes.append(uint32: UInt32(truncatingIfNeeded: variant.scope))
            bytes.append(uint32: UInt32(variant.scope >> 32))
            bytes.append(uint16: UInt16(variant.sets.count))
            append(variant.sets, image: image, to: &bytes)
        }
        if !variants.isEmpty { bytes += repeatElement(0, count: 8) }
        for source in content.sources { bytes.append(uint32: source) }
        bytes.append(uint32: content.childCount)
        bytes.append(uint32: UInt32(content.sources.count))
        bytes.set(uint32: UInt32(bytes.count - start), at: start)
    }

    private static func append(
        _ sets: [RecordSet],
        image: (RecordSet) -> [UInt8],
        to bytes: inout [UInt8]
    ) {
        for set in sets {
            var target: DomainName?
            if set.type == .cname || set.type == .dname, case .name(let name)? = set.data.first {
                target = name
            }
            append(
                Image(type: set.storedType, count: set.data.count, bytes: image(set)),
                target: target,
                to: &bytes
            )
        }
    }

    private static func append(_ set: Image, target: DomainName? = nil, to bytes: inout [UInt8]) {
        bytes.append(uint16: set.type.code)
        bytes.append(target.map { UInt8($0.bytes.count + 1) } ?? 0)
        bytes.append(uint32: UInt32(set.count))
        bytes.append(uint32: UInt32(set.bytes.count))
        if let target { bytes += target.bytes }
        bytes += set.bytes
    }

    /// A record set as a block has it.
    struct Image {
        let type: RecordType
        var count: Int
        var bytes: [UInt8]
    }

    /// The content of a block besides the name.
    struct Content {
        var records: NameRecords
        /// Places of the endpoints that its records come from, ascending.
        var sources: [UInt32]
        /// Number of names directly below it.
        var childCount: UInt32
    }

    static func length(_ bytes: [UInt8], at start: Int) -> Int { bytes.uint32(at: start) }

    /// The bytes of the name.
    static func bytes(_ bytes: [UInt8], at start: Int) -> ArraySlice<UInt8> {
        bytes[start + nameStart..<start + nameStart + Int(bytes[start + 4])]
    }

    /// Whether the block at an offset is that of a name.
    static func block(_ bytes: Span<UInt8>, at start: Int, hasName name: Span<UInt8>) -> Bool {
        guard Int(bytes[start + 4]) == name.count else { return false }
        for index in name.indices where bytes[start + nameStart + index] != name[index] {
            return false
        }
        return true
    }

    /// The bytes of the name in a complete block.
    static func bytes(of block: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        block.dropFirst(nameStart).prefix(Int(block[block.startIndex + 4]))
    }

    static func name(_ bytes: [UInt8], at start: Int) -> DomainName {
        guard let name = try? DomainName(wire: Self.bytes(bytes, at: start)) else {
            preconditionFailure("a table holds only well-formed names")
        }
        return name
    }

    static func sources(_ bytes: [UInt8], at start: Int) -> [UInt32] {
        let end = start + length(bytes, at: start) - tail
        let count = bytes.uint32(at: end + 4)
        return (0..<count).map { UInt32(bytes.uint32(at: end - 4 * (count - $0))) }
    }

    static func childCount(_ bytes: [UInt8], at start: Int) -> UInt32 {
        UInt32(bytes.uint32(at: start + length(bytes, at: start) - tail))
    }
}

extension [UInt8] {
    @inline(__always)
    func uint16(at index: Int) -> UInt16 {
        UInt16(self[index]) | UInt16(self[index + 1]) << 8
    }

    @inline(__always)
    func uint32(at index: Int) -> Int {
        Int(self[index]) | Int(self[index + 1]) << 8 | Int(self[index + 2]) << 16
            | Int(self[index + 3]) << 24
    }

    fileprivate mutating func append(uint16 value: UInt16) {
        append(UInt8(truncatingIfNeeded: value))
        append(UInt8(truncatingIfNeeded: value >> 8))
    }

    mutating func append(uint32 value: UInt32) {
        append(uint16: UInt16(truncatingIfNeeded: value))
        append(uint16: UInt16(truncatingIfNeeded: value >> 16))
    }

    mutating func set(uint32 value: UInt32, at index: Int) {
        for byte in 0..<4 {
            self[index + byte] = UInt8(truncatingIfNeeded: value >> UInt32(8 * byte))
        }
    }
}
