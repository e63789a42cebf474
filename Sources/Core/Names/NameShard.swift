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

    private init(bytes: [UInt8]) {
        self.bytes = bytes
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
    func find(_ name: DomainName, tag: UInt8) -> Int? {
        let wire = name.bytes
        let own = bytes.span
        let count = nameCount
        for index in 0..<count where own[Self.head + index] == tag {
            let start = bytes.uint32(at: Self.head + count + 4 * index)
            if NameBlock.block(own, at: start, hasName: wire.span) { return start }
        }
        return nil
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

    /// A block of an earlier shard that stays.
    struct Kept {
        let tag: UInt8
        let block: Range<Int>
    }

    /// A copy with some of the edits applied, whose blocks are in `blocks`.
    ///
    /// `staying`: only memory, which the calls for many shards share.
    func applying(
        _ edits: Span<TableEdits.Edit>,
        of blocks: [UInt8],
        _ staying: inout [Kept]
    ) -> NameShard {
        list(into: &staying, without: edits, of: blocks.span)
        var count = staying.count
        var blockBytes = staying.reduce(0) { $0 + $1.block.count }
        for index in edits.indices where !edits[index].isRemoved {
            count += 1
            blockBytes += edits[index].block.count
        }
        var new = [UInt8](capacity: Self.head + 5 * count + blockBytes) { out in
            for byte in 0..<4 { out.append(count.littleByte(byte)) }
            for index in staying.indices { out.append(staying[index].tag) }
            for index in edits.indices where !edits[index].isRemoved {
                out.append(Self.tag(edits[index].hash))
            }
            var place = Self.head + 5 * count
            for index in staying.indices {
                for byte in 0..<4 { out.append(place.littleByte(byte)) }
                place += staying[index].block.count
            }
            for index in edits.indices where !edits[index].isRemoved {
                for byte in 0..<4 { out.append(place.littleByte(byte)) }
                place += edits[index].block.count
            }
        }
        // Neighbours are copied together.
        var run = 0..<0
        for piece in staying {
            if !run.isEmpty, piece.block.lowerBound != run.upperBound {
                new += bytes[run]
                run = 0..<0
            }
            run = (run.isEmpty ? piece.block : run).lowerBound..<piece.block.upperBound
        }
        new += bytes[run]
        for index in edits.indices where !edits[index].isRemoved {
            new += blocks[edits[index].block]
        }
        return NameShard(bytes: new)
    }

    private func list(
        into staying: inout [Kept],
        without edits: Span<TableEdits.Edit>,
        of blocks: Span<UInt8>
    ) {
        staying.removeAll(keepingCapacity: true)
        let own = bytes.span
        let count = nameCount
        names: for index in 0..<count {
            let tag = own[Self.head + index]
            let start = bytes.uint32(at: Self.head + count + 4 * index)
            for edit in edits.indices where Self.tag(edits[edit].hash) == tag {
                let at = edits[edit].block.lowerBound
                let name = blocks.extracting(
                    at + NameBlock.nameStart..<at + NameBlock.nameStart + Int(blocks[at + 4])
                )
                if NameBlock.block(own, at: start, hasName: name) { continue names }
            }
            staying.append(
                Kept(tag: tag, block: start..<start + NameBlock.length(bytes, at: start))
            )
        }
    }
}

extension Int {
    /// One byte of the number, where 0 is the least significant.
    fileprivate func littleByte(_ index: Int) -> UInt8 {
        UInt8(truncatingIfNeeded: self >> (8 * index))
    }
}
