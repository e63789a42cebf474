import Base
package import JSONWire
import SwarmCore

/// What podman does differently behind Docker's API.
///
/// dockerd gives a container that joins another one's network namespace the names of that one too,
/// and removes the other one first if it is asked to. podman does neither.
package enum Podman {
    /// The first version that this node has been tried with.
    static let oldest = APIVersion(4, 3)

    /// The driver that it takes for Docker's default one, but does not list.
    static let logDriver = "json-file"

    private static let localHosts = ["127.0.0.1\tlocalhost", "::1\tlocalhost ip6-localhost"]

    /// Whether podman has built or imported the image, so that no registry has it.
    static func isOwn(_ image: String) -> Bool { image.hasPrefix("localhost/") }

    /// The files by which a container finds names.
    ///
    /// `host`: the `HostConfig` of its pause container, from which dockerd would write them. On the
    /// machine's own network podman writes what the user has not set.
    package static func files(like host: JSONValue) -> [ContainerFile] {
        func texts(_ key: String) -> [String] {
            host[key]?.arrayValue?.compactMap(\.stringValue) ?? []
        }
        let lists = [("search", texts("DnsSearch")), ("options", texts("DnsOptions"))]
        let hosts = texts("ExtraHosts").map { line in
            let name = line.prefix { $0 != ":" }
            return "\(line.dropFirst(name.count + 1))\t\(name)"
        }
        var files = [
            "/etc/resolv.conf": texts("Dns").map { "nameserver \($0)" }
                + lists.filter { !$1.isEmpty }.map { "\($0) \($1.joined(separator: " "))" },
            "/etc/hosts": localHosts + hosts,
        ]
        if host["NetworkMode"] == "host" {
            if texts("Dns").isEmpty { files["/etc/resolv.conf"] = nil }
            if hosts.isEmpty { files["/etc/hosts"] = nil }
        }
        return files.keys.sorted().map { path in
            let text = (files[path] ?? []).map { $0 + "\n" }.joined()
            return ContainerFile(
                path: path,
                bytes: Array(text.utf8),
                user: 0,
                group: 0,
                mode: 0o644
            )
        }
    }

    /// The body of a task's container.
    static func body(_ body: JSONValue) -> JSONValue {
        var body = body
        var host = body["HostConfig"] ?? .null
        // The host name belongs to the network container.
        host["UTSMode"] = host["NetworkMode"]
        host["Mounts"] = .array((host["Mounts"]?.arrayValue ?? []).map { mount(like: $0) })
        body["HostConfig"] = host
        if let words = body["Healthcheck"]?["Test"]?.arrayValue?.compactMap(\.stringValue) {
            body["Healthcheck"]?["Test"] = .strings(check(words))
        }
        return body
    }

    /// dockerd takes a tmpfs without a mode as open to all, podman as closed.
    private static func mount(like mount: JSONValue) -> JSONValue {
        guard mount["TmpfsOptions"]?["Mode"] == .integer(0) else { return mount }
        var mount = mount
        mount["TmpfsOptions"]?["Mode"] = .integer(0o1777)
        return mount
    }

    /// podman splits the words of a health check at their spaces, so a shell has to keep them.
    private static func check(_ words: [String]) -> [String] {
        guard words.first == "CMD", words.contains(where: { $0.isEmpty || $0.contains(" ") }) else {
            return words
        }
        let quoted = words.dropFirst().map { "'" + $0.replacing("'", with: "'\\''") + "'" }
        return ["CMD-SHELL", quoted.joined(separator: " ")]
    }
}

extension EngineFault {
    /// Whether another container has the name, for which podman has no status of its own.
    var isNameTaken: Bool { status == 409 || "\(self)".contains("is already in use") }
}

extension EngineClient {
    /// Ends a task's network container and removes it.
    ///
    /// podman keeps it until `removeContainers`, if the task has a container.
    func removeNetworkContainer(_ id: String) async throws(EngineFault) {
        do {
            return try await remove(id)
        } catch {
            guard isPodman, "\(error)".contains("dependent containers") else { throw error }
        }
        do {
            _ = try await post("/containers/\(id)/kill")
        } catch {
            // It has ended already.
            if error.status == nil { throw error }
        }
    }

    /// Removes a task's container, and what is left of its network container.
    func removeContainers(_ id: String, of task: TaskID) async throws(EngineFault) {
        try await remove(id)
        if isPodman { try await remove(Work.networkContainerName(of: task)) }
    }
}
