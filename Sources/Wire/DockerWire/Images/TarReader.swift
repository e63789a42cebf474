/// Reads a tar archive as its parts arrive, and keeps at most one header of it.
package struct TarReader: Sendable {
    /// Why the bytes are not the archive that was expected.
    package struct Fault: Error, Hashable, Sendable, CustomStringConvertible {
        package let description: String

        /// Takes the reason.
        package init(_ description: String) { self.description = description }
    }

    /// What the archive contains, in its order; directories are left out.
    package enum Item: Hashable, Sendable {
        /// Its content follows, and then `end`.
        case file(name: String, size: Int)
        case content(ArraySlice<UInt8>)
        case end
        /// The target is relative to the archive's top.
        case link(name: String, target: String)
    }

    static let blockBytes = 512
    private static let extensionBytesMax = 1 << 20

    private enum Place {
        case header
        case file(left: Int, padding: Int)
        /// A PAX header, which is followed by padding.
        case extensions(size: Int)
        case skipped(left: Int)
        /// A further block of the map of a GNU sparse file, whose content follows.
        case sparseMap(contentBytes: Int)
        case trailer
    }

    private var place = Place.header
    private var pending: [UInt8] = []
    /// What a PAX header has said of the next entry.
    private var overrides: [String: String] = [:]

    /// The first name, or target of a hard link, that leads out of the archive's top.
    package private(set) var outerPath: String?

    /// Begins at the start of an archive.
    package init() {}

    /// Whether the archive's end was read; without it the archive was cut off.
    package var isComplete: Bool { if case .trailer = place { true } else { false } }

    /// Reads the next part of the archive.
    package mutating func read(_ bytes: [UInt8]) throws(Fault) -> [Item] {
        var (items, rest) = ([Item](), bytes[...])
        while !rest.isEmpty {
            switch place {
            case .header:
                if let block = take(Self.blockBytes, from: &rest) { items += try begin(block) }
            case .extensions(let size):
                guard let block = take(size + Self.padding(after: size), from: &rest) else { break }
                note(extensions: block.prefix(size))
                place = .header
            case .file(let left, let padding):
                let part = rest.prefix(left)
                rest.removeFirst(part.count)
                items += [.content(part)] + (part.count == left ? [.end] : [])
                place =
                    part.count == left
                    ? .skipped(left: padding) : .file(left: left - part.count, padding: padding)
            case .skipped(let left):
                let count = min(left, rest.count)
                rest.removeFirst(count)
                place = count == left ? .header : .skipped(left: left - count)
            case .sparseMap(let bytes):
                if take(Self.blockBytes, from: &rest)?[504] == 0 { place = .skipped(left: bytes) }

            case .trailer: rest = []
            }
        }
        return items
    }

    static func padding(after size: Int) -> Int { -size & (blockBytes - 1) }

    private mutating func take(_ count: Int, from rest: inout ArraySlice<UInt8>) -> [UInt8]? {
        let part = rest.prefix(count - pending.count)
        pending += part
        rest.removeFirst(part.count)
        guard pending.count == count else { return nil }
        defer { pending = [] }
        return pending
    }

    private mutating func note(extensions: ArraySlice<UInt8>) {
        for line in String(decoding: extensions, as: UTF8.self).split(separator: "\n") {
            let pair = line.drop { $0 != " " }.dropFirst().split(separator: "=", maxSplits: 1)
            if pair.count == 2, ["path", "linkpath", "size"].contains(pair[0]) {
                overrides[String(pair[0])] = String(pair[1])
            }
        }
    }

    private mutating func begin(_ block: [UInt8]) throws(Fault) -> [Item] {
        if block.allSatisfy({ $0 == 0 }) {
            place = .trailer
            return []
        }
        func text(_ range: Range<Int>) -> String {
            String(decoding: block[range].prefix { $0 != 0 }, as: UTF8.self)
        }
        let known = overrides
        overrides = [:]
        guard Self.number(block[148..<156]) == TarWriter.checksum(block),
            let size = known["size"].map({ Int($0) }) ?? Self.number(block[124..<136]),
            (0..<1 << 50).contains(size)
        else { throw Fault("the archive is damaged") }
        let folder = text(257..<263) == "ustar" ? text(345..<500) : ""
        let path = known["path"] ?? (folder == "" ? "" : folder + "/") + text(0..<100)
        let name = Self.clean(path)
        let linked = block[156] == UInt8(ascii: "1") ? known["linkpath"] ?? text(157..<257) : ""
        // The headers that only describe others may have any name.
        if !"xgLK".utf8.contains(block[156]) {
            outerPath =
                outerPath
                ?? [path, linked].first {
                    $0.first == "/" || $0.split(separator: "/").contains("..")
                }
        }
        place = .skipped(left: size + Self.padding(after: size))
        switch block[156] {
        case UInt8(ascii: "0"), 0:
            if size == 0 { return [.file(name: name, size: 0), .end] }
            place = .file(left: size, padding: Self.padding(after: size))
            return [.file(name: name, size: size)]
        case UInt8(ascii: "1"), UInt8(ascii: "2"):
            let base = block[156] == UInt8(ascii: "2") ? name + "/../" : ""
            let target = Self.clean(base + (known["linkpath"] ?? text(157..<257)))
            return [.link(name: name, target: target)]
        case UInt8(ascii: "S") where block[482] != 0:
            place = .sparseMap(contentBytes: size + Self.padding(after: size))
            return []

        case UInt8(ascii: "x"):
            guard size <= Self.extensionBytesMax else { throw Fault("the archive is damaged") }
            if size > 0 { place = .extensions(size: size) }
            return []
        default: return []
        }
    }

    /// Reads octal digits, or the binary form of large numbers.
    private static func number(_ field: ArraySlice<UInt8>) -> Int? {
        if field.first == 0x80 {
            guard field.dropFirst().dropLast(7).allSatisfy({ $0 == 0 }) else { return nil }
            return field.suffix(7).reduce(0) { $0 << 8 | Int($1) }
        }
        let digits = field.filter { $0 != 0 && $0 != 0x20 }
        return digits.isEmpty ? 0 : Int(String(decoding: digits, as: UTF8.self), radix: 8)
    }

    /// The path without `.`, `..` and empty parts.
    static func clean(_ path: String) -> String {
        var parts: [Substring] = []
        for part in path.split(separator: "/") where part != "." {
            if part == ".." { _ = parts.popLast() } else { parts.append(part) }
        }
        return parts.joined(separator: "/")
    }
}

