import CLinux
import Glibc
import Synchronization

/// A socket that the service manager kept while the service restarted.
package final class InheritedSocket: Sendable {
    /// The name under which it was stored.
    package let name: String
    /// The descriptor's number; valid until it is taken and closed.
    package let raw: Int32
    private let descriptor: Mutex<Descriptor?>

    fileprivate init(name: String, _ descriptor: consuming Descriptor) {
        self.name = name
        raw = descriptor.raw
        self.descriptor = Mutex(descriptor)
    }

    /// Transfers ownership of the socket to the caller; nil after the first call.
    package func take() -> Descriptor? {
        descriptor.withLock { $0.take() }
    }

    /// The path of a listening unix socket; nil for any other socket.
    package var listeningPath: String? {
        var isListening: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        guard unsafe getsockopt(raw, SOL_SOCKET, SO_ACCEPTCONN, &isListening, &length) == 0,
            isListening != 0
        else { return nil }
        var address = sockaddr_un()
        length = socklen_t(MemoryLayout<sockaddr_un>.size)
        let code = unsafe withUnsafeMutablePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                unsafe getsockname(raw, $0, &length)
            }
        }
        guard code == 0, Int32(address.sun_family) == AF_UNIX else { return nil }
        let path = unsafe withUnsafeBytes(of: address.sun_path) { bytes in
            unsafe String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        }
        return path.isEmpty ? nil : path
    }

    /// Closes the socket unless it was taken, even if other references to this object exist.
    package func close() {
        _ = take()
    }
}

/// Sockets that a service manager passes at the start (sd_listen_fds(3)).
package enum InheritedSockets {
    private static let first: Int32 = 3
    private static let countMax: Int32 = 1 << 17

    /// Returns all passed sockets once and removes their environment variables.
    ///
    /// Must be called before any other code opens descriptors or starts programs.
    package static func take() -> [InheritedSocket] {
        defer {
            for name in ["LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"] { unsafe unsetenv(name) }
        }
        guard variable("LISTEN_PID").flatMap({ Int32($0) }) == getpid(),
            let count = variable("LISTEN_FDS").flatMap({ Int32($0) }), count > 0,
            count <= countMax
        else { return [] }
        let names = (variable("LISTEN_FDNAMES") ?? "")
            .split(separator: ":", omittingEmptySubsequences: false)
        var sockets: [InheritedSocket] = []
        for index in 0..<count {
            let raw = first + index
            // A descriptor that is not open must not be closed.
            guard waggle_close_on_exec(raw) == 0 else { continue }
            let name = Int(index) < names.count ? String(names[Int(index)]) : ""
            sockets.append(InheritedSocket(name: name, Descriptor(owning: raw)))
        }
        return sockets
    }

    private static func variable(_ name: String) -> String? {
        unsafe getenv(name).map { unsafe String(cString: $0) }
    }
}
