package import Base

/// One secret of a keyring, for AES-128, AES-192 or AES-256.
///
/// Never written anywhere: printing, dumping and reflection show only its length.
package struct SecretKey: Hashable, Sendable, CustomStringConvertible, CustomDebugStringConvertible,
    CustomReflectable
{
    /// 16, 24 or 32.
    package static let byteCounts = [16, 24, 32]

    package let bytes: [UInt8]

    /// Throws: `KeyRingFault.length`.
    package init(_ bytes: [UInt8]) throws(KeyRingFault) {
        guard Self.byteCounts.contains(bytes.count) else { throw .length(bytes.count) }
        self.bytes = bytes
    }

    package var description: String { "a key of \(bytes.count) bytes" }
    package var debugDescription: String { description }
    package var customMirror: Mirror { Mirror(self, children: [], displayStyle: .struct) }
}

/// The keys of a keyring, in order.
///
/// The first one, the primary key, encrypts; any key decrypts.
///
/// Without keys nothing is encrypted, even where encryption is configured. To change keys without
/// losing a node: add the new key everywhere, make it primary everywhere, remove the old key
/// everywhere.
package struct KeyRing: Hashable, Sendable {
    /// The most keys in a keyring: each is tried on a datagram until one decrypts it.
    package static let keysMax = 16

    package private(set) var keys: [SecretKey] = []

    /// A keyring without keys: nothing is encrypted.
    package init() {}
    /// A keyring with one key.
    package init(_ key: SecretKey) { keys = [key] }

    /// Throws: `KeyRingFault.duplicate`, `.full`.
    package init(_ keys: [SecretKey]) throws(KeyRingFault) {
        for key in keys { try add(key) }
    }

    package var isEmpty: Bool { keys.isEmpty }
    package var primary: SecretKey? { keys.first }

    /// Adds a key at the end, for decryption; the first key of a keyring also encrypts.
    ///
    /// Throws: `KeyRingFault.duplicate`, `.full`.
    package mutating func add(_ key: SecretKey) throws(KeyRingFault) {
        if keys.contains(key) { throw .duplicate }
        if keys.count >= Self.keysMax { throw .full(limit: Self.keysMax) }
        keys.append(key)
    }

    /// Makes `key` the primary key.
    ///
    /// Throws: `KeyRingFault.unknown`.
    package mutating func use(_ key: SecretKey) throws(KeyRingFault) {
        guard let place = keys.firstIndex(of: key) else { throw .unknown }
        keys.insert(keys.remove(at: place), at: 0)
    }

    /// Removes a key.
    ///
    /// Throws: `KeyRingFault.unknown`, and `.primary` for the primary key.
    package mutating func remove(_ key: SecretKey) throws(KeyRingFault) {
        guard let place = keys.firstIndex(of: key) else { throw .unknown }
        if place == 0 { throw .primary }
        keys.remove(at: place)
    }

    /// Makes one change.
    package mutating func apply(_ change: KeyChange) throws(KeyRingFault) {
        switch change {
        case .add(let key): try add(key)
        case .use(let key): try use(key)
        case .remove(let key): try remove(key)
        case .replace(let ring): self = ring
        }
    }
}

/// Why a change of the keyring was refused.
package enum KeyRingFault: Error, Hashable, Sendable {
    /// A key has 16, 24 or 32 bytes.
    case length(Int)
    /// The key is already in the keyring.
    case duplicate
    /// The key is not in the keyring.
    case unknown
    /// The key is the primary one; another key has to become primary before its removal.
    case primary
    case full(limit: Int)

    /// What a person reads.
    package var complaint: Complaint {
        switch self {
        case .length: "key: expected base64 of 16, 24 or 32 bytes"
        case .duplicate: "this key is already installed"
        case .unknown: Complaint("no such key", fix: "see 'waggle keys ls'")
        case .primary:
            Complaint(
                "this is the primary key",
                fix: "use another one first: waggle keys use FINGERPRINT"
            )
        case .full(let limit):
            Complaint("there are \(limit) keys", fix: "remove one that no node uses")
        }
    }
}

/// A change to a cluster's keyring.
package enum KeyChange: Hashable, Sendable {
    case add(SecretKey)
    case use(SecretKey)
    case remove(SecretKey)
    case replace(KeyRing)
}
