package import HTTPAPI
import JSONWire

/// Answers the browser: three files, and some of the daemon's documents.
package struct Page: Sendable {
    private static let files = [
        "": (PackageResources.index_html, "text/html"),
        "page.css": (PackageResources.page_css, "text/css"),
        "page.js": (PackageResources.page_js, "text/javascript"),
    ]
    private static let routes = [
        "overview": ["swarm", "overview"], "problems": ["swarm", "problems"],
        "zone": ["swarm", "zone"],
        "explain": ["explain"],
    ]
    private static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

    /// The first part of every path; other users of the machine can reach the port too.
    private let token: String
    private let daemon: APIClient

    private let showsLogs: Bool

    package init(token: String, daemon: APIClient, showsLogs: Bool = false) {
        self.showsLogs = showsLogs
        self.token = token
        self.daemon = daemon
    }

    @Sendable
    package func answer(_ request: APIRequest) async -> APIResponse {
        var response = await content(request)
        response.headers = [
            .init("Content-Security-Policy", Self.policy), .init("Referrer-Policy", "no-referrer"),
            .init("X-Content-Type-Options", "nosniff"), .init("Cache-Control", "no-store"),
        ]
        return response
    }

    private func content(_ request: APIRequest) async -> APIResponse {
        // A page of another site can make its own name lead to 127.0.0.1.
        let host = request.header("Host")?.prefix { $0 != ":" }
        guard host == "127.0.0.1" || host == "localhost", isToken(request.path.first ?? "") else {
            return .failure(403, "open the URL that 'waggle ui' has printed")
        }
        guard request.method == "GET" else { return .failure(405, "the page is read-only") }
        let name = request.path.dropFirst().joined(separator: "/")
        if let (bytes, type) = Self.files[name] {
            return APIResponse(status: 200, contentType: "\(type); charset=utf-8", body: bytes)
        }
        let query = request.query.filter {
            ["name", "type", "sandbox", "service", "node"].contains($0.name)
        }
        do {
            if name == "logs" || name == "checks" {
                guard showsLogs else {
                    return .failure(
                        403,
                        "Logs may hold secrets. To see them, run 'waggle ui --logs'."
                    )
                }
                let output = try await ServiceOutput(
                    of: query.first { $0.name == "service" }?.value ?? "",
                    at: daemon
                )
                return name == "logs" ? try await output.logs() : await output.checks()
            }
            guard let route = Self.routes[name] else { return .failure(404, "no such page") }
            return try await daemon.send(
                APIRequest(method: "GET", path: WaggleRoute.prefix + route, query: query)
            )
        } catch {
            return .failure(502, "\(error)")
        }
    }

    /// The time of the comparison tells nothing.
    private func isToken(_ text: String) -> Bool {
        text.utf8.count == token.utf8.count
            && zip(text.utf8, token.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
