import Configuration
import FoundationEssentials
import HTTPAPI
import LinuxSystem
import Logging
import Routes

/// The unix sockets of the API: the configured one, and those that systemd holds for the daemon.
struct APISockets: Sendable {
    private let api: Configuration.API
    private let inherited: [(path: String, socket: InheritedSocket)]

    /// Takes the listening unix sockets out of those that the service manager has passed.
    init(_ api: Configuration.API, taking passed: inout [InheritedSocket]) {
        self.api = api
        let listening = passed.compactMap { socket in socket.listeningPath.map { ($0, socket) } }
        passed.removeAll { socket in listening.contains { $0.1 === socket } }
        // No client can reach one whose file was removed.
        inherited = listening.filter { (try? FileAccess(path: $0.0))?.isSocket == true }
    }

    /// Where the daemon answers.
    var paths: [String] { [api.socket] + inherited.map(\.path).filter { !isConfigured($0) } }

    /// Gives up the inherited sockets; it may only be called once.
    func listeners(_ handler: APIExchangeHandler) -> [APIListener] {
        var addresses: [APIListener.Address] = []
        if !inherited.contains(where: { isConfigured($0.path) }) {
            addresses.append(.unix(path: api.socket, group: api.group))
        }
        for (path, socket) in inherited {
            guard let descriptor = socket.take()?.release() else { continue }
            // The unit decides who may use the others.
            let access = isConfigured(path) ? APIListener.Access(group: api.group) : nil
            addresses.append(.inherited(descriptor: descriptor, path: path, access: access))
        }
        return addresses.map { APIListener($0, exchanges: handler) }
    }

    /// `/var/run` is another name of `/run`.
    private func isConfigured(_ path: String) -> Bool {
        path == api.socket
            || (try? FileIdentity(path: path)).map { $0 == (try? FileIdentity(path: api.socket)) }
                ?? false
    }

    /// Logs what the operator should know of `api.group`.
    func warn(of notices: [APIServer.Notice], engine: String?, _ logger: Logger) {
        guard let group = api.group else { return }
        let metadata: Logger.Metadata = ["group": "\(group)"]
        switch notices.first {
        case .groupUnknown where api.isGroupExplicit:
            logger.warning(
                "api.group does not exist; the socket keeps the daemon's group",
                metadata: metadata
            )
        case .groupUnknown: break
        case .groupRefused:
            logger.warning("cannot change the socket's group to api.group", metadata: metadata)
        case nil:
            guard let engine, let owner = SocketOwner(path: engine), !owner.admitsAll,
                let own = try? FileAccess(path: api.socket).group, own != 0, own != owner.group
            else { return }
            logger.warning(
                "api.group is not the group of \(engine), yet its members can become root through this daemon; set it to that group or to null",
                metadata: metadata
            )
        }
    }

    /// Gives the new sockets to containers that have mounted those of an earlier daemon.
    func renewMounts(_ logger: Logger) {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        let processes = names.compactMap { Int32($0) }
        for mount in paths.flatMap({ StaleSocketMount.all(of: $0, in: processes) }) {
            var metadata: Logger.Metadata = ["pid": "\(mount.pid)", "path": "\(mount.target)"]
            do throws(SystemError) {
                try mount.renew()
                logger.info("mounted the new socket in a container", metadata: metadata)
            } catch {
                metadata["why"] = "\(error)"
                logger.warning(
                    "a container still has the socket of an earlier daemon; restart the container",
                    metadata: metadata
                )
            }
        }
    }
}
