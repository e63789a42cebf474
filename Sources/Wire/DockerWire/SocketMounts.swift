package import JSONWire
import SwarmCore

/// Mounts of Docker's socket, which lead to Waggle's so that a container finds the swarm there.
///
/// A label keeps what the user wrote, and descriptions show that.
package enum SocketMounts {
    /// The sources of the bind mounts in the body of `containers/create`.
    package static func sources(in body: JSONValue) -> [String] {
        var sources: [String] = []
        _ = replacing(in: body) { source, _ in
            sources.append(source)
            return nil
        }
        return sources
    }

    /// The body with other sources; nil if `replacement` has none.
    package static func rewrite(
        _ body: JSONValue,
        by replacement: (_ source: String) -> String?
    ) -> JSONValue? {
        var written: [JSONMember] = []
        var body = replacing(in: body) { source, target in
            let new = replacement(source)
            if new != nil { written.append(JSONMember(target, .string(source))) }
            return new
        }
        if written.isEmpty { return nil }
        var labels = body["Labels"] ?? [:]
        labels[ContainerLabel.socketSources] = .string("\(JSONValue.object(written))")
        body["Labels"] = labels
        return body
    }

    /// A container, listed or inspected, with the sources that its user wrote.
    static func restore(_ container: JSONValue) -> JSONValue {
        let key = ContainerLabel.socketSources
        guard let label = container.containerLabels?[key]?.stringValue,
            let written = try? JSONValue(parsing: label, limits: .request)
        else { return container }
        var container = replacing(in: container) { _, target in written[target]?.stringValue }
        container["Mounts"] = container["Mounts"].map { mounts in
            replacing(in: mounts, target: "Destination") { _, target in written[target]?.stringValue
            }
        }
        container["Labels"]?[key] = nil
        container["Config"]?["Labels"]?[key] = nil
        return container
    }

    private static func replacing(
        in body: JSONValue,
        by new: (_ source: String, _ target: String) -> String?
    ) -> JSONValue {
        guard var host = body["HostConfig"] else { return body }
        if let binds = host["Binds"]?.arrayValue {
            host["Binds"] = .array(
                binds.map { bind in
                    let parts = (bind.stringValue ?? "").split(separator: ":").map { String($0) }
                    guard parts.count > 1, parts[0].hasPrefix("/"),
                        let source = new(parts[0], parts[1])
                    else { return bind }
                    return .string(([source] + parts.dropFirst()).joined(separator: ":"))
                }
            )
        }
        host["Mounts"] = host["Mounts"].map { replacing(in: $0, target: "Target", by: new) }
        var body = body
        body["HostConfig"] = host
        return body
    }

    private static func replacing(
        in mounts: JSONValue,
        target: String,
        by new: (_ source: String, _ target: String) -> String?
    ) -> JSONValue {
        guard var all = mounts.arrayValue else { return mounts }
        for (place, mount) in all.enumerated() where mount["Type"] == "bind" {
            let source = new(mount["Source"]?.stringValue ?? "", mount[target]?.stringValue ?? "")
            if let source { all[place]["Source"] = .string(source) }
        }
        return .array(all)
    }

    /// What to tell of a mounted directory that has the engine's own socket.
    package static func warning(directory: String) -> String {
        "\(directory) has the container engine's own socket, which does not know the swarm. "
            + "Mount the socket itself, or run \"waggle setup\" on the node"
    }
}
