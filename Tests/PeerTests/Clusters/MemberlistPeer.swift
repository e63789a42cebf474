import Foundation
import Glibc
import Harness
import Synchronization

/// One memberlist node of `fixtures/gossip/memberlist-peer` in a namespace, controlled by lines on
/// stdin.
///
/// Create it through `ClusterSpace`, which always stops it.
final class MemberlistPeer: Sendable {
    let name: String
    let address: String
    private let space: Namespace
    private let folder: Folder
    private let flags: [String]
    private struct State {
        var program: Background?
        var lines: Pipe?
        /// Number of output lines that were already used.
        var seen = 0
    }
    private let state = Mutex(State())

    /// `address` includes the port, as in `127.0.0.1:7946`.
    init(_ name: String, at address: String, in space: Namespace, flags: [String]) throws {
        self.name = name
        self.address = address
        self.space = space
        self.flags = flags
        folder = try Folder()
        // Writing to a peer that has exited must not end the test.
        signal(SIGPIPE, SIG_IGN)
    }

    /// The path of the program, built once, or the reason for a failed build.
    static let program = Task { () -> Result<String, HarnessError> in
        let source = Repository.root.appending(path: "fixtures/gossip/memberlist-peer").path
        let built = Repository.root.appending(path: ".build/memberlist-peer")
        let outcome = try? await run(
            // Several test processes may build it at once.
            ["flock", source, "env", "-C", source, "go", "build", "-o", built.path, "."],
            environment: [
                "GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOFLAGS": "",
                "GOCACHE": Repository.root.appending(path: ".build/go-cache").path,
            ],
            seconds: 240
        )
        if let outcome, outcome.status == 0 { return .success(built.path) }
        return .failure(
            HarnessError("memberlist-peer cannot be built: \(String(describing: outcome))")
        )
    }

    /// Starts it, and waits until it is ready.
    func up(_ more: String...) async throws {
        let path = try await Self.program.value.get()
        let lines = Pipe()
        let (host, port) = Self.parts(address)
        var words = space.inside + [path, "-name", name, "-bind", host, "-port", port]
        words += flags + more
        let process = try Background(words, in: folder, lines: lines)
        state.withLock {
            $0.program = process
            $0.lines = lines
            $0.seen = 0
        }
        _ = try await event("ready")
    }

    private static func parts(_ address: String) -> (host: String, port: String) {
        let colon = address.lastIndex(of: ":") ?? address.endIndex
        let host = address[..<colon].trimmingCharacters(in: CharacterSet(charactersIn: "[]"))
        return (host, String(address[colon...].dropFirst()))
    }

    private var program: Background? { state.withLock { $0.program } }

    /// Its output since the last start.
    var log: [JSON] {
        (program?.output ?? "").split(separator: "\n").compactMap { try? JSON(String($0)) }
    }

    func send(_ line: String) throws {
        guard let lines = state.withLock({ $0.lines }) else {
            throw HarnessError("\(name) is not running")
        }
        try lines.fileHandleForWriting.write(contentsOf: Data("\(line)\n".utf8))
    }

    /// Waits for the first matching event.
    @discardableResult
    func event(
        _ event: String,
        from start: Int = 0,
        where fits: (JSON) -> Bool = { _ in true }
    ) async throws -> JSON {
        var found: JSON?
        _ = await eventually {
            found = log.dropFirst(start).first { $0["ev"].text == event && fits($0) }
            return found != nil || program?.isRunning != true
        }
        guard let found else {
            let reported = (program?.output ?? "") + (program?.error ?? "")
            throw HarnessError(
                "\(name): no event \(event): \(reported.suffix(2000))"
            )
        }
        return found
    }

    /// Sends a command and waits for the event that answers it.
    @discardableResult
    func ask(_ line: String, _ answer: String) async throws -> JSON {
        let start = log.count
        try send(line)
        return try await event(answer, from: start)
    }

    /// Waits for an event about a member.
    func reports(
        _ event: String,
        of member: String,
        from start: Int = 0
    ) async -> Bool {
        (try? await self.event(event, from: start) {
            $0["name"].text == member
        }) != nil
    }

    /// Waits until a member answers its ping; each ping has a timeout of half a second.
    func pings(_ member: String) async throws -> Bool {
        try await eventually {
            try await self.ask("ping \(member)", "pinged")["err"].isNull
        }
    }

    /// Names of the members that it considers alive.
    func members() async throws -> Set<String> {
        Set(try await ask("members", "members")["list"].list.map { $0["name"].text })
    }

    /// Waits until exactly these members are alive.
    func shows(_ members: Set<String>) async -> Bool {
        await eventually {
            let isSo = (try? await self.members()) == members
            if !isSo { try? await Task.sleep(for: .milliseconds(100)) }
            return isSo
        }
    }

    /// Stops it like a crash.
    func crash() async {
        await program?.stop()
    }

    /// Pauses or resumes the process.
    func freeze(_ isFrozen: Bool) {
        program?.send(isFrozen ? SIGSTOP : SIGCONT)
    }

    func discard() async {
        freeze(false)
        await crash()
        folder.remove()
    }
}
