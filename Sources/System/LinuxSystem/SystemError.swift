import Glibc

/// A failed system call and its error.
package struct SystemError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The call's name as in its manual page.
    package let call: String
    /// The value of `errno`.
    package let code: Int32

    package init(_ call: String, code: Int32) {
        self.call = call
        self.code = code
    }

    /// The error of the call that has just returned.
    static func last(_ call: String) -> SystemError {
        SystemError(call, code: errno)
    }

    /// No descriptor was left for the call.
    package static func outOfDescriptors(_ call: String) -> SystemError {
        SystemError(call, code: EMFILE)
    }

    /// The object to create already exists; `call` names its owner.
    package static func taken(_ call: String) -> SystemError {
        SystemError(call, code: EADDRINUSE)
    }

    /// The process has ended, or another one has its pid.
    package static func noProcess(_ call: String) -> SystemError {
        SystemError(call, code: ESRCH)
    }

    package var isNoProcess: Bool { code == ESRCH }
    package var isNotPermitted: Bool { code == EPERM || code == EACCES }
    package var isInvalid: Bool { code == EINVAL }
    /// The peer closed a connection that was still needed.
    package static let connectionEnded = SystemError("recv", code: ECONNRESET)

    /// No reply arrived in time.
    package static func timedOut(_ call: String) -> SystemError {
        SystemError(call, code: ETIMEDOUT)
    }

    package var isNotConnected: Bool { code == ENOTCONN }
    package var isRefused: Bool { code == ECONNREFUSED }
    /// Whether a connection has failed at its other end or on the way there, and not on this machine.
    package var isOfPeer: Bool {
        [ECONNREFUSED, ECONNRESET, EPIPE, ETIMEDOUT, EHOSTUNREACH, EHOSTDOWN, ENETUNREACH, EACCES]
            .contains(code)
    }
    package var isAddressInUse: Bool { code == EADDRINUSE }
    /// The datagram exceeds the interface's MTU.
    package var isTooLong: Bool { code == EMSGSIZE }
    package var isOutOfDescriptors: Bool { code == EMFILE || code == ENFILE }
    package var isNoSuchFile: Bool { code == ENOENT }
    package var isTooLarge: Bool { code == EFBIG }
    package var isReadOnly: Bool { code == EROFS }
    package var isBrokenPipe: Bool { code == EPIPE }

    package var isInputOutput: Bool { code == EIO }
    package var isTryAgain: Bool { code == EAGAIN || code == EINTR }
    package var isDiskFull: Bool { code == ENOSPC || code == EDQUOT }

    package var description: String {
        "\(call): \(Self.text(of: code))"
    }

    /// The system's text for an error number.
    package static func text(of code: Int32) -> String {
        var buffer = [CChar](repeating: 0, count: 128)
        guard unsafe strerror_r(code, &buffer, buffer.count) == 0 else { return "error \(code)" }
        let text = buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return String(decoding: text, as: UTF8.self)
    }
}
