import Base
import Glibc

/// Reads small files completely.
package enum TextFile {
    /// The file's content.
    ///
    /// Throws EFBIG when it is longer than `bytesMax`.
    package static func bytes(path: String, bytesMax: Int) throws(SystemError) -> [UInt8] {
        let file = try Descriptor.open(path: path)
        return try self.bytes(of: file.raw, named: path, bytesMax: bytesMax)
    }

    /// Reads standard input until its end.
    ///
    /// Throws EFBIG for more than `bytesMax`.
    package static func standardInput(bytesMax: Int) throws(SystemError) -> [UInt8] {
        try bytes(of: 0, named: "standard input", bytesMax: bytesMax)
    }

    private static func bytes(
        of file: Int32,
        named path: String,
        bytesMax: Int
    ) throws(SystemError) -> [UInt8] {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = unsafe chunk.withUnsafeMutableBytes { buffer in
                unsafe Glibc.read(file, buffer.baseAddress, buffer.count)
            }
            if count < 0 {
                if errno == EINTR { continue }
                throw .last("read \(path)")
            }
            if count == 0 { return bytes }
            bytes += chunk[..<count]
            if bytes.count > bytesMax { throw SystemError("read \(path)", code: EFBIG) }
        }
    }

    /// The content of a file that need not exist; nil if it does not.
    ///
    /// A file that cannot be read is an error, and never counts as empty.
    package static func bytes(ifAny path: String, bytesMax: Int) throws(SystemError) -> [UInt8]? {
        do {
            return try bytes(path: path, bytesMax: bytesMax)
        } catch {
            if error.isNoSuchFile { return nil }
            throw error
        }
    }

    /// The text of a file that people may edit, and that need not exist; nil if it does not.
    ///
    /// Throws: `SystemError` and `SavedText.Unmarked`.
    package static func text(ifAny path: String, bytesMax: Int) throws -> String? {
        try bytes(ifAny: path, bytesMax: bytesMax).map(SavedText.text)
    }

    /// The file as text; invalid UTF-8 becomes replacement characters.
    package static func read(path: String, bytesMax: Int) throws(SystemError) -> String {
        String(decoding: try bytes(path: path, bytesMax: bytesMax), as: UTF8.self)
    }
}

extension TextFile {
    /// Writes to an existing file with one call, as files in `/proc/sys` need it.
    ///
    /// Which network namespace a file there belongs to depends on the calling thread.
    package static func overwrite(path: String, with text: String) throws(SystemError) {
        let raw = unsafe Glibc.open(path, O_WRONLY | O_TRUNC | O_CLOEXEC)
        if raw < 0 { throw .last("open \(path)") }
        let file = Descriptor(owning: raw)
        let bytes = Array(text.utf8)
        let count = unsafe bytes.withUnsafeBytes {
            unsafe write(file.raw, $0.baseAddress, $0.count)
        }
        if count != bytes.count { throw .last("write \(path)") }
    }
}
