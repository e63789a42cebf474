/// A keyring operation requested by a serf query.
package enum SerfKeyRequest: Hashable, Sendable {
    case list
    /// Decrypt with that key, too.
    case install([UInt8])
    /// Encrypt with that key from now on.
    case use([UInt8])
    case remove([UInt8])
}

/// The result of a keyring operation.
package enum SerfKeyOutcome: Hashable, Sendable {
    case done
    /// The keys, the primary one first.
    case keys([[UInt8]])
    case failed(SerfKeyFailure)
}

/// Why a keyring operation failed.
package enum SerfKeyFailure: Hashable, Sendable {
    /// The cluster is not encrypted.
    case none
    /// The key has neither 16, 24 nor 32 bytes.
    case length
    case unknown
    /// The primary key cannot be removed.
    case inUse
    case tooMany
    /// The change could not be saved.
    case notSaved

    /// nil if the keyring already is as requested: the key to install is there, or the key to
    /// remove is not.
    package init?(_ fault: KeyRingFault, of request: SerfKeyRequest) {
        switch (fault, request) {
        case (.duplicate, _), (.unknown, .remove): return nil
        case (.length, _): self = .length
        case (.unknown, _): self = .unknown
        case (.primary, _): self = .inUse
        case (.full, _): self = .tooMany
        }
    }

    var text: String {
        switch self {
        case .none: "no keys: encryption is not enabled"
        case .length: "a key has 16, 24 or 32 bytes"
        case .unknown: "that key is not installed"
        case .inUse: "the key in use cannot be removed"
        case .tooMany: "too many keys are installed"
        case .notSaved: "cannot store the change"
        }
    }
}

extension KeyRing {
    /// Executes a keyring operation that a member requested for the whole cluster.
    package mutating func execute(_ request: SerfKeyRequest) -> SerfKeyOutcome {
        if isEmpty { return .failed(.none) }
        do throws(KeyRingFault) {
            switch request {
            case .list: return .keys(keys.map(\.bytes))
            case .install(let key): try add(SecretKey(key))
            case .use(let key): try use(SecretKey(key))
            case .remove(let key): try remove(SecretKey(key))
            }
        } catch {
            return SerfKeyFailure(error, of: request).map { .failed($0) } ?? .done
        }
        return .done
    }
}
