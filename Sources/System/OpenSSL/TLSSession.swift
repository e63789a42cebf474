import Base
import COpenSSL

/// One side of a TLS 1.3 connection without a socket; the caller transports the bytes.
///
///     from the peer -> receive -> plain bytes
///     plain bytes  -> send    -> takeOutgoing -> to the peer
///
/// After each call, even a failed one, `takeOutgoing` returns the bytes for the peer. If the
/// server refuses a client's certificate, the client learns it from a `receive` after its
/// handshake.
///
/// Proof: it has one owner at a time, and OpenSSL binds a connection to no thread.
@safe
package struct TLSSession: ~Copyable, @unchecked Sendable {
    /// Maximum size of the plaintext in one record (RFC 8446 §5.1).
    private static let recordBytesMax = 16_384
    /// A buffer that held more is replaced, because OpenSSL never shrinks one.
    private static let keptBytesMax = 4096

    private let pointer: OpaquePointer
    /// Owned by the session.
    private var incoming: OpaquePointer
    private var outgoing: OpaquePointer
    private let protocolName: StaticString
    private let isProtocolOptional: Bool
    private var fault: TLSFault?

    /// Whether the handshake is complete, so that `peer` is known and data can be sent.
    package private(set) var isOpen = false
    /// Whether the peer has closed its sending side.
    package private(set) var isEnded = false

    /// Creates the server's side; the client may have no certificate.
    package init(accepting context: borrowing TLSContext) {
        self.init(context)
        unsafe SSL_set_accept_state(pointer)
    }

    /// Creates the client's side; `name` must be one of the host names in the server's
    /// certificate.
    package init(connecting context: borrowing TLSContext, expecting name: String) {
        self.init(context)
        let flags = UInt32(X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_WILDCARDS)
        unsafe SSL_set_hostflags(pointer, flags)
        // OpenSSL checks no host name if none is set.
        let isSet = unsafe !name.isEmpty && SSL_set1_host(pointer, name) == 1
        precondition(isSet, "no server is called \(name)")
        unsafe SSL_set_connect_state(pointer)
        do throws(TLSFault) {
            try shakeHands()
        } catch { fault = error }
    }

    /// Creates the side of a client that accepts any certificate; it asks for the server `name`, if there is one.
    package init(probing context: borrowing TLSContext, name: String?) {
        self.init(context)
        if var text = name.map({ Array($0.utf8CString) }) {
            _ = unsafe SSL_ctrl(
                pointer,
                SSL_CTRL_SET_TLSEXT_HOSTNAME,
                Int(TLSEXT_NAMETYPE_host_name),
                &text
            )
        }
        unsafe SSL_set_connect_state(pointer)
        do throws(TLSFault) {
            try shakeHands()
        } catch { fault = error }
    }

    private init(_ context: borrowing TLSContext) {
        guard let made = unsafe SSL_new(context.pointer),
            let incoming = unsafe BIO_new(BIO_s_mem()),
            let outgoing = unsafe BIO_new(BIO_s_mem())
        else { preconditionFailure("no memory for a connection") }
        unsafe SSL_set_bio(made, incoming, outgoing)
        unsafe pointer = unsafe made
        unsafe self.incoming = unsafe incoming
        unsafe self.outgoing = unsafe outgoing
        protocolName = context.protocolName
        isProtocolOptional = context.isProtocolOptional
    }

    deinit {
        unsafe SSL_free(pointer)
    }

    /// The peer's certificate after the handshake; nil for a client without one.
    package var peer: Certificate? {
        guard isOpen, let certificate = unsafe SSL_get1_peer_certificate(pointer) else {
            return nil
        }
        return unsafe Certificate(owning: certificate)
    }

    /// Processes bytes from the peer and appends the decrypted data, which is never longer, to
    /// `plain`.
    ///
    /// Throws: `TLSFault`, also at each later call: the session is unusable.
    package mutating func receive(
        _ bytes: Span<UInt8>,
        into plain: inout [UInt8]
    ) throws(TLSFault) {
        if let fault { throw fault }
        // Drop bytes after the end; otherwise a peer could fill the memory with them.
        if isEnded { return }
        precondition(unsafe MemoryBIO.put(bytes, into: incoming), "no memory for TLS")
        do throws(TLSFault) {
            if !isOpen { try shakeHands() }
            while isOpen, !isEnded, try read(into: &plain) {}
            if isOpen, bytes.count > Self.keptBytesMax, unsafe BIO_ctrl_pending(incoming) == 0,
                let fresh = unsafe BIO_new(BIO_s_mem())
            {
                unsafe SSL_set0_rbio(pointer, fresh)
                unsafe incoming = unsafe fresh
            }
        } catch {
            fault = error
            throw error
        }
    }

    /// Encrypts data for the peer; only after the handshake.
    package mutating func send(_ plain: Span<UInt8>) throws(TLSFault) {
        precondition(isOpen, "sent before the handshake is done")
        if let fault { throw fault }
        if plain.isEmpty { return }
        ERR_clear_error()
        let isSent = unsafe plain.withUnsafeBufferPointer { buffer in
            var count = 0
            return unsafe SSL_write_ex(pointer, buffer.baseAddress, buffer.count, &count) == 1
        }
        guard !isSent else { return }
        fault = .library(.last)
        throw .library(.last)
    }

    /// Like `send` and `takeOutgoing`, but appends to `cipher`, and copies large data less often.
    package mutating func send(_ plain: Span<UInt8>, into cipher: inout [UInt8]) throws(TLSFault) {
        // A record adds 22 bytes.
        if cipher.isEmpty { cipher.reserveCapacity(plain.count + plain.count / 512 + 64) }
        // OpenSSL copies and wipes its buffer whenever it grows, so that gets one record at a time.
        var rest = plain
        while !rest.isEmpty {
            try send(rest.extracting(first: Self.recordBytesMax))
            unsafe MemoryBIO.take(from: outgoing, into: &cipher)
            rest = rest.extracting(droppingFirst: Self.recordBytesMax)
        }
        shrinkOutgoing(after: plain.count)
    }

    /// Closes the sending side.
    package mutating func end() {
        guard isOpen, fault == nil else { return }
        ERR_clear_error()
        _ = unsafe SSL_shutdown(pointer)
    }

    /// Removes and returns the bytes to send to the peer; may be empty.
    package mutating func takeOutgoing() -> [UInt8] {
        let bytes = unsafe MemoryBIO.take(from: outgoing)
        shrinkOutgoing(after: bytes.count)
        return bytes
    }

    private mutating func shrinkOutgoing(after count: Int) {
        if isOpen, count > Self.keptBytesMax, let fresh = unsafe BIO_new(BIO_s_mem()) {
            unsafe SSL_set0_wbio(pointer, fresh)
            unsafe outgoing = unsafe fresh
        }
    }

    private mutating func shakeHands() throws(TLSFault) {
        ERR_clear_error()
        let result = unsafe SSL_do_handshake(pointer)
        guard result == 1 else { return try judge(result) }
        // OpenSSL accepts a peer that offers or selects no protocol at all.
        guard speaksOurs else { throw .protocolName }
        isOpen = true
    }

    private var speaksOurs: Bool {
        var start: UnsafePointer<UInt8>?
        var count: UInt32 = 0
        unsafe SSL_get0_alpn_selected(pointer, &start, &count)
        let chosen = unsafe UnsafeBufferPointer(start: start, count: Int(count))
        if chosen.isEmpty { return isProtocolOptional }
        return protocolName.withUTF8Buffer { unsafe $0.elementsEqual(chosen) }
    }

    /// Decrypts one record; false when none is complete.
    private mutating func read(into plain: inout [UInt8]) throws(TLSFault) -> Bool {
        ERR_clear_error()
        var result: Int32 = 0
        plain.append(addingCapacity: Self.recordBytesMax) { span in
            unsafe span.withUnsafeMutableBufferPointer { buffer, count in
                let space = Self.recordBytesMax
                result = unsafe SSL_read_ex(pointer, buffer.baseAddress, space, &count)
            }
        }
        if result != 1 { try judge(result) }
        return result == 1
    }

    /// Distinguishes a call that needs more bytes from one that failed.
    private mutating func judge(_ result: Int32) throws(TLSFault) {
        switch unsafe SSL_get_error(pointer, result) {
        case SSL_ERROR_WANT_READ: return
        case SSL_ERROR_ZERO_RETURN: isEnded = true
        default:
            let verdict = unsafe SSL_get_verify_result(pointer)
            let isVerifying = unsafe SSL_get_verify_mode(pointer) != SSL_VERIFY_NONE
            throw verdict == Int(X509_V_OK) || !isVerifying
                ? .library(.last) : .certificate(verdict)
        }
    }
}

