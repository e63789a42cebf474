import Base
import DockerWire
import SwarmCore

/// The checksum of an exported volume, which `tar` passes over.
///
///     comment that announces it | archive of tar, in whole records | block with the checksum
///
/// Source: docs/reference/volumes.md "Archives".
struct ArchiveSeal {
    /// A record of `LocalVolume`'s `tar`; each is one part of the digest.
    static let recordBytes = 256 << 10
    static let opening = TarWriter.comment("waggle-volume 1")

    private var digest = TreeDigest(key: 0)
    private var pending: [UInt8] = []

    /// Adds the next bytes after the opening.
    mutating func add(_ bytes: ArraySlice<UInt8>) {
        var rest = bytes
        while pending.count + rest.count >= Self.recordBytes {
            let part = rest.prefix(Self.recordBytes - pending.count)
            rest = rest.dropFirst(part.count)
            if pending.isEmpty {
                digest.add(part.span)
            } else {
                let record = pending + part
                digest.add(record.span)
                pending.removeAll(keepingCapacity: true)
            }
        }
        pending += rest
    }

    /// The block after the last record.
    var closing: [UInt8] {
        let line = Array("waggle-checksum \(digest.value.hexadecimal())\n".utf8)
        return line + TarWriter.padding(after: line.count)
    }

    /// Whether the bytes have ended with the right checksum.
    var isClosed: Bool { pending == closing }
}

/// Checks an archive for an import while it arrives.
struct ArchiveCheck {
    private static let compressors: [(magic: [UInt8], program: String)] = [
        ([0x1f, 0x8b], "gzip"), ([0x28, 0xb5, 0x2f, 0xfd], "zstd"),
        ([0xfd, 0x37, 0x7a, 0x58], "xz"),
        (Array("BZh9".utf8), "bzip2"),
    ]

    private var reader = TarReader()
    private var start: [UInt8] = []
    /// Nil for an archive of plain `tar`.
    private var seal: ArchiveSeal?

    /// Whether the last entry has arrived.
    var hasEnded: Bool { reader.isComplete }

    /// Throws before `tar` gets bytes that it must not have.
    mutating func add(_ bytes: [UInt8]) throws(CallFailure) {
        let head = bytes.prefix(ArchiveSeal.opening.count - start.count)
        start += head
        if !head.isEmpty, start == ArchiveSeal.opening { seal = ArchiveSeal() }
        seal?.add(bytes.dropFirst(head.count))
        do { _ = try reader.read(bytes) } catch { throw fault("is damaged, or is none of tar") }
        if let path = reader.outerPath {
            throw .refused("the archive has \(path.clipped(to: 200)), which is outside the volume")
        }
    }

    /// Throws unless the archive was whole.
    func finish() throws(CallFailure) {
        guard reader.isComplete else { throw fault(start.isEmpty ? "is empty" : "is cut off") }
        if seal?.isClosed == false { throw fault("fails its checksum: it is damaged, or cut off") }
    }

    private func fault(_ text: String) -> CallFailure {
        let program = Self.compressors.first { start.starts(with: $0.magic) }?.program
        return .refused(
            program.map { "the archive is compressed; pipe it through '\($0) -d'" }
                ?? "the archive \(text)"
        )
    }
}
