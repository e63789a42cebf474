import COpenSSL

/// Shared settings of TLS 1.3 connections: trusted authority, own certificate and protocol.
///
/// One context serves servers and clients. There are no session tickets, so every connection
/// exchanges certificates. After a renewal of the certificate, new connections need a new context;
/// existing ones keep theirs.
///
/// Proof: it is not changed after `init`; OpenSSL counts references and locks what connections
/// share.
@safe
package struct TLSContext: ~Copyable, @unchecked Sendable {
    /// A certificate with its key.
    package struct Identity: Sendable {
        package let certificate: Certificate
        package let key: PrivateKey
        /// Certificates that lead from this one to the peers' root, if its issuer is another one.
        package let chain: [Certificate]

        package init(_ certificate: Certificate, key: PrivateKey, chain: [Certificate] = []) {
            self.certificate = certificate
            self.key = key
            self.chain = chain
        }
    }

    /// Maximum size of a peer's certificates.
    private static let certificateBytesMax = 16_384

    let pointer: OpaquePointer
    let protocolName: StaticString
    let isProtocolOptional: Bool

    /// Creates the settings of connections.
    ///
    /// `root`: the only trusted certificate, for servers and clients; nil for a client that does
    /// not know it yet, and accepts every server. `identity`: a client may have none yet; what its
    /// chain leads to is trusted if `root` is.
    /// `protocolName`: the application protocol (ALPN, RFC 7301); a peer with another one is
    /// refused, and one without any unless `isProtocolOptional`. `allowsExpired`: accepts a peer whose
    /// certificate is outside its dates; `validity` of the certificate tells.
    ///
    /// Throws: `LibraryFault` when the key does not match the certificate.
    package init(
        trusting root: Certificate?,
        as identity: Identity?,
        speaking protocolName: StaticString,
        isProtocolOptional: Bool = false,
        allowsExpired: Bool = false
    ) throws(LibraryFault) {
        let made = try unsafe CryptoLibrary.checked { unsafe SSL_CTX_new(TLS_method()) }
        do throws(LibraryFault) {
            try CryptoLibrary.check {
                unsafe waggle_limit_tls(made, Self.certificateBytesMax) == 1
                    && waggle_set_protocol(made, protocolName.utf8Start) == 1
            }
            if let root {
                try CryptoLibrary.check {
                    unsafe X509_STORE_add_cert(SSL_CTX_get_cert_store(made), root.pointer) == 1
                        && SSL_CTX_add_client_CA(made, root.pointer) == 1
                }
                if allowsExpired { unsafe waggle_accept_expired(made) }
            } else {
                unsafe waggle_accept_all(made)
            }
            if let identity {
                try CryptoLibrary.check {
                    unsafe SSL_CTX_use_certificate(made, identity.certificate.pointer) == 1
                        && SSL_CTX_use_PrivateKey(made, identity.key.pointer) == 1
                }
                // Peers that trust the same issuer already do not send its chain.
                for link in identity.chain {
                    try CryptoLibrary.check {
                        unsafe waggle_add_to_chain(made, link.pointer) == 1
                            && X509_STORE_add_cert(SSL_CTX_get_cert_store(made), link.pointer) == 1
                    }
                }
            }
        } catch {
            unsafe SSL_CTX_free(made)
            throw error
        }
        unsafe pointer = unsafe made
        self.protocolName = protocolName
        self.isProtocolOptional = isProtocolOptional
    }

    /// Creates the settings of a client that only asks whether a server works: TLS 1.2 or later, with any certificate.
    package init(probing: Void) throws(LibraryFault) {
        let made = try unsafe CryptoLibrary.checked { unsafe SSL_CTX_new(TLS_client_method()) }
        unsafe waggle_accept_all(made)
        _ = unsafe SSL_CTX_ctrl(made, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(TLS1_2_VERSION), nil)
        unsafe pointer = unsafe made
        protocolName = ""
        isProtocolOptional = true
    }

    deinit {
        unsafe SSL_CTX_free(pointer)
    }
}
