package import Base

/// The names of one network, immutable; a look-up allocates nothing.
///
/// Names are relative to the network (`web`, `tasks.web`, `_http._tcp.web`), except reverse names,
/// which are full names. The table of static zone files has the root as its network. A changed
/// table shares the unchanged shards with its predecessor.
package final class NetworkTable: Sendable {
    /// The network's name; the root for the table of zone files.
    package let network: DomainName
    /// The address blocks whose reverse names belong to this network, ascending.
    package let subnets: [CIDR]
    /// The authority section of denials, encoded by the record compiler.
    package let denial: [UInt8]
    /// Number of existing names, including those without records.
    package let nameCount: Int
    /// The hash seed, which keys must share.
    package let seed: UInt64
    /// Their number is a power of two.
    private let shards: PagedArray<NameShard>

    /// A name found in a table, with the position of its record sets.
    ///
    /// Only a look-up creates it, and no denial of existence can be made from it. This prevents
    /// NXDOMAIN for names that exist.
    package struct Found: Sendable {
        let shard: Int
        /// Offset of the first set.
        let sets: Int
        package let setCount: Int
        package let underSuffixOnly: Bool
        /// Whether other servers have the records that the name lacks here.
        let isDelegated: Bool
        /// Whether some clients get other records.
        var hasVariants = false
    }

    /// An empty table.
    init(network: DomainName, seed: UInt64) {
        self.network = network
        self.seed = seed
        subnets = []
        denial = []
        nameCount = 0
        shards = PagedArray([NameShard()])
    }

    private init(
        following other: NetworkTable,
        shards: PagedArray<NameShard>,
        nameCount: Int,
        subnets: [CIDR],
        denial: [UInt8]
    ) {
        network = other.network
        seed = other.seed
        self.subnets = subnets
        self.denial = denial
        self.nameCount = nameCount
        self.shards = shards
    }

    /// Looks up the first `labels` labels of the key (at least 1).
    ///
    /// Complexity: O(bytes) when found, usually one probe when not; no allocation.
    package func find(_ key: borrowing NameKey, labels: Int) -> Found? {
        let hash = key.prefixHash(labels)
        let shard = Int(truncatingIfNeeded: hash) & (shards.count - 1)
        return Self.find(
            key,
            tag: NameShard.tag(hash),
            bytes: key.prefixBytes(labels),
            in: shards[shard].bytes,
            shard
        )
    }

    private static func find(
        _ key: borrowing NameKey,
        tag: UInt8,
        bytes count: Int,
        in bytes: [UInt8],
        _ shard: Int
    ) -> Found? {
        NameShard.find(key, tag: tag, bytes: count, in: bytes).map {
            found(bytes, at: $0, shard)
        }
    }

    @inline(__always)
    private static func found(_ bytes: [UInt8], at start: Int, _ shard: Int) -> Found {
        let standing = bytes[start + 5] & ~NameBlock.hasVariants
        return Found(
            shard: shard,
            sets: start + NameBlock.nameStart + Int(bytes[start + 4]),
            setCount: Int(bytes.uint16(at: start + 6)),
            underSuffixOnly: standing == NameRecords.Standing.underSuffixOnly.rawValue,
            isDelegated: standing == NameRecords.Standing.delegated.rawValue,
            hasVariants: bytes[start + 5] & NameBlock.hasVariants != 0
        )
    }

    /// The records that a name has for a client's service or stack; nil if it has none of these.
    ///
    /// Complexity: O(variants); no allocation.
    @inline(__always)
    func variant(of found: Found, for scopes: NameScopes) -> Found? {
        found.hasVariants ? Self.variant(of: found, for: scopes, shards[found.shard].bytes) : nil
    }

    private static func variant(of found: Found, for scopes: NameScopes, _ bytes: [UInt8]) -> Found?
    {
        var (at, count) = (found.sets, found.setCount)
        while true {
            for _ in 0..<count { at = SetPlace(bytes, shard: found.shard, at: at).end }
            let scope = UInt64(bytes.uint32(at: at)) | UInt64(bytes.uint32(at: at + 4)) << 32
            if scope == 0 { return nil }
            (at, count) = (at + NameBlock.variantHead, Int(bytes.uint16(at: at + 8)))
            guard scopes.contains(scope) else { continue }
            return Found(
                shard: found.shard,
                sets: at,
                setCount: count,
                underSuffixOnly: false,
                isDelegated: false
            )
        }
    }

    /// Looks up the key from label `label` on, or the wildcard directly below that name.
    ///
    /// Complexity: O(bytes), usually one probe; no allocation.
    func find(_ key: borrowing NameKey, fromLabel label: Int, wildcard: Bool = false) -> Found? {
        let hash = key.suffixHash(fromLabel: label, wildcard: wildcard)
        let shard = Int(truncatingIfNeeded: hash) & (shards.count - 1)
        let bytes = shards[shard].bytes
        let tag = NameShard.tag(hash)
        let place = NameShard.find(tag: tag, in: bytes) { start in
            key.suffix(
                fromLabel: label,
                wildcard: wildcard,
                equals: bytes,
                at: start + NameBlock.nameStart,
                count: Int(bytes[start + 4])
            )
        }
        return place.map { Self.found(bytes, at: $0, shard) }
    }

    /// The position of a record set, with the fields that a search needs.
    package struct SetPlace: Hashable, Sendable {
        package let shard: Int
        let at: Int
        package let type: UInt16
        /// Number of records.
        package let count: Int
        /// Offset of its image in the bytes of its shard.
        package let start: Int
        package let end: Int

        @inline(__always)
        init(_ bytes: [UInt8], shard: Int, at: Int) {
            self.shard = shard
            self.at = at
            type = bytes.uint16(at: at)
            count = bytes.uint32(at: at + 3)
            start = at + NameBlock.setHead + max(Int(bytes[at + 2]) - 1, 0)
            end = start + bytes.uint32(at: at + 7)
        }
    }

    /// The record set of a type at a name.
    package func set(of type: RecordType, in found: Found) -> SetPlace? {
        Self.set(of: type.code, shards[found.shard].bytes, found)
    }

    private static func set(of type: UInt16, _ bytes: [UInt8], _ found: Found) -> SetPlace? {
        var at = found.sets
        for _ in 0..<found.setCount {
            let set = SetPlace(bytes, shard: found.shard, at: at)
            if set.type == type { return set }
            at = set.end
        }
        return nil
    }

    /// The record set with the lowest type at a name; nil when it has none.
    package func firstSet(in found: Found) -> SetPlace? {
        if found.setCount == 0 { return nil }
        return SetPlace(shards[found.shard].bytes, shard: found.shard, at: found.sets)
    }

    /// The bytes that contain the image of a set.
    package func bytes(of set: SetPlace) -> [UInt8] { shards[set.shard].bytes }

    /// The target of a CNAME or DNAME record; nil for a set of another type.
    package func target(of set: SetPlace) -> DomainName? {
        if set.type != RecordType.cname.code, set.type != RecordType.dname.code { return nil }
        return try? DomainName(
            wire: shards[set.shard].bytes[set.at + NameBlock.setHead..<set.start]
        )
    }

    /// Every name with the images of its record sets, sorted by name.
    ///
    /// For reports and tests, not for answering questions.
    package var allNames: [(name: DomainName, sets: [(type: RecordType, image: [UInt8])])] {
        shards.all.flatMap { shard in
            shard.pieces.map { piece in
                let block = Array(piece.block)
                var at = NameBlock.nameStart + Int(block[4])
                var sets: [(RecordType, [UInt8])] = []
                for _ in 0..<block.uint16(at: 6) {
                    let set = SetPlace(block, shard: 0, at: at)
                    sets.append((RecordType(set.type), Array(block[set.start..<set.end])))
                    at = set.end
                }
                return (NameBlock.name(block, at: 0), sets)
            }
        }.sorted { $0.0 < $1.0 }
    }

    /// The number of shards, and how many of them differ from those of `other`.
    package func pieces(unlike other: NetworkTable) -> (count: Int, different: Int) {
        let pairs = zip(shards.all, other.shards.all)
        return (shards.count, pairs.count { $0.bytes != $1.bytes })
    }
}

