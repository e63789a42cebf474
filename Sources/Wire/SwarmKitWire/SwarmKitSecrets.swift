import JSONWire

/// Finds what Docker's API does not show in the files of one of its managers: the values of secrets,
/// and the registry passwords of services.
///
///     certificates/swarm-node.key     its PEM header `raft-dek` has the key of the other files
///     raft/snap-v3-encrypted/*.snap   etcd's snapshots, with all objects
///     raft/wal-v3-encrypted/*.wal     etcd's log, with the objects that each entry wrote
///
/// The log is not replayed. A value counts only if its record is authentic, and its object has the
/// id and the version that the API shows. So damaged, unfinished and outdated records are skipped,
/// and what they would have had is missing in the result. Sources: SwarmKit's `api/*.proto` and
/// `manager/encryption`, etcd's `wal` and `snap`.
package struct SwarmKitSecrets {
    /// XSalsa20-Poly1305; returns nil unless the bytes are authentic.
    package typealias Cipher = (_ sealed: [UInt8], _ nonce: [UInt8], _ key: [UInt8]) -> [UInt8]?

    /// Why the key file gives no key.
    package enum Fault: Error, Hashable, CustomStringConvertible {
        case noKey
        case otherCipher(UInt64)
        case locked

        package var description: String {
            switch self {
            case .noKey: "it has no key for the Raft log"
            case .otherCipher(let number): "it has cipher \(number), as in FIPS mode"
            case .locked: "the swarm's unlock key does not open it"
            }
        }
    }

    private static let noCipher: UInt64 = 0
    private static let secretBox: UInt64 = 1
    private static let entryRecord: UInt64 = 2
    private static let removal: UInt64 = 3

    /// The values by the ids of their secrets.
    package private(set) var secrets: [String: [UInt8]] = [:]
    /// The credentials by the ids of their services; empty for a service that has none.
    package private(set) var registryAuths: [String: String] = [:]
    /// The last version of each service by its name, also of entries that were not committed.
    package private(set) var serviceVersions: [String: UInt64] = [:]
    private let versions: [String: UInt64]
    private let cipher: Cipher
    /// Two of them while dockerd replaces its key.
    private var keys: [[UInt8]] = []

    /// `versions`: those of the wanted secrets and services, by their ids.
    ///
    /// `unlockKey`: as
    /// `docker swarm unlock-key` prints it; empty without autolock.
    package init(
        keyFile: [UInt8],
        unlockKey: String,
        versions: [String: UInt64],
        cipher: @escaping Cipher
    ) throws(Fault) {
        (self.versions, self.cipher) = (versions, cipher)
        let unlocking = Self.bytes(ofBase64: unlockKey.split(separator: "-").last ?? "")
        var fault = Fault.noKey
        for line in keyFile.split(separator: 0x0a) where keys.count < 2 {
            let words = String(decoding: line, as: UTF8.self).split(separator: " ")
            guard words.count == 2, ["raft-dek:", "raft-dek-pending:"].contains(words[0]) else {
                continue
            }
            let record = ProtobufMessage(Self.bytes(ofBase64: words[1])[...])
            switch record.integer(1) {
            case Self.noCipher: keys += record[2].map { [Array($0.bytes)] } ?? []
            case Self.secretBox:
                keys += open(record, with: [unlocking]).map { [Array($0.bytes)] } ?? []
                fault = .locked
            case let other: fault = .otherCipher(other)
            }
        }
        if keys.isEmpty { throw fault }
    }

    /// Reads a file of `snap-v3-encrypted`.
    package mutating func read(snapshot bytes: [UInt8]) {
        guard let record = ProtobufMessage(bytes[...])[2]?[1],
            let store = open(record, with: keys)?[3]
        else { return }
        serviceVersions = [:]
        store.forEach(2) { take(service: $0) }
        store.forEach(6) { take(secret: $0) }
    }

    /// Reads a file of `wal-v3-encrypted`; older files come first.
    package mutating func read(log bytes: [UInt8]) {
        var rest = bytes[...]
        while rest.count >= 8 {
            let front = rest.prefix(8).reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            let (count, padding) = (Int(front & ~(0xff << 56)), Int(front >> 56 & 7))
            rest = rest.dropFirst(8)
            // The rest of the newest file is filled with zeros.
            guard count > 0, count <= rest.count else { return }
            let record = ProtobufMessage(rest.prefix(count))
            rest = rest.dropFirst(count + padding)
            guard record.integer(1) == Self.entryRecord, let sealed = record[3]?[4] else {
                continue
            }
            open(sealed, with: keys)?.forEach(2) { action in
                if let service = action[3] {
                    take(service: service, isRemoved: action.integer(1) == Self.removal)
                }
                if let secret = action[7] { take(secret: secret) }
            }
        }
    }

    private mutating func take(secret: ProtobufMessage) {
        guard let id = wantedID(of: secret), let value = secret[3]?[2] else { return }
        secrets[id] = Array(value.bytes)
    }

    private mutating func take(service: ProtobufMessage, isRemoved: Bool = false) {
        if let name = service[3]?[1]?[1]?.text {
            serviceVersions[name] = isRemoved ? nil : service[2]?[1]?.integer(1)
        }
        guard let id = wantedID(of: service), let container = service[3]?[2]?[1] else { return }
        registryAuths[id] = container[10]?[64]?.text ?? ""
    }

    private func wantedID(of object: ProtobufMessage) -> String? {
        guard let id = object[1]?.text, let version = object[2]?[1]?.integer(1) else { return nil }
        return versions[id] == version ? id : nil
    }

    /// Decrypts a `MaybeEncryptedRecord`; one in clear text has no proof, and does not count.
    private func open(_ record: ProtobufMessage, with keys: [[UInt8]]) -> ProtobufMessage? {
        guard record.integer(1) == Self.secretBox, let sealed = record[2], let nonce = record[3]
        else { return nil }
        for key in keys {
            if let plain = cipher(Array(sealed.bytes), Array(nonce.bytes), key) {
                return ProtobufMessage(plain[...])
            }
        }
        return nil
    }

    private static func bytes(ofBase64 text: Substring) -> [UInt8] {
        Base64.decode(String(text)) ?? []
    }
}
