import Base

/// The names that one change adds to a table, changes or removes.
///
/// All their blocks share one array, since a large change has hundreds of thousands of them.
struct TableEdits {
    /// One name; the block of a removed one has no records.
    struct Edit {
        let hash: UInt64
        let block: Range<Int>
        let isRemoved: Bool
    }

    private(set) var bytes: [UInt8] = []
    private(set) var all: [Edit] = []
    private let seed: UInt64
    private let image: (RecordSet) -> [UInt8]

    /// Begins without edits.
    ///
    /// `seed`: that of the table. `image`: encodes a record set.
    init(seed: UInt64, image: @escaping (RecordSet) -> [UInt8]) {
        self.seed = seed
        self.image = image
    }

    /// Gives a name new content, or removes it; each name may be set once.
    mutating func set(
        _ name: DomainName,
        to content: NameBlock.Content?,
        encoded: [NameBlock.Image] = []
    ) {
        let start = bytes.count
        let stored =
            content ?? NameBlock.Content(records: NameRecords(sets: []), sources: [], childCount: 0)
        NameBlock.append(name, stored, image: image, encoded: encoded, to: &bytes)
        all.append(
            Edit(
                hash: NameHash.of(name.bytes, seed: seed),
                block: start..<bytes.count,
                isRemoved: content == nil
            )
        )
    }
}
