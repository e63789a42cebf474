package import Base

/// A file system in memory that keeps written data apart from what a crash would leave.
package struct DiskImage: Sendable {
    package struct Inode: Sendable {
        /// The contents that a reader sees.
        package var current: [UInt8] = []
        /// The contents that are durable.
        package var durable: [UInt8] = []
        /// Writes since the last sync, in order.
        package var pending: [(offset: Int, bytes: [UInt8])] = []

        mutating func write(_ bytes: [UInt8], at offset: Int) {
            DiskImage.put(bytes[...], at: offset, into: &current)
            pending.append((offset, bytes))
        }

        mutating func sync() {
            for (offset, bytes) in pending {
                DiskImage.put(bytes[...], at: offset, into: &durable)
            }
            pending = []
        }
    }

    package enum NameChange: Sendable {
        case bind(String, Int)
        case move(String, String)
        case drop(String)
    }

    /// The effect of a crash on writes that were not synced.
    package enum Fate: CaseIterable, Sendable {
        case absent, present, front, back, mixed
    }

    static let sectorBytes = 512

    package init() {}

    package var inodes: [Int: Inode] = [:]
    package var names: [String: Int] = [:]
    package var durableNames: [String: Int] = [:]
    /// Changes of names since the last sync of their folder, in order.
    package var pendingNames: [(folder: String, change: NameChange)] = []

    /// The image after a power failure.
    ///
    /// `namesKept`: whether changes of names that were not synced survive.
    package func crashed(_ fate: Fate, namesKept: Bool) -> DiskImage {
        var image = DiskImage()
        image.names = durableNames
        if namesKept {
            for (_, change) in pendingNames { Self.apply(change, to: &image.names) }
        }
        image.durableNames = image.names
        for inode in Set(image.names.values) {
            var bytes = inodes[inode]?.durable ?? []
            for (place, write) in (inodes[inode]?.pending ?? []).enumerated() {
                Self.tear(write.bytes, at: write.offset, fate, seed: place, into: &bytes)
            }
            image.inodes[inode] = Inode(current: bytes, durable: bytes)
        }
        return image
    }

    /// The image after a power failure.
    ///
    /// Chance decides on each sector, and on how many of the changes of names survive; the first
    /// ones do.
    package func crashed(by chance: inout SeededGenerator) -> DiskImage {
        var image = DiskImage()
        image.names = durableNames
        let kept = Int(chance.below(UInt32(pendingNames.count + 1)))
        for (_, change) in pendingNames.prefix(kept) { Self.apply(change, to: &image.names) }
        image.durableNames = image.names
        for inode in Set(image.names.values).sorted() {
            var bytes = inodes[inode]?.durable ?? []
            for write in inodes[inode]?.pending ?? [] {
                Self.tear(write.bytes, at: write.offset, by: &chance, into: &bytes)
            }
            image.inodes[inode] = Inode(current: bytes, durable: bytes)
        }
        return image
    }

    private static func tear(
        _ bytes: [UInt8],
        at offset: Int,
        by chance: inout SeededGenerator,
        into target: inout [UInt8]
    ) {
        // All of it survives, nothing, or each sector by chance.
        let fate = chance.below(4)
        if fate == 0 { return }
        var start = offset
        while start < offset + bytes.count {
            let end = min(offset + bytes.count, (start / sectorBytes + 1) * sectorBytes)
            if fate == 1 || chance.below(2) == 0 {
                put(bytes[(start - offset)..<(end - offset)], at: start, into: &target)
            }
            start = end
        }
    }

    /// Writes the sectors that survive by this fate.
    private static func tear(
        _ bytes: [UInt8],
        at offset: Int,
        _ fate: Fate,
        seed: Int,
        into target: inout [UInt8]
    ) {
        let first = offset / sectorBytes
        let last = (offset + bytes.count - 1) / sectorBytes
        for sector in first...max(first, last) {
            let place = sector - first
            let isThere =
                switch fate {
                case .absent: false
                case .present: true
                case .front: place * 2 <= last - first && first != last
                case .back: place * 2 > last - first
                case .mixed: (place &* 7 &+ seed &* 3) % 3 != 0
                }
            guard isThere else { continue }
            let start = max(offset, sector * sectorBytes)
            let end = min(offset + bytes.count, (sector + 1) * sectorBytes)
            put(bytes[(start - offset)..<(end - offset)], at: start, into: &target)
        }
    }

    static func put(_ bytes: ArraySlice<UInt8>, at offset: Int, into target: inout [UInt8]) {
        let end = offset + bytes.count
        if target.count < end { target += [UInt8](repeating: 0, count: end - target.count) }
        target.replaceSubrange(offset..<end, with: bytes)
    }

    package static func apply(_ change: NameChange, to names: inout [String: Int]) {
        switch change {
        case .bind(let path, let inode): names[path] = inode
        case .move(let path, let target):
            if let inode = names.removeValue(forKey: path) { names[target] = inode }
        case .drop(let path): names[path] = nil
        }
    }

    package static func folder(of path: String) -> String {
        path.lastIndex(of: "/").map { String(path[..<$0]) } ?? ""
    }

    /// A file's bytes, which a test can corrupt.
    package subscript(path: String) -> [UInt8]? {
        get { names[path].flatMap { inodes[$0]?.current } }
        set {
            guard let newValue else {
                names[path] = nil
                durableNames[path] = nil
                return
            }
            let inode = names[path] ?? (inodes.keys.max() ?? 0) + 1
            names[path] = inode
            durableNames[path] = inode
            inodes[inode] = Inode(current: newValue, durable: newValue)
        }
    }

    package func paths(_ suffix: String) -> [String] {
        names.keys.filter { $0.hasSuffix(suffix) }.sorted()
    }
}
