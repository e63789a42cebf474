import Base

/// The file with the identity of a journal's owner.
package enum NodeFile {
    package static let bytes = 64

    private static let checkedBytes = 52

    package static func encoded(_ identity: JournalIdentity) -> [UInt8] {
        var out: [UInt8] = []
        out.put(JournalFormat.nodeMagic)
        out.put(UInt32(JournalFormat.version))
        out.put(identity.epoch)
        for number in [identity.high, identity.low, identity.node] { out.put(number) }
        out.put(UInt32(identity.holdsSecrets ? 1 : 0))
        out.fill(to: checkedBytes)
        out.put(CRC32.of(out.span))
        out.fill(to: bytes)
        return out
    }

    package static func identity(_ span: Span<UInt8>) throws(FileFault) -> JournalIdentity {
        guard span.count >= bytes else { throw .short(needed: bytes, have: span.count) }
        guard span.number64(at: 0) == JournalFormat.nodeMagic else { throw .notOurs }
        guard CRC32.of(span.extracting(0..<checkedBytes)) == span.number32(at: checkedBytes)
        else { throw .checksum }
        guard span.number16(at: 8) == JournalFormat.version else {
            throw .version(span.number16(at: 8))
        }
        return JournalIdentity(
            high: span.number64(at: 16),
            low: span.number64(at: 24),
            epoch: span.number32(at: 12),
            node: span.number64(at: 32),
            holdsSecrets: span.number32(at: 40) != 0
        )
    }
}

/// The file with the encryption keys of payloads.
///
/// The first key encrypts; each entry contains the number of the key that decrypts it.
package enum KeyFile {
    package struct Key: Hashable, Sendable {
        package var number: UInt32
        package var bytes: [UInt8]

        package init(number: UInt32, bytes: [UInt8]) {
            self.number = number
            self.bytes = bytes
        }
    }

    /// The form of the keys in the file.
    package enum Form: UInt16, Hashable, Sendable {
        case plain = 0
        /// Encrypted with a key that an operator enters at each start.
        case locked = 1
    }

    package static let keyBytes = 32
    package static let keysMax = 16
    package static let bytesMax = 64 + keysMax * 40 + JournalFormat.sealingBytes

    package static func encoded(_ keys: [Key]) -> [UInt8] {
        var out = head(.plain, UInt32(keys.count))
        for key in keys {
            out.put(key.number)
            out.put(UInt32(key.bytes.count))
            out += key.bytes
        }
        out.put(CRC32.of(out.span))
        return out
    }

    /// The file of locked keys; `sealed` is the file of plain keys, encrypted.
    package static func encoded(locked sealed: [UInt8]) -> [UInt8] {
        var out = head(.locked, UInt32(sealed.count)) + sealed
        out.put(CRC32.of(out.span))
        return out
    }

    /// `count`: the number of plain keys, or of encrypted bytes.
    private static func head(_ form: Form, _ count: UInt32) -> [UInt8] {
        var out: [UInt8] = []
        out.put(JournalFormat.keyMagic)
        out.put(JournalFormat.version)
        out.put(form.rawValue)
        out.put(count)
        return out
    }

    /// The reason why the file's keys cannot be read.
    package enum Fault: Error, Hashable, Sendable {
        case file(FileFault)
        /// The keys are in a file that was encrypted to these bytes.
        case locked([UInt8])
    }

    package static func keys(_ span: Span<UInt8>) throws(Fault) -> [Key] {
        guard span.count >= 20 else { throw .file(.short(needed: 20, have: span.count)) }
        guard span.number64(at: 0) == JournalFormat.keyMagic else { throw .file(.notOurs) }
        let end = span.count - 4
        guard CRC32.of(span.extracting(0..<end)) == span.number32(at: end) else {
            throw .file(.checksum)
        }
        guard span.number16(at: 8) == JournalFormat.version else {
            throw .file(.version(span.number16(at: 8)))
        }
        let count = Int(span.number32(at: 12))
        switch Form(rawValue: span.number16(at: 10)) {
        case .plain: break
        case .locked where count == end - 16: throw .locked(span.copy(16..<end))
        case .locked: throw .file(.short(needed: count + 20, have: span.count))
        case nil: throw .file(.version(span.number16(at: 10)))
        }
        guard count > 0, count <= keysMax, end == 16 + count * (8 + keyBytes) else {
            throw .file(.short(needed: 16 + min(count, keysMax) * 40 + 4, have: span.count))
        }
        return (0..<count).map { place in
            let start = 16 + place * (8 + keyBytes)
            return Key(
                number: span.number32(at: start),
                bytes: span.copy(start + 8..<start + 8 + keyBytes)
            )
        }
    }
}
