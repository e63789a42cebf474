import ArgumentParser
import Base
import HTTPAPI
import HTTPClient
import JSONWire
import LinuxSystem
import Terminal

/// `waggle oci-hook`: container runtimes call it when a container starts and after it has stopped.
struct OCIHookCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "oci-hook",
        abstract: "OCI createRuntime and poststop hook: register a container while it runs.",
        discussion: """
            Reads the container state (OCI runtime specification) from stdin. Adds a sandbox and an \
            endpoint for a container with the annotation io.waggle.networks when it starts, removes \
            them when it stops, and ignores other containers. The manual lists the annotations.
            """
    )

    @Option(help: "Seconds to wait while the daemon restarts.")
    var wait = Seconds(5)
    @Flag(help: "Start the container without DNS when registration fails.")
    var bestEffort = false
    @OptionGroup var socket: SocketOption

    func validate() throws {
        guard (0...300).contains(wait.count) else {
            throw ValidationError("--wait must be 0 to 300 seconds")
        }
    }

    func run() async throws {
        do {
            try await execute()
        } catch {
            guard bestEffort else { throw error }
            let failure = CommandFailure(error, in: ["oci-hook"], parserMessage: { "\($0)" })
            Console.complain(failure.line)
        }
    }

    private func execute() async throws {
        let bytes = try Self.read { () throws(SystemError) in
            try TextFile.standardInput(bytesMax: OCIState.bytesMax)
        }
        let state = try Self.parsed("the state on stdin") { try OCIState(parsing: bytes) }
        let daemon = socket.daemon(for: "oci-hook")
        if state.status == .stopped {
            try await Self.end(of: state, daemon)
            return
        }
        let bundle = try Self.bundle(of: state)
        // Both contain annotations; a runtime may omit them from the state.
        let annotations = (bundle?.annotations ?? [:]).merging(state.annotations) { $1 }
        let wishes = try Self.parsed("annotations") { try HookWishes(annotations) }
        if wishes.networks.isEmpty { return }
        let start = HookStart(
            daemon: daemon,
            state: state,
            bundle: bundle,
            wishes: wishes,
            name: try Self.sandboxName(state, annotations)
        )
        try await start.run(seconds: wait.count)
    }

    /// Removes the sandbox of a stopped container, if it has the annotation for one.
    private static func end(of state: OCIState, _ daemon: LocalAPI) async throws {
        let annotations =
            ((try? bundle(of: state))?.annotations ?? [:]).merging(state.annotations) { $1 }
        guard annotations[HookWishes.prefix + "networks"] != nil else { return }
        let name = try sandboxName(state, annotations)
        do {
            _ = try await daemon.send("DELETE", ["sandboxes", name])
        } catch let failure as CommandFailure where failure.status == .absent {
            // The daemon has already removed the sandbox.
        }
    }

    private static func bundle(of state: OCIState) throws -> OCIBundle? {
        let path = "\(state.bundle)/\(OCIBundle.fileName)"
        guard Console.exists(path) else { return nil }
        let bytes = try read { () throws(SystemError) in
            try TextFile.bytes(path: path, bytesMax: OCIBundle.bytesMax)
        }
        return try parsed(path) { try OCIBundle(parsing: bytes, folder: state.bundle) }
    }

    private static func sandboxName(
        _ state: OCIState,
        _ annotations: [String: String]
    ) throws -> String {
        do throws(HookPlan.Failure) {
            return try HookPlan.sandboxName(state, annotations: annotations)
        } catch {
            throw CommandFailure(.usage, what: "oci-hook", why: error.why, advice: error.advice)
        }
    }

    private static func read(_ bytes: () throws(SystemError) -> [UInt8]) throws -> [UInt8] {
        do throws(SystemError) {
            return try bytes()
        } catch {
            throw CommandFailure(
                .usage,
                what: "oci-hook",
                why: "\(error)",
                advice: "let a container runtime call this"
            )
        }
    }

    /// Converts the errors of a document to `CommandFailure` with the document's name.
    private static func parsed<Value>(_ what: String, _ parse: () throws -> Value) throws -> Value {
        do {
            return try parse()
        } catch {
            throw CommandFailure(.usage, what: "oci-hook", why: "\(what): \(error)")
        }
    }
}

/// Registers one container when it starts, with retries.
///
/// Each attempt first reads the daemon's state, so that a retry or a second call of the hook adds
/// nothing twice.
private struct HookStart {
    let daemon: LocalAPI
    let state: OCIState
    let bundle: OCIBundle?
    let wishes: HookWishes
    /// The sandbox's name.
    let name: String

    private static let pauseMilliseconds = 50

    private var namespacePath: String { "/proc/\(state.pid ?? 0)/ns/net" }