/// The reason why a session failed.
package enum TLSFault: Error, Hashable, Sendable, CustomStringConvertible {
    /// The peer's certificate is not trusted; the number is that of `openssl verify`.
    case certificate(Int)
    /// The peer uses another protocol, or does not name one.
    case protocolName
    /// Any other error, such as bytes that are not TLS, or an alert from the peer.
    case library(LibraryFault)

    /// Whether a certificate is refused because it is not valid yet, or not any more.
    package static func isOfTime(_ certificate: Int) -> Bool {
        certificate == Int(X509_V_ERR_CERT_NOT_YET_VALID)
            || certificate == Int(X509_V_ERR_CERT_HAS_EXPIRED)
    }

    /// Whether one side does not trust the root of the other side's certificate.
    package var isOfRoot: Bool {
        switch self {
        case .certificate(let number):
            number == Int(X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT)
                || number == Int(X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY)
        // unknown_ca (RFC 8446 §6)
        case .library(let fault): fault.alert == 48
        case .protocolName: false
        }
    }

    package var description: String {
        switch self {
        case .certificate(let number):
            unsafe "certificate: \(String(cString: X509_verify_cert_error_string(number)))"
        case .protocolName: "the peer speaks another protocol"
        case .library(let fault): "TLS: \(fault)"
        }
    }
}
