import Base
import COpenSSL

/// A buffer between Swift and OpenSSL functions that read or write a BIO.
@safe
struct MemoryBIO: ~Copyable {
    let pointer: OpaquePointer

    /// Holds a copy of `bytes`.
    init(_ bytes: [UInt8] = []) {
        CryptoLibrary.start()
        guard let made = unsafe BIO_new(BIO_s_mem()), unsafe Self.put(bytes.span, into: made)
        else { preconditionFailure("no memory for \(bytes.count) bytes") }
        unsafe pointer = unsafe made
    }

    deinit {
        unsafe BIO_free(pointer)
    }

    /// Removes and returns all written bytes.
    func take() -> [UInt8] { unsafe Self.take(from: pointer) }

    /// Returns false when there is no memory.
    @unsafe
    static func put(_ bytes: Span<UInt8>, into pointer: OpaquePointer) -> Bool {
        if bytes.isEmpty { return true }
        return unsafe bytes.withUnsafeBufferPointer { buffer in
            var written = 0
            return unsafe BIO_write_ex(pointer, buffer.baseAddress, buffer.count, &written) == 1
                && written == buffer.count
        }
    }

    @unsafe
    static func take(from pointer: OpaquePointer) -> [UInt8] {
        var bytes: [UInt8] = []
        unsafe take(from: pointer, into: &bytes)
        return bytes
    }

    @unsafe
    static func take(from pointer: OpaquePointer, into bytes: inout [UInt8]) {
        let waiting = unsafe BIO_ctrl_pending(pointer)
        if waiting == 0 { return }
        bytes.append(addingCapacity: waiting) { span in
            unsafe span.withUnsafeMutableBufferPointer { buffer, count in
                _ = unsafe BIO_read_ex(pointer, buffer.baseAddress, waiting, &count)
            }
        }
    }
}
