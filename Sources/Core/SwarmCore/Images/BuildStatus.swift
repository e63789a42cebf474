package import Base

/// How far a build is on its way to a node; users see it at the task that waits.
package enum BuildStatus: Hashable, Sendable, Complaining {
    /// Why a copy has ended early.
    package enum Failure: Hashable, Sendable {
        case stalled
        /// One of its nodes is not ready any more.
        case cancelled
        case refused(String)
    }

    case present
    case copying(source: String, bytes: Int)
    case unpacking
    case failed(source: String, Failure)
    case lost(ImageBuild, name: String)
    /// Another node's status, which travels as text since earlier versions read it.
    case told(String)

    /// Reads what another node has sent.
    package init(_ text: String) {
        self = text == Self.present.description ? .present : .told(String(text.prefix(1_000)))
    }

    /// Whether a task's error says that its build is on its way, and nothing has gone wrong.
    static func isProgress(_ text: String) -> Bool {
        ["waiting for a copy", "copying the image", "unpacking the image"].contains(
            where: text.hasPrefix
        )
            && !text.contains(retryText)
    }

    private static let retryText = "failed, and is tried again"

    /// The text for users.
    package var complaint: Complaint {
        switch self {
        case .present: return "present"
        case .copying(let source, let bytes):
            return "copying the image from \(source)\(bytes == 0 ? "" : ": \(bytes >> 20) MiB")"
        case .unpacking: return "unpacking the image"
        case .failed(let source, let failure):
            let cause =
                switch failure {
                case .stalled: "it has made no progress for minutes"
                case .cancelled: "a node is not ready"
                case .refused(let text): String(text.prefix(500))
                }
            return "copying the image from \(source) \(Self.retryText): \(cause)"
        case .lost(let build, let name):
            return
                Complaint(
                    "no reachable node has the build \(build.shortDigest) of \(name)",
                    fix: "start a node that has it, or build and deploy again"
                )
        case .told(let text): return "\(text)"
        }
    }
}

extension BuildStatus: Codable {
    /// Reads the text.
    package init(from decoder: any Decoder) throws { self.init(try String(from: decoder)) }
    /// Writes the text.
    package func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}
