import Base
import JSONWire
import SwarmCore

/// What podman does differently behind Docker's API.
enum Podman {
    /// The first version that this node has been tried with.
    static let oldest = APIVersion(4, 3)

    /// The driver that it takes for Docker's default one, but does not list.
    static let logDriver = "json-file"

    /// Whether podman has built or imported the image, so that no registry has it.
    static func isOwn(_ image: String) -> Bool { image.hasPrefix("localhost/") }

    /// The body of a task's container.
    static func body(_ body: JSONValue) -> JSONValue {
        var body = body
        var host = body["HostConfig"] ?? .null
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
