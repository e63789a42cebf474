import Foundation
import Harness

/// Web servers in containers, and requests to them.
extension SwarmSession {
    /// Answers `hello` on port 80, and exits at once when it is asked to.
    static let server =
        "mkdir /www; echo hello > /www/index.html; trap 'exit 0' TERM; busybox httpd -p 80 -h /www; "
        + "while :; do sleep 999 & wait; done"

    /// Starts a container outside of services that runs `server`.
    func runServer(_ name: String, _ flags: String = "") async throws {
        try await done(words("run -d --name \(name) \(flags) box:1 sh -c") + [Self.server])
    }

    /// Whether a server answers in the end in the node's own namespace.
    func answers(_ address: String) async -> Bool {
        await eventually {
            (try? await inSpace(["curl", "-s", "-m", "2", "http://\(address)/"]))?.text == "hello"
        }
    }

    /// What the first instruction of a new task gets from a service.
    func firstRequest(on network: String, to service: String) async throws -> String {
        let flags = words("--network \(network) --restart-condition none")
        try await create("first", flags, "exec busybox wget -q -O - http://\(service)/")
        let hasEnded = try await eventually {
            try await done("service ps first --format {{.DesiredState}}") == "Shutdown"
        }
        let log = hasEnded ? try await done("service logs --raw first") : "it has not ended"
        try await done("service rm first")
        return log
    }

    /// Whether a server answers one request of a container within two seconds.
    func reaches(_ address: String, from container: String) async throws -> Bool {
        let request = "busybox timeout 2 busybox wget -q -O - http://\(address)/"
        return try await docker("exec \(container) \(request)").text == "hello"
    }

    /// Runs a command in the node's namespace that must succeed, and returns its output.
    @discardableResult
    func onHost(_ line: String) async throws -> String {
        let outcome = try await inSpace(words(line))
        guard outcome.status == 0 else { throw HarnessError("\(line): \(outcome)") }
        return outcome.text
    }

    /// The address of a container on its only network of the engine.
    func address(of container: String) async throws -> String {
        let format = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
        return try await done(["inspect", "-f", format, container])
    }
}
