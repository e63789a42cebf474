import Base
import CLinux
import Glibc
import Synchronization

/// Runs code inside another network namespace.
///
/// The thread that entered a namespace is never reused, so no other code can run there by
/// accident.
package enum NetworkNamespace {
    /// Runs `body` on a new thread inside the namespace and waits for it.
    ///
    /// Throws: errors from opening the path, entering the namespace, or `body`. Needs
    /// CAP_SYS_ADMIN.
    package static func inside<Value: Sendable>(
        path: String,
        _ body: @escaping @Sendable () throws(SystemError) -> Value
    ) throws(SystemError) -> Value {
        try inside(Descriptor.open(path: path), body)
    }

    /// The same for an open namespace.
    package static func inside<Value: Sendable>(
        _ namespace: borrowing Descriptor,
        _ body: @escaping @Sendable () throws(SystemError) -> Value
    ) throws(SystemError) -> Value {
        let raw = namespace.raw
        let result = Mutex<Result<Value, SystemError>?>(nil)
        let box = Box(result)
        let thread = try PinnedThread(name: "waggle-netns") {
            box.value.withLock { $0 = Self.attempt(raw, body) }
        }
        thread.join()
        // Keeps the descriptor open until the thread has entered.
        _ = namespace.raw
        guard let outcome = box.value.withLock({ $0 }) else {
            throw SystemError("setns", code: ECANCELED)
        }
        return try outcome.get()
    }

    /// Runs `body` on a new thread inside an empty namespace, which ends with it.
    ///
    /// Programs that it starts are there too. Needs CAP_SYS_ADMIN.
    package static func insideNew<Value: Sendable>(
        _ body: @escaping @Sendable () -> Value
    ) throws(SystemError) -> Value {
        let box = Box<Value>(Mutex(nil))
        try PinnedThread(name: "waggle-netns") {
            let code = waggle_enter_new_network_namespace()
            let result: Result<Value, SystemError> =
                code == 0 ? .success(body()) : .failure(SystemError("unshare", code: -code))
            box.value.withLock { $0 = result }
        }.join()
        return try (box.value.withLock { $0 } ?? .failure(SystemError("unshare", code: ECANCELED)))
            .get()
    }

    /// An empty namespace, which ends with the descriptor.
    ///
    /// `isRemapped`: whether it belongs to a user namespace of its own, as with `userns-remap`.
    package static func scratch(isRemapped: Bool = false) throws(SystemError) -> Descriptor {
        let raw = waggle_socket_in_new_namespace(isRemapped ? 1 : 0)
        if raw < 0 { throw SystemError("clone", code: -raw) }
        defer { close(raw) }
        return try descriptor(of: raw)
    }

    /// The namespace in which a socket was opened; the socket keeps it alive.
    ///
    /// Needs CAP_NET_ADMIN there.
    package static func descriptor(of socket: Int32) throws(SystemError) -> Descriptor {
        let raw = waggle_namespace_of(socket)
        if raw < 0 { throw SystemError("ioctl SIOCGSKNS", code: -raw) }
        return Descriptor(owning: raw)
    }

    /// Moves the calling thread into a namespace permanently; false without permission.
    ///
    /// Only for threads that always work in namespaces.
    package static func enter(_ namespace: borrowing Descriptor) -> Bool {
        waggle_enter_network_namespace(namespace.raw) == 0
    }

    /// Enables the loopback interface of the calling thread's namespace.
    ///
    /// In a new namespace it is down, and 127.0.0.11 cannot be bound.
    package static func raiseLoopback() throws(SystemError) {
        let code = waggle_raise_loopback()
        if code != 0 { throw SystemError("ioctl SIOCSIFFLAGS lo", code: -code) }
    }

    private static func attempt<Value: Sendable>(
        _ namespace: Int32,
        _ body: () throws(SystemError) -> Value
    ) -> Result<Value, SystemError> {
        let code = waggle_enter_network_namespace(namespace)
        if code != 0 { return .failure(SystemError("setns", code: -code)) }
        do throws(SystemError) {
            return .success(try body())
        } catch {
            return .failure(error)
        }
    }

    private final class Box<Value: Sendable>: Sendable {
        let value: Mutex<Result<Value, SystemError>?>

        init(_ value: consuming Mutex<Result<Value, SystemError>?>) {
            self.value = value
        }
    }
}

/// Watches a process by a descriptor, which detects a reused pid.
package enum ProcessWatch {
    /// A descriptor that becomes readable when the process has ended.
    package static func open(pid: Int32) throws(SystemError) -> Descriptor {
        let raw = waggle_pidfd_open(pid)
        if raw < 0 { throw SystemError("pidfd_open \(pid)", code: -raw) }
        return Descriptor(owning: raw)
    }

    /// The words of a process's command; none if it has ended.
    package static func command(of pid: Int32) -> [String] {
        let line = try? TextFile.read(path: "/proc/\(pid)/cmdline", bytesMax: 1 << 20)
        return (line ?? "").split(separator: "\0").map { String($0) }
    }

    /// Clock ticks after boot at which the process started (proc(5), field 22 of `stat`).
    package static func startTime(pid: Int32) throws(SystemError) -> UInt64 {
        let text = try TextFile.read(path: "/proc/\(pid)/stat", bytesMax: 4096)
        // The command, field 2, may contain spaces and parentheses; the last parenthesis ends it.
        let fields = text.lastIndex(of: ")").map { text[$0...].split(separator: " ") } ?? []
        guard fields.count > 20, let ticks = UInt64(fields[20]) else {
            throw SystemError("read /proc/\(pid)/stat", code: EINVAL)
        }
        return ticks
    }

    /// When a process started, in nanoseconds since 1970; the time of the boot if there is none.
    package static func unixStartTime(of pid: Int32?) -> Int64 {
        let now = Clock.unixTime()
        let boot =
            now.seconds * 1_000_000_000 + Int64(now.nanoseconds) - Int64(Clock.now().nanoseconds)
        let ticks = pid.flatMap { try? startTime(pid: $0) } ?? 0
        return boot + Int64(ticks) * (1_000_000_000 / Int64(sysconf(Int32(_SC_CLK_TCK))))
    }
}
