package import Base
package import LinuxSystem
package import OpenSSL

/// Why the connection to a member failed.
package enum PeerFault: Error, Hashable, Sendable {
    case system(SystemError)
    case tls(TLSFault)
    /// The member closed it after the handshake, or answered, which it does only to refuse it.
    case refused

    /// Whether no process listens there.
    var isGone: Bool { if case .system(let error) = self { error.isRefused } else { false } }
    /// Whether the next attempt will end in the same way, unless a certificate changes.
    var isLasting: Bool { if case .system = self { false } else { true } }
}

extension PeerFault: Complaining {
    package var complaint: Complaint {
        switch self {
        case .system(let error): "\(error)"
        case .tls(.certificate(let number)) where TLSFault.isOfTime(number):
            Complaint(
                "its certificate is not valid at this machine's time",
                fix: "synchronise the clocks of both machines"
            )
        case .tls(let fault): "\(fault)"
        case .refused: "it does not accept this node as a manager"
        }
    }
}
