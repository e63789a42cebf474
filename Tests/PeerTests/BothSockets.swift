import Foundation
import Harness
import Testing

/// Sends the same commands to the engine's socket and to Waggle's, with the current client.
struct BothSockets {
    let session: SwarmSession

    /// Runs a shell script with `DOCKER_HOST` and `SOCKET` set, and returns what it printed.
    func run(_ script: String, at socket: String) async throws -> String {
        let folder = try Folder()
        defer { folder.remove() }
        try folder.write("config.json", #"{"cliPluginsExtraDirs": ["\#(Tool.currentFolder)"]}"#)
        let outcome = try await Harness.run(
            ["bash", "-c", "exec 2>&1; set -eo pipefail; \(script)"],
            environment: [
                "DOCKER_HOST": "unix://\(socket)", "SOCKET": socket, "DOCKER_CONFIG": folder.path,
                "PATH": "\(Tool.currentFolder):\(Tool.searchPath)",
            ]
        )
        return outcome.text + (outcome.status == 0 ? "" : "\nstatus \(outcome.status)")
    }

    /// Checks that a script prints the same at both sockets, and that this contains `expected`.
    func compare(
        _ script: String,
        shows expected: String,
        at location: SourceLocation = #_sourceLocation
    ) async throws {
        let engine = try await run(script, at: session.engine.socketPath)
        let waggle = try await run(script, at: session.node.socket)
        #expect(waggle == engine, "\(script)", sourceLocation: location)
        #expect(engine.contains(expected), "\(script): \(engine)", sourceLocation: location)
    }

    /// A project whose container `both` reaches one on each of two networks.
    static let compose = #"""
        cat > compose.yml << 'END'
        x-box: &box {image: "box:1", stop_signal: SIGKILL, command: [busybox, httpd, -f, -h, /etc]}
        services:
          front: {<<: *box, hostname: front, networks: [f]}
          back: {<<: *box, hostname: back, networks: {b: {aliases: [db]}}}
          both: {<<: *box, networks: [f, b], depends_on: [front, back]}
        networks: {f: {}, b: {}}
        END
        docker compose -p shop --progress quiet up -d
        for name in front db; do
            docker compose -p shop exec -T both busybox wget -q -O - "http://$name/hostname" < /dev/null
        done
        docker compose -p shop --progress quiet down
        """#
}
