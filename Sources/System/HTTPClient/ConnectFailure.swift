import Glibc
import NIOCore

/// Reason why a connection to a unix socket failed.
package enum ConnectFailure: Hashable, Sendable, CustomStringConvertible {
    /// The file does not exist.
    case absent
    /// The file exists, but no process listens on it.
    case refused
    /// The caller has no permission.
    case denied
    /// The system's error text.
    case other(String)

    package init(_ error: any Error) {
        switch (error as? IOError)?.errnoCode {
        case ENOENT, ENOTDIR: self = .absent
        case ECONNREFUSED: self = .refused
        case EPERM, EACCES: self = .denied
        default: self = .other("\(error)")
        }
    }

    package var description: String {
        switch self {
        case .absent: "no such file"
        case .refused: "connection refused"
        case .denied: "permission denied"
        case .other(let cause): cause
        }
    }
}
