import FoundationEssentials
import Glibc
import HTTPClient
import NIOCore
import NIOPosix

/// Prepares the file of a unix socket: removes a stale one and sets its permissions.
enum SocketFile {
    private static let probeTimeout = TimeAmount.seconds(2)

    /// Creates a missing folder and removes a socket on which no process answers.
    ///
    /// Throws: `.alreadyServed` when a process answers, `.notASocket` for any other file,
    /// `.cannotBind` when the stale file or the folder cannot be changed.
    static func makeRoom(
        at path: String,
        threads: MultiThreadedEventLoopGroup
    ) async throws(APIServerError) {
        let files = FileManager.default
        guard let present = try? files.attributesOfItem(atPath: path) else {
            let folder = path.split(separator: "/").dropLast().joined(separator: "/")
            do {
                if path.hasPrefix("/"), !files.fileExists(atPath: "/" + folder) {
                    try files.createDirectory(
                        atPath: "/" + folder,
                        withIntermediateDirectories: true,
                        attributes: [.posixPermissions: 0o755]
                    )
                }
            } catch {
                throw .cannotBind(path, cause: "\(error)")
            }
            return
        }
        let type = present[.type] as? FileAttributeType
        // dockerd creates a directory when a container mounts the socket while it is missing.
        let isPlaceholder =
            type == .typeDirectory && (try? files.contentsOfDirectory(atPath: path)) == []
        guard type == .typeSocket || isPlaceholder else {
            throw .notASocket(path: path)
        }
        if !isPlaceholder, await isServed(path, threads: threads) {
            throw .alreadyServed(path: path)
        }
        do {
            try files.removeItem(atPath: path)
        } catch {
            throw .cannotBind(path, cause: "\(error)")
        }
    }

    /// Whether the socket has a live owner.
    ///
    /// Apart from an accepted connection, a full backlog or a missing permission means this too.
    private static func isServed(
        _ path: String,
        threads: MultiThreadedEventLoopGroup
    ) async -> Bool {
        do {
            let channel = try await ClientBootstrap(group: threads)
                .connectTimeout(probeTimeout)
                .connect(unixDomainSocketPath: path).get()
            try? await channel.close()
            return true
        } catch {
            return switch ConnectFailure(error) {
            case .absent, .refused: false
            case .denied, .other: true
            }
        }
    }

    /// Sets mode 0660 and the group; returns a notice if that cannot be set.
    ///
    /// Throws: `.cannotRestrict`.
    static func restrict(
        _ path: String,
        to group: String?
    ) throws(APIServerError) -> APIServer.Notice? {
        do {
            try FileManager.default.setAttributes([.posixPermissions: 0o660], ofItemAtPath: path)
        } catch {
            throw .cannotRestrict(path: path, cause: "\(error)")
        }
        let notice = group.flatMap { give(path, to: $0) }
        if group == nil || notice != nil {
            // A file that outlives the daemon may have the group of an earlier configuration.
            let own: [FileAttributeKey: Any] = [.groupOwnerAccountID: UInt(getegid())]
            try? FileManager.default.setAttributes(own, ofItemAtPath: path)
        }
        return notice
    }

    /// Sets the file's group; returns a notice on failure.
    private static func give(_ path: String, to group: String) -> APIServer.Notice? {
        let files = FileManager.default
        func owner() -> String? {
            (try? files.attributesOfItem(atPath: path))?[.groupOwnerAccountName] as? String
        }
        do {
            try files.setAttributes([.groupOwnerAccountName: group], ofItemAtPath: path)
        } catch {
            return (error as? CocoaError)?.code == .fileWriteNoPermission
                ? .groupRefused(group) : .groupUnknown(group)
        }
        return owner() == group ? nil : .groupUnknown(group)
    }
}
