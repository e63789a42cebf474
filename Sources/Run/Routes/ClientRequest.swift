import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import LinuxSystem

/// A request to Docker's routes, parsed once, with what Waggle changes before the engine gets it.
struct ClientRequest: Sendable {
    /// Headers that describe one connection and are not passed on (RFC 9110 §7.6.1).
    static let connectionHeaders: Set<String> = [
        "connection", "content-length", "date", "expect", "host", "keep-alive", "te", "trailer",
        "transfer-encoding", "upgrade",
    ]

    private(set) var http: APIRequest
    private(set) var docker: DockerRequest

    init(
        _ http: APIRequest,
        versions: ClosedRange<DockerVersion> = DockerVersion.own
    ) throws(DockerFault) {
        docker = try DockerRequest(http, versions: versions)
        self.http = http
        self.http.path = docker.path
    }

    var route: DockerRoute { docker.route }
    var method: String { http.isHead ? "HEAD" : http.method }
    var bodyMode: DockerRoute.BodyMode { route.bodyMode(hasUpgrade: http.header("Upgrade") != nil) }
    /// Nil unless the body is JSON.
    var json: JSONValue? { try? JSONValue(parsing: body, limits: .request) }

    /// The command line of a client on this machine.
    var command: [String] { http.peer.map { ProcessWatch.command(of: $0.processID) } ?? [] }

    /// Whether the client is a `docker inspect` on this machine.
    ///
    /// Its request for a container equals that of `docker exec`, but only after a 404 does it ask
    /// for a task, with the types that users' templates expect.
    var isOfInspectCommand: Bool {
        command.first { ["inspect", "exec", "logs", "cp", "top"].contains($0) } == "inspect"
    }

    var body: [UInt8] {
        get { http.body }
        set { (http.body, docker.body) = (newValue, newValue) }
    }

    var query: [(name: String, value: String)] {
        get { docker.query }
        set {
            docker.query = newValue
            (http.query, http.sentTarget) = (newValue.map { .init($0.name, $0.value) }, nil)
        }
    }

    /// The same request for a route of one container, with another name or last segment.
    func with(container: String? = nil, action: String? = nil) -> ClientRequest {
        var new = self
        if let container { new.docker.replaceSegment(at: 1, with: container) }
        if let action { new.docker.replaceSegment(at: 2, with: action) }
        (new.http.path, new.http.sentTarget) = (new.docker.path, nil)
        return new
    }

    /// The same request for a reply in the engine's default format.
    var withoutAccept: ClientRequest {
        var new = self
        new.http.headers.removeAll { $0.name.lowercased() == "accept" }
        return new
    }

    /// The request for an engine that serves these versions.
    func outgoing(for versions: ClosedRange<DockerVersion>) -> HTTPRequest {
        let headers = http.headers.filter { !Self.connectionHeaders.contains($0.name.lowercased()) }
        return HTTPRequest(
            method,
            docker.prefix(for: versions) + target,
            headers: headers.map { HTTPHeader($0.name, $0.value) },
            body: .whole(body)
        )
    }

    /// Without the version; the client's own text where nothing was changed.
    private var target: String {
        guard let sent = http.sentTarget, sent.hasPrefix("/") else { return http.target }
        return docker.namesVersion ? String(sent.dropFirst().drop { $0 != "/" }) : sent
    }
}
