import Base
import COpenSSL

/// AES-GCM with one key (NIST SP 800-38D): nonces of 12 bytes, tags of 16.
///
/// The key schedule is computed once. A copy computes its own at its first use, so each thread has
/// one.
package struct AESGCM: Sendable {
    package static let nonceBytes = 12
    package static let tagBytes = 16
    /// Limit of OpenSSL for one call.
    private static let bytesMax = Int(Int32.max) - tagBytes

    private var context: Context

    /// A key of 16, 24 or 32 bytes.
    package init(key: [UInt8]) {
        context = Context(key)
    }

    /// Appends the ciphertext and its tag to `out`.
    ///
    /// A nonce must never be reused with the same key.
    package mutating func seal(
        _ plain: Span<UInt8>,
        nonce: Span<UInt8>,
        additional: Span<UInt8>,
        onto out: inout [UInt8]
    ) {
        precondition(nonce.count == Self.nonceBytes, "a nonce of \(nonce.count) bytes")
        precondition(max(plain.count, additional.count) <= Self.bytesMax, "too much to seal")
        own()
        let bytes = plain.count + Self.tagBytes
        out.append(addingCapacity: bytes) { span in
            unsafe span.withUnsafeMutableBufferPointer { buffer, count in
                let isSealed = unsafe context.seal(plain, nonce, additional, to: buffer)
                precondition(isSealed, "AES-GCM did not seal \(plain.count) bytes")
                count = bytes
            }
        }
    }

    /// Decrypts a ciphertext with its tag; nil when the data was changed.
    package mutating func open(
        _ sealed: Span<UInt8>,
        nonce: Span<UInt8>,
        additional: Span<UInt8>
    ) -> [UInt8]? {
        let bytes = sealed.count - Self.tagBytes
        guard bytes >= 0, nonce.count == Self.nonceBytes,
            max(sealed.count, additional.count) <= Self.bytesMax
        else { return nil }
        own()
        var isOpen = false
        let plain = [UInt8](capacity: bytes) { span in
            unsafe span.withUnsafeMutableBufferPointer { buffer, count in
                isOpen = unsafe context.open(sealed, nonce, additional, to: buffer)
                count = isOpen ? bytes : 0
            }
        }
        return isOpen ? plain : nil
    }

    private mutating func own() {
        if !isKnownUniquelyReferenced(&context) { context = Context(context.key) }
    }
}

/// Owns a cipher context with its key.
///
/// Proof: as with the storage of an array, only a unique owner uses the context; of a shared one
/// only `key` is read.
@safe
private final class Context: @unchecked Sendable {
    let key: [UInt8]
    private let pointer: OpaquePointer

    init(_ key: [UInt8]) {
        CryptoLibrary.start()
        let cipher =
            switch key.count {
            case 16: unsafe EVP_aes_128_gcm()
            case 24: unsafe EVP_aes_192_gcm()
            case 32: unsafe EVP_aes_256_gcm()
            default: preconditionFailure("an AES key of \(key.count) bytes")
            }
        guard let made = unsafe EVP_CIPHER_CTX_new(),
            unsafe EVP_CipherInit_ex(made, cipher, nil, key, nil, 1) == 1
        else { preconditionFailure("no AES-GCM: \(LibraryFault.last)") }
        self.key = key
        unsafe pointer = made
    }

    deinit {
        unsafe EVP_CIPHER_CTX_free(pointer)
    }

    @unsafe
    func seal(
        _ plain: Span<UInt8>,
        _ nonce: Span<UInt8>,
        _ additional: Span<UInt8>,
        to out: UnsafeMutableBufferPointer<UInt8>
    ) -> Bool {
        unsafe plain.withUnsafeBufferPointer { plain in
            unsafe nonce.withUnsafeBufferPointer { nonce in
                unsafe additional.withUnsafeBufferPointer { additional in
                    guard let nonce = nonce.baseAddress, let out = out.baseAddress else {
                        return false
                    }
                    return unsafe waggle_gcm_seal(
                        pointer,
                        nonce,
                        additional.baseAddress,
                        Int32(additional.count),
                        plain.baseAddress,
                        Int32(plain.count),
                        out
                    ) == 1
                }
            }
        }
    }

    @unsafe
    func open(
        _ sealed: Span<UInt8>,
        _ nonce: Span<UInt8>,
        _ additional: Span<UInt8>,
        to out: UnsafeMutableBufferPointer<UInt8>
    ) -> Bool {
        let count = Int32(sealed.count - AESGCM.tagBytes)
        return unsafe sealed.withUnsafeBufferPointer { sealed in
            unsafe nonce.withUnsafeBufferPointer { nonce in
                unsafe additional.withUnsafeBufferPointer { additional in
                    guard let nonce = nonce.baseAddress, let sealed = sealed.baseAddress else {
                        return false
                    }
                    return unsafe waggle_gcm_open(
                        pointer,
                        nonce,
                        additional.baseAddress,
                        Int32(additional.count),
                        sealed,
                        count,
                        out.baseAddress
                    ) == 1
                }
            }
        }
    }
}
