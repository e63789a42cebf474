import Base

/// An immutable part of a table's names; a look-up allocates nothing.
///
/// Everything is in one array, so that a look-up touches little memory: an 8-bit tag of each
/// name's hash, the offset of its block, and the blocks (`NameBlock`) in any order. Numbers are
/// little-endian.
///
///     names  u32    tag  u8 each    place of the block  u32 each    blocks
struct NameShard: Sendable {
    let bytes: [UInt8]

    private static let head = 4

    init() {
        self.init([])
    }

    /// Creates a shard from complete blocks.
    init(_ pieces: [Piece]) {
        let start = Self.head + 5 * pieces.count
        var bytes: [UInt8] = []
        bytes.reserveCapacity(pieces.reduce(start) { $0 + $1.block.count })
        bytes.append(uint32: UInt32(pieces.count))
        for piece in pieces { bytes.append(piece.tag) }
        var place = start
        for piece in pieces {
            bytes.append(uint32: UInt32(place))
            place += piece.block.count
        }
        for piece in pieces { bytes += piece.block }
        self.bytes = bytes
    }

    /// A name's block and its tag.
    struct Piece {
        let tag: UInt8
        let block: ArraySlice<UInt8>
    }

    /// The tag in a name's hash; the lower bits of the hash select the shard.
    @inline(__always)
    static func tag(_ hash: UInt64) -> UInt8 { UInt8(hash >> 56) }

    var nameCount: Int { bytes.uint32(at: 0) }

    /// The offset of the block whose name equals the first `count` bytes of the key.
    ///
    /// Complexity: O(names of the shard), which the table keeps low; no allocation.
    static func find(
        _ key: borrowing NameKey,
        tag: UInt8,
        bytes count: Int,
        in bytes: [UInt8]
    ) -> Int? {
        let names = bytes.uint32(at: 0)
        for index in 0..<names where bytes[head + index] == tag {
            let start = bytes.uint32(at: head + names + 4 * index)
            if Int(bytes[start + 4]) == count,
                key.prefix(count, equals: bytes, at: start + NameBlock.nameStart)
            {
                return start
            }
        }
        return nil
    }

    /// The offset of the first block with that tag for which `isWanted` returns true.
    static func find(tag: UInt8, in bytes: [UInt8], _ isWanted: (Int) -> Bool) -> Int? {
        let names = bytes.uint32(at: 0)
        for index in 0..<names where bytes[head + index] == tag {
            let start = bytes.uint32(at: head + names + 4 * index)
            if isWanted(start) { return start }
        }
        return nil
    }

    /// The offset of a name's block.
    func find(_ name: DomainName) -> Int? {
        places.first { NameBlock.bytes(bytes, at: $0).elementsEqual(name.bytes) }
    }

    private var places: some Collection<Int> {
        (0..<nameCount).lazy.map { bytes.uint32(at: Self.head + nameCount + 4 * $0) }
    }

    var pieces: [Piece] {
        places.enumerated().map { index, start in
            let end = start + NameBlock.length(bytes, at: start)
            return Piece(tag: bytes[Self.head + index], block: bytes[start..<end])
        }
    }

    /// A name that is added, changed or removed.
    struct Edit {
        let name: DomainName
        let tag: UInt8
        /// Its new block; nil when the name is removed.
        let block: [UInt8]?
    }

    /// A copy with `edits` applied; each name may appear once.
    func applying(_ edits: [Edit]) -> NameShard {
        let replaced = edits.compactMap { find($0.name) }
        let kept = pieces.filter { !replaced.contains($0.block.startIndex) }
        let ordered = edits.sorted { $0.tag == $1.tag ? $0.name < $1.name : $0.tag < $1.tag }
        let fresh = ordered.compactMap { edit in
            edit.block.map { Piece(tag: edit.tag, block: $0[...]) }
        }
        return NameShard(kept + fresh)
    }
}
