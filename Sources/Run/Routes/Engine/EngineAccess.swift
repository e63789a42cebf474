package import NodeRuntime
package import DockerWire
package import HTTPAPI
import LinuxSystem

/// Who may use the routes that lead to the container engine or the swarm.
///
/// These routes are for root and for those whom the engine's own socket admits, so that Waggle's
/// socket does not open the engine to other users.
package struct EngineAccess: Sendable {
    private static let statusBytesMax = 65_536

    /// The engine's socket; nil without an engine.
    let socketPath: String?

    package init(socketPath: String?) { self.socketPath = socketPath }

    /// Throws: `DockerFault` unless the client may use the routes.
    package func check(_ peer: APIPeer?) throws(DockerFault) {
        guard let peer else { throw Self.refusal("cannot identify the client of the socket") }
        if peer.userID == 0 || peer.userID == Host.userID { return }
        guard let socketPath, let file = SocketOwner(path: socketPath) else {
            throw Self.refusal("only root may use a swarm on this node")
        }
        if file.admitsAll || peer.userID == file.user { return }
        guard let group = file.group else {
            throw Self.refusal("only the owner of \(socketPath) may use a swarm on this node")
        }
        if peer.groupID == group || Self.groups(of: peer.processID).contains(group) { return }
        throw Self.refusal(
            "use it as root, or as a member of the group that owns \(socketPath) (\(group))"
        )
    }

    /// Why a user may not use the socket at all: it would be a way around the engine's authorization plugin.
    package func refusal(of peer: APIPeer?, beside engine: EngineLink) async -> APIResponse? {
        guard peer?.userID != 0, peer?.userID != Host.userID, await engine.hasAuthorizationPlugin()
        else { return nil }
        return .failure(
            403,
            "permission denied: the engine has an authorization plugin, which does not see Waggle's requests; "
                + "use it as root, or set api.group to a group that may do everything"
        )
    }

    private static func refusal(_ why: String) -> DockerFault {
        DockerFault(403, "permission denied: \(why)")
    }

    /// The further groups of a process.
    private static func groups(of process: Int32) -> [UInt32] {
        let path = "/proc/\(process)/status"
        let text = (try? TextFile.read(path: path, bytesMax: statusBytesMax)) ?? ""
        let line = text.split(separator: "\n").first { $0.hasPrefix("Groups:") }
        return line.map { $0.split(whereSeparator: \.isWhitespace).compactMap { UInt32($0) } } ?? []
    }
}

/// Who may connect to a socket file.
package struct SocketOwner {
    let user: UInt32
    /// Nil if the file's group may not connect.
    package let group: UInt32?
    package let admitsAll: Bool

    /// Returns nil if there is no such file.
    package init?(path: String) {
        guard let file = try? FileAccess(path: path) else { return nil }
        user = file.user
        group = file.mode & 0o020 == 0 ? nil : file.group
        admitsAll = file.mode & 0o002 != 0
    }
}
