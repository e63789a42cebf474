package import JournalWire
import LinuxSystem
import OpenSSL

/// Encrypts and decrypts payloads: AES-256-GCM, with a unique nonce for each payload.
///
/// The cipher is part of the journal's format: another cipher needs another
/// `JournalFormat.version`. The additional authenticated data binds a payload to its position.
package struct JournalCipher: Sendable {
    private var keys: [(number: UInt32, cipher: AESGCM)]
    private var nonces = NonceSequence()

    /// Takes keys of 32 bytes; the first one encrypts.
    package init(_ keys: [KeyFile.Key]) {
        precondition(!keys.isEmpty, "a cipher has a key")
        self.keys = keys.map { ($0.number, AESGCM(key: $0.bytes)) }
    }

    /// Creates a random key.
    package static func newKey(number: UInt32) -> KeyFile.Key {
        KeyFile.Key(number: number, bytes: KernelRandom.bytes(KeyFile.keyBytes))
    }

    /// The same keys for a second writer, with nonces of its own so that none is reused.
    var withOtherNonces: JournalCipher {
        var cipher = self
        cipher.nonces = NonceSequence()
        return cipher
    }

    /// The number of the key that encrypts.
    package var number: UInt32 { keys[0].number }

    /// Returns the nonce, the ciphertext and the tag.
    package mutating func seal(_ plain: [UInt8], additional: [UInt8]) -> [UInt8] {
        let nonce = nonces.next()
        var sealed: [UInt8] = []
        sealed.reserveCapacity(plain.count + JournalFormat.sealingBytes)
        sealed += nonce
        keys[0].cipher.seal(
            plain.span,
            nonce: nonce.span,
            additional: additional.span,
            onto: &sealed
        )
        return sealed
    }

    /// Nil when the key is missing, or when the payload was changed or moved.
    package mutating func open(
        _ sealed: [UInt8],
        key number: UInt32,
        additional: [UInt8]
    ) -> [UInt8]? {
        open(sealed.span, key: number, additional: additional.span)
    }

    /// Decrypts an entry where it is in a segment's bytes, without a copy of the ciphertext.
    mutating func open(_ frame: FrameView, in span: Span<UInt8>) -> JournalEntry? {
        let (sealed, fields) = (
            span.extracting(frame.entryPayload), span.extracting(frame.entryFields)
        )
        guard let plain = open(sealed, key: frame.key(in: span), additional: fields) else {
            return nil
        }
        return frame.entry(in: span, with: plain)
    }

    private mutating func open(
        _ sealed: Span<UInt8>,
        key number: UInt32,
        additional: Span<UInt8>
    ) -> [UInt8]? {
        guard let place = keys.firstIndex(where: { $0.number == number }),
            sealed.count >= JournalFormat.sealingBytes
        else { return nil }
        return keys[place].cipher.open(
            sealed.extracting(JournalFormat.nonceBytes..<sealed.count),
            nonce: sealed.extracting(0..<JournalFormat.nonceBytes),
            additional: additional
        )
    }
}

/// Eight random bytes and a four-byte counter.
///
/// Nonces are unique in one process; two processes have the same eight bytes with a probability of
/// 2^-64.
struct NonceSequence: Sendable {
    private var front = KernelRandom.bytes(8)
    private var count: UInt32 = 0

    mutating func next() -> [UInt8] {
        if count == .max {
            front = KernelRandom.bytes(8)
            count = 0
        }
        count += 1
        return front + (0..<4).map { UInt8(truncatingIfNeeded: count >> (8 * UInt32($0))) }
    }
}
