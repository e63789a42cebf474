import CSodium

/// XSalsa20-Poly1305, with which dockerd encrypts its Raft log; OpenSSL does not have it.
///
/// It needs no `sodium_init`, which only seeds random numbers and selects faster code.
package enum SecretBox {
    /// Decrypts a tag and the bytes after it; nil if they were changed, or have another key.
    package static func open(_ sealed: [UInt8], nonce: [UInt8], key: [UInt8]) -> [UInt8]? {
        let count = sealed.count - Int(crypto_secretbox_macbytes())
        guard count >= 0, nonce.count == crypto_secretbox_noncebytes(),
            key.count == crypto_secretbox_keybytes()
        else { return nil }
        var plain = [UInt8](repeating: 0, count: count)
        let status = unsafe crypto_secretbox_open_easy(
            &plain,
            sealed,
            UInt64(sealed.count),
            nonce,
            key
        )
        return status == 0 ? plain : nil
    }
}
