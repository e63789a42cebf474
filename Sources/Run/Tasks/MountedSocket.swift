import DockerWire
package import JSONWire
import LinuxSystem
import SwarmCore

/// Decides which socket a container gets that mounts Docker's.
package struct MountedSocket: Sendable {
    /// The engine's socket; nil without an engine.
    package let engine: String?
    /// The daemon's sockets; after `waggle setup`, the second one has the place of Docker's.
    package let own: [String]

    package init(engine: String?, own: [String]) {
        self.engine = engine
        self.own = own
    }

    /// The body of `containers/create` with Waggle's socket in place of the engine's.
    ///
    /// With the label `waggle.socket=engine`, on the container or its service, it is the other way
    /// round.
    package func rewrite(_ body: JSONValue, serviceLabel: String? = nil) -> JSONValue {
        guard let engine, let waggle = own.first else { return body }
        let label = body["Labels"]?[ContainerLabel.socket]?.stringValue ?? serviceLabel
        let (old, new) = label == "engine" ? (Array(own.dropFirst()), engine) : ([engine], waggle)
        return SocketMounts.rewrite(body) { source in
            old.contains { Self.isSame($0, source) } ? new : nil
        } ?? body
    }

    /// The directories in which programs would find the engine's socket instead of Waggle's.
    package var directories: [String] {
        guard let engine, let slash = engine.lastIndex(of: "/") else { return [] }
        let parent = String(engine[..<slash])
        return [parent, "/run", "/var/run"].filter { directory in
            Self.isSame(directory, parent)
                && !own.contains { Self.isSame($0, directory + "/docker.sock") }
        }
    }

    package func warnings(_ body: JSONValue) -> [String] {
        let sources = SocketMounts.sources(in: body)
        guard !sources.isEmpty, let directory = directories.first else { return [] }
        return sources.filter { Self.isSame($0, directory) }.map(SocketMounts.warning)
    }

    /// Whether two paths lead to one file, also by links.
    private static func isSame(_ first: String, _ second: String) -> Bool {
        (try? FileIdentity(path: first) == FileIdentity(path: second)) ?? false
    }
}