    /// Retries until the registration succeeds, for at most `seconds` while the daemon does not
    /// answer.
    func run(seconds: Int) async throws {
        let clock = ContinuousClock()
        let end = clock.now + .seconds(seconds)
        while true {
            do {
                try await attempt()
                return
            } catch let error as APIClientError where error.mayPass && clock.now < end {
                try await Task.sleep(for: .milliseconds(Self.pauseMilliseconds))
            }
        }
    }

    private func attempt() async throws {
        let identity = try namespace()
        let sandboxes = try await list("sandboxes")
        let known = sandboxes.first { $0["name"]?.stringValue == name }
        var plan = try await self.plan()
        if known?["pid"]?.intValue == state.pid {
            if try await hasEndpoints() { return }
        } else if let other = Self.sandbox(in: identity, among: sandboxes), other != name {
            // The containers of a pod share one namespace and thus one resolver.
            plan = plan.beside(state.pid ?? 0)
        } else {
            _ = try await daemon.send("POST", ["sandboxes"], body: plan.sandbox.json.bytes)
        }
        if plan.endpoints.isEmpty { return }
        do {
            let body = JSONValue.array(plan.endpoints.map { $0.json })
            _ = try await daemon.send("POST", ["endpoints"], body: body.bytes)
        } catch let failure as CommandFailure {
            // Rolls back the sandbox, because the container will not start.
            if known == nil { _ = try? await daemon.send("DELETE", ["sandboxes", name]) }
            throw failure
        }
    }

    /// The container's network namespace.
    ///
    /// Throws: `CommandFailure` if it has ended or is the host's own.
    private func namespace() throws -> FileIdentity {
        let identity: FileIdentity
        do throws(SystemError) {
            identity = try FileIdentity(path: namespacePath)
        } catch {
            throw CommandFailure(
                .failed,
                what: "oci-hook",
                why: "\(error)",
                advice: "the container's process has exited, or this is not run as root"
            )
        }
        if (try? FileIdentity(path: "/proc/self/ns/net")) == identity {
            throw CommandFailure(
                .failed,
                what: "oci-hook",
                why: "the container shares the network of its host",
                advice: "give it a namespace, or remove the annotation "
                    + "\(HookWishes.prefix)networks"
            )
        }
        return identity
    }

    private func plan() async throws -> HookPlan {
        var circumstances = HookPlan.Circumstances(
            state: state,
            bundle: bundle,
            addresses: try addresses()
        )
        for network in try await list("networks") {
            guard let name = network["name"]?.stringValue else { continue }
            circumstances.blocks[name] = (network["subnets"]?.arrayValue ?? [])
                .compactMap { $0.stringValue.flatMap { CIDR($0) } }
        }
        for path in ["/etc/hosts", "/etc/hostname"] {
            guard let mounted = bundle?.mountedFile(path), let own = try? FileIdentity(path: path),
                (try? FileIdentity(path: mounted)) == own
            else { continue }
            circumstances.hostFiles.insert(mounted)
        }
        do throws(HookPlan.Failure) {
            return try HookPlan(wishes, name: name, circumstances)
        } catch {
            throw CommandFailure(.failed, what: "oci-hook", why: error.why, advice: error.advice)
        }
    }

    private func addresses() throws -> [IPAddress] {
        if !wishes.addresses.isEmpty { return [] }
        do throws(SystemError) {
            return try NetworkNamespace.inside(path: namespacePath) { () throws(SystemError) in
                try NetworkInterfaces.addresses().map(\.address)
            }
        } catch {
            throw CommandFailure(
                .failed,
                what: "oci-hook",
                why: "the container's addresses: \(error)",
                advice: "run as root, or set the annotation \(HookWishes.prefix)ip"
            )
        }
    }

    private func hasEndpoints() async throws -> Bool {
        try await list("endpoints").contains { $0["tie"]?["sandbox"]?.stringValue == name }
    }

    private func list(_ what: String) async throws -> [JSONValue] {
        let response = try await daemon.send("GET", [what])
        let limits = JSONLimits(bytesMax: 1 << 30, depthMax: 32, valueCountMax: .max)
        return try JSONValue(parsing: response.body, limits: limits).arrayValue ?? []
    }

    /// The name of the sandbox that serves a namespace.
    private static func sandbox(
        in namespace: FileIdentity,
        among sandboxes: [JSONValue]
    ) -> String? {
        let other = sandboxes.first { sandbox in
            let path =
                sandbox["netns"]?.stringValue
                ?? sandbox["pid"]?.intValue.map { "/proc/\($0)/ns/net" }
            return path.flatMap { try? FileIdentity(path: $0) } == namespace
        }
        return other?["name"]?.stringValue
    }
}

extension APIClientError {
    /// Whether the error can occur while the daemon restarts.
    fileprivate var mayPass: Bool {
        switch self {
        case .unreachable(_, .absent), .unreachable(_, .refused), .broken: true
        case .unreachable, .timeout, .tooLarge: false
        }
    }
}
