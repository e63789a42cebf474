package import JSONWire
import SwarmCore

/// What `GateRequest` has changed of a container, so that users see it as they have created it.
package struct GateLabel: Sendable {
    /// The gate's path in the container.
    let path: String
    /// The paths of the other files that were mounted.
    var files: [String] = []
    /// The former values of the changed members of `HostConfig`.
    var host: JSONValue = [:]
    /// How many words of the command were the entrypoint; nil if the gate has not replaced that.
    var entrypointCount: Int?

    init(path: String) { self.path = path }

    /// Reads the label of a container, listed or inspected; nil if it has no gate.
    package init?(of container: JSONValue) {
        guard let text = container.containerLabels?[ContainerLabel.gate]?.stringValue,
            let label = try? JSONValue(parsing: text, limits: .request),
            let path = label["path"]?.stringValue,
            [GateRequest.initPath, GateRequest.entrypointPath].contains(path),
            // `docker commit` copies labels to an image, and so to other containers.
            container["Mounts"]?.arrayValue?.contains(where: { $0["Destination"] == .string(path) })
                == true
        else { return nil }
        self.path = path
        files = label["files"].texts
        host = label["host"] ?? [:]
        entrypointCount = label["entrypoint"]?.intValue.map { max(0, $0) }
    }

    var json: JSONValue {
        var json: JSONValue = ["path": .string(path), "host": host]
        if !files.isEmpty { json["files"] = .strings(files) }
        json["entrypoint"] = entrypointCount.map { .integer($0) }
        return json
    }

    /// The network on which a standalone container was created.
    package var network: String { host["NetworkMode"]?.stringValue ?? "" }

    /// Whether the container starts without Waggle.
    package var opensAlone: Bool { files.contains(GateRequest.presencePath) }

    private func isOwn(_ target: String?) -> Bool { target == path || files.contains(target ?? "") }

    /// A container, listed or inspected, without a trace of the gate.
    static func restore(_ container: JSONValue) -> JSONValue {
        guard container.containerLabels?[ContainerLabel.gate] != nil else { return container }
        var container = GateLabel(of: container)?.removed(from: container) ?? container
        container["Labels"]?[ContainerLabel.gate] = nil
        container["Config"]?["Labels"]?[ContainerLabel.gate] = nil
        return container
    }

    private func removed(from container: JSONValue) -> JSONValue {
        var container = container
        container["Mounts"] = .array(otherMounts(of: container))
        guard container["State"]?["Status"] != nil else {
            if let command = container["Command"]?.stringValue, entrypointCount != nil {
                container["Command"] = .string(
                    String(command.trimmingPrefix(path + " ").trimmingPrefix("-- "))
                )
            }
            return container
        }
        var shown = container["HostConfig"] ?? [:]
        let mounts = (shown["Mounts"]?.arrayValue ?? []).filter {
            !isOwn($0["Target"]?.stringValue)
        }
        let binds = shown["Binds"].texts.filter { !isOwn($0.bindTarget) }
        shown["Mounts"] = mounts.isEmpty ? nil : .array(mounts)
        shown["Binds"] = binds.isEmpty ? .null : .strings(binds)
        for former in host.objectValue ?? [] { shown[former.key] = former.value }
        if shown["Init"] == .null { shown["Init"] = nil }
        container["HostConfig"] = shown
        container["Config"]?["NetworkDisabled"] = nil
        guard let (entrypoint, arguments) = command(of: container) else { return container }
        container["Config"]?["Entrypoint"] = entrypoint.isEmpty ? .null : .strings(entrypoint)
        container["Config"]?["Cmd"] = arguments.isEmpty ? .null : .strings(arguments)
        container["Path"] = .string((entrypoint + arguments).first ?? "")
        container["Args"] = .strings((entrypoint + arguments).dropFirst())
        return container
    }

    private func otherMounts(of container: JSONValue) -> [JSONValue] {
        (container["Mounts"]?.arrayValue ?? []).filter { !isOwn($0["Destination"]?.stringValue) }
    }

    private func command(of container: JSONValue) -> (entrypoint: [String], arguments: [String])? {
        let words = (container["Config"]?["Cmd"]).texts.dropFirst()
        return entrypointCount.map { (Array(words.prefix($0)), Array(words.dropFirst($0))) }
    }

    // MARK: Other requests about such a container

    /// The instructions with which `docker commit` gives an image the container's own command.
    package func commitChanges(of container: JSONValue) -> [String] {
        guard let (entrypoint, arguments) = command(of: container) else { return [] }
        return [
            "ENTRYPOINT \(JSONValue.strings(entrypoint))", "CMD \(JSONValue.strings(arguments))",
        ]
    }

    /// A `HostConfig` with the container's mounts in place of an entry of `VolumesFrom`.
    ///
    /// The engine would also pass on the gate, and files that name another container's resolver.
    package func sharing(
        _ container: JSONValue,
        as entry: String,
        with host: JSONValue
    ) -> JSONValue {
        let (taken, isReadOnly) = (host.mountTargets, entry.hasSuffix(":ro"))
        let shared = otherMounts(of: container).compactMap { mount -> JSONValue? in
            guard let target = mount["Destination"]?.stringValue, !taken.contains(target),
                let type = mount["Type"], type == "bind" || type == "volume"
            else { return nil }
            var shared: JSONValue = ["Type": type, "Target": .string(target)]
            shared["Source"] = mount[type == "bind" ? "Source" : "Name"]
            shared["ReadOnly"] = .bool(isReadOnly || mount["RW"] == false)
            if type == "volume" { shared["VolumeOptions"] = ["NoCopy": true] }
            return shared
        }
        var host = host
        host["VolumesFrom"] = .strings(host["VolumesFrom"].texts.filter { $0 != entry })
        host["Mounts"] = .array((host["Mounts"]?.arrayValue ?? []) + shared)
        return host
    }
}