// MARK: - Changes

extension NetworkTable {
    /// Average number of names in a shard, at most twice as many.
    ///
    /// A change to one name copies its shard.
    private static let shardNames = 8

    /// The fields of a name's block that changes need.
    func content(of name: DomainName) -> (sources: [UInt32], childCount: UInt32)? {
        let hash = NameHash.of(name.bytes, seed: seed)
        let shard = shards[Int(truncatingIfNeeded: hash) & (shards.count - 1)]
        guard let start = shard.find(name, tag: NameShard.tag(hash)) else { return nil }
        return (
            NameBlock.sources(shard.bytes, at: start),
            NameBlock.childCount(shard.bytes, at: start)
        )
    }

    /// The record sets of a name; nil unless it exists, and is the same for all clients.
    func images(of name: DomainName) -> [NameBlock.Image]? {
        var key = NameKey(seed: seed)
        key.load(name)
        guard let found = find(key, labels: key.labelCount), !found.hasVariants else { return nil }
        let bytes = shards[found.shard].bytes
        var at = found.sets
        return (0..<found.setCount).map { _ in
            let set = SetPlace(bytes, shard: found.shard, at: at)
            at = set.end
            return NameBlock.Image(
                type: RecordType(set.type),
                count: set.count,
                bytes: Array(bytes[set.start..<set.end])
            )
        }
    }

    /// A copy with changed names.
    ///
    /// `subnets`: ascending.
    func following(
        _ edits: TableEdits,
        subnets: [CIDR],
        denial: [UInt8]
    ) -> NetworkTable {
        var shards = resized(for: nameCount + edits.all.count { !$0.isRemoved })
        var count = nameCount
        let mask = UInt64(shards.count - 1)
        var ordered = edits.all
        ordered.sort { ($0.hash & mask, $0.hash) < ($1.hash & mask, $1.hash) }
        var kept: [NameShard.Kept] = []
        var start = 0
        while start < ordered.count {
            let shard = Int(ordered[start].hash & mask)
            var end = start + 1
            while end < ordered.count, Int(ordered[end].hash & mask) == shard { end += 1 }
            let old = shards[shard]
            let fresh = old.applying(ordered.span.extracting(start..<end), of: edits.bytes, &kept)
            count += fresh.nameCount - old.nameCount
            shards[shard] = fresh
            start = end
        }
        return NetworkTable(
            following: self,
            shards: shards,
            nameCount: count,
            subnets: subnets,
            denial: denial
        )
    }

    /// The shards, redistributed when their number no longer suits `count` names.
    private func resized(for count: Int) -> PagedArray<NameShard> {
        let load = count / shards.count
        let isFew = load * 4 < Self.shardNames && shards.count > 1
        if load <= 2 * Self.shardNames, !isFew { return shards }
        var wanted = 1
        while wanted * Self.shardNames < count { wanted *= 2 }
        var pieces = [[NameShard.Piece]](repeating: [], count: wanted)
        for piece in shards.all.flatMap({ $0.pieces }) {
            let name = NameBlock.bytes(of: piece.block)
            let hash = NameHash.of(name, seed: seed)
            pieces[Int(truncatingIfNeeded: hash) & (wanted - 1)].append(piece)
        }
        return PagedArray(pieces.map { NameShard($0) })
    }
}