/// Writes the entries of a tar archive; names have at most 100 bytes.
package enum TarWriter {
    /// The end of an archive.
    package static let trailer = [UInt8](repeating: 0, count: 2 * TarReader.blockBytes)

    /// What precedes a file's content; with a target, the whole entry of a hard link.
    package static func header(_ name: String, size: Int = 0, target: String = "") -> [UInt8] {
        header(name, size: size, kind: target == "" ? "0" : "1" + target)
    }

    /// A global PAX header with a comment, which no `tar` extracts.
    package static func comment(_ text: String) -> [UInt8] {
        precondition((0...80).contains(text.utf8.count), "the record's length has two digits")
        let record = Array("\(text.utf8.count + 12) comment=\(text)\n".utf8)
        return header("pax_global_header", size: record.count, kind: "g") + record
            + padding(after: record.count)
    }

    private static func header(_ name: String, size: Int, kind: String) -> [UInt8] {
        var block = [UInt8](repeating: 0, count: TarReader.blockBytes)
        func put(_ bytes: some Sequence<UInt8>, at start: Int) {
            for (offset, byte) in zip(0..<100, bytes) { block[start + offset] = byte }
        }
        func octal(_ number: Int, _ width: Int) -> [UInt8] {
            (0..<width).reversed().map { 48 + UInt8(number >> (3 * $0) & 7) }
        }
        put(name.utf8, at: 0)
        put(octal(0o644, 7), at: 100)
        let binary = [0x80] + (0..<11).reversed().map { UInt8(size >> (8 * $0) & 0xff) }
        put(size < 1 << 33 ? octal(size, 11) : binary, at: 124)
        put(kind.utf8, at: 156)
        put("ustar\000".utf8, at: 257)
        put(octal(checksum(block), 6) + [0, 0x20], at: 148)
        return block
    }

    /// What follows a file's content.
    package static func padding(after size: Int) -> [UInt8] {
        [UInt8](repeating: 0, count: TarReader.padding(after: size))
    }

    /// A whole file.
    package static func file(_ name: String, _ content: [UInt8]) -> [UInt8] {
        header(name, size: content.count) + content + padding(after: content.count)
    }

    static func checksum(_ block: [UInt8]) -> Int {
        block.indices.reduce(0) { $0 + ((148..<156).contains($1) ? 0x20 : Int(block[$1])) }
    }
}
