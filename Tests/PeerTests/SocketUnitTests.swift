import Foundation
import Harness
import Testing

@Suite(
    "Sockets that systemd holds",
    Requirement.tools("systemd-socket-activate", "curl", "pkill"),
    .timeLimit(.minutes(5))
)
struct SocketUnitTests {
    @Test("a request starts the daemon, which answers at each socket and leaves their files")
    func inherited() async throws {
        try await withNode(isUp: false) { node in
            let sockets = [node.socket, node.folder.file("docker.sock")]
            let variables = node.environment.flatMap { ["--setenv", "\($0.key)=\($0.value)"] }
            // It closes the descriptor by which Foundation notices an exit; the shell keeps that.
            let holder =
                ["bash", "-c", #""$@"; exit $?"#, "-", "systemd-socket-activate"]
                + sockets.flatMap { ["--listen", $0] } + variables
            try await withBackground(node.line(prefix: holder)) { daemon in
                #expect(await eventually { sockets.allSatisfy(FileManager.default.fileExists) })
                let identify = ["stat", "-c", "%i"] + sockets
                let files = try await run(identify).text
                for socket in sockets.reversed() {
                    let request = ["curl", "-s", "--unix-socket", socket, "http://d/_ping"]
                    #expect(try await eventually { try await run(request).text == "OK" })
                }
                #expect(try await run(["stat", "-c", "%a", node.socket]).text == "660")
                try await require("pkill -TERM -P \(daemon.pid)")
                #expect(await daemon.end() == 0)
                #expect(try await run(identify).text == files)
            }
        }
    }
}
