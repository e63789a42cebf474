import NodeRuntime
import DockerWire
import HTTPAPI
import JSONWire

/// Adds the digest to a service's image for clients below API 1.30, which leave that to the daemon.
struct DigestPin {
    private static let firstResolving = DockerVersion(major: 1, minor: 30)

    /// The request with the digest, or as it was.
    private(set) var request: DockerRequest
    private var warning: String?

    init(_ client: ClientRequest, _ link: EngineLink) async {
        request = client.docker
        guard request.version < Self.firstResolving, request.route == .swarm(.services),
            request.method == "POST", var spec = client.json,
            let image = spec["TaskTemplate"]?["ContainerSpec"]?["Image"]?.stringValue,
            !image.contains("@"), !image.hasPrefix("sha256:")
        else { return }
        let name = image.split(separator: "/").map { String($0) }
        var question = APIRequest(method: "GET", path: ["distribution"] + name + ["json"])
        question.headers = request.registryAuth.map { [APIHeader("X-Registry-Auth", $0)] } ?? []
        var reply: DockerReply?
        if let question = try? ClientRequest(question) {
            reply = await (try? link.proxy())?.send(question, within: .seconds(20))
        }
        guard let digest = reply?.json?["Descriptor"]?["digest"]?.stringValue else {
            warning =
                "image \(image) could not be accessed on a registry to record\nits digest. Each node "
                + "will access \(image) independently,\npossibly leading to different nodes running "
                + "different\nversions of the image.\n"
            return
        }
        let tag = name.last?.contains(":") == true ? "" : ":latest"
        spec["TaskTemplate"]?["ContainerSpec"]?["Image"] = .string("\(image)\(tag)@\(digest)")
        request.body = spec.bytes
    }

    /// The reply to the request, with Docker's warning if there is no digest.
    func completing(_ reply: DockerReply) -> DockerReply {
        guard let warning, reply.status < 300, var body = reply.json else { return reply }
        body["Warnings"] = .array((body["Warnings"]?.arrayValue ?? []) + [.string(warning)])
        return .json(body, status: reply.status)
    }
}
