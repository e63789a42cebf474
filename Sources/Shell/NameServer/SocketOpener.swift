import Base
import LinuxSystem
import Names
import Synchronization

/// A socket for one attempt, passed from the thread that opens it to the worker that uses it.
final class SocketOpening: Sendable {
    /// Random source ports to try before the kernel chooses one.
    private static let portTriesMax = 4

    let attempt: Forwarder.Attempt
    private let inbox: WorkerInbox
    private let opened = Mutex<Descriptor?>(nil)
    let outcome = Mutex(Outcome.unreachable)

    enum Outcome {
        case opened(port: UInt16)
        case failed(SystemError)
        /// The namespace no longer exists, or has no way to the upstream.
        case unreachable
        /// The worker opens a socket to the host's stub instead.
        case byHost
    }

    init(_ attempt: Forwarder.Attempt, for inbox: WorkerInbox) {
        self.attempt = attempt
        self.inbox = inbox
    }

    /// Opens a socket to the attempt's upstream in the calling thread's namespace, and sets `port` to its own.
    ///
    /// Among a thousand open attempts, a random port is in use about once in sixty tries.
    static func socket(
        _ attempt: Forwarder.Attempt,
        port: inout UInt16,
        byHost: Bool = false,
        random: () -> UInt16
    ) throws(SystemError) -> Descriptor {
        var upstream = attempt.upstream
        if byHost, let stub = upstream.stub { upstream = Upstream(stub.address, scope: stub.scope) }
        port = random()
        if attempt.transport == .stream {
            return try Sockets.stream(connectedTo: upstream.address, scope: upstream.scope)
        }
        for _ in 0..<portTriesMax {
            do throws(SystemError) {
                return try Sockets.datagram(
                    connectedTo: upstream.address,
                    scope: upstream.scope,
                    fromPort: port
                )
            } catch  where error.isAddressInUse {
                port = random()
            }
        }
        let socket = try Sockets.datagram(
            connectedTo: upstream.address,
            scope: upstream.scope,
            fromPort: 0
        )
        port = try Sockets.localEndpoint(of: socket.raw).port
        return socket
    }

    /// Opens the socket and passes it to the worker.
    ///
    /// `host`: a socket in the daemon's namespace.
    func carryOut(host: NetlinkSocket?, random: () -> UInt16) {
        defer { inbox.post(.opened(self)) }
        if let stub = attempt.upstream.stub {
            if Self.leavesByHost(host, stub.routers) { return outcome.withLock { $0 = .byHost } }
            if stub.address == attempt.upstream.address { return }
        }
        do throws(SystemError) {
            var port: UInt16 = 0
            var socket: Descriptor? = try Self.socket(attempt, port: &port, random: random)
            opened.withLock { $0 = socket.take() }
            outcome.withLock { [port] in $0 = .opened(port: port) }
        } catch {
            outcome.withLock { $0 = .failed(error) }
        }
    }

    /// Whether the calling thread's namespace sends its outbound traffic straight to the host.
    private static func leavesByHost(_ host: NetlinkSocket?, _ routers: [IPAddress]) -> Bool {
        // No packet is sent, and only a default route has this address (RFC 5737).
        guard
            let router = try? NetlinkSocket(.routes).route(to: IPv4Address(198, 51, 100, 251))
                .router
        else { return false }
        return routers.contains(.v4(router)) || (try? host?.route(to: router).isLocal) == true
    }

    /// Passes no socket to the worker, because the namespace no longer exists.
    func giveUp() { inbox.post(.opened(self)) }

    /// Takes the socket, which is available once.
    func take() -> Descriptor? {
        opened.withLock { $0.take() }
    }
}

/// Opens sockets to upstreams from the sandboxes' namespaces.
///
/// One thread enters the namespace of each request in turn. It does nothing else, so no other work
/// can run in a wrong namespace. The forwarders' limits on exchanges bound the queue.
final class SocketOpener: Sendable {
    private struct Job: Sendable {
        let opening: SocketOpening
        let slot: Int
    }

    private struct State {
        var sandboxes: [Int: SandboxSocket] = [:]
        var jobs: [Job] = []
        var isStopping = false
    }

    private let state = Mutex(State())
    private let signal: WakeSignal
    private let thread = Mutex<PinnedThread?>(nil)

    init() throws(SystemError) {
        signal = try WakeSignal()
    }

    /// Keeps a socket of the sandbox at a slot until `forget`; it identifies the namespace even if
    /// the path disappears.
    func remember(_ socket: SandboxSocket) {
        state.withLock { $0.sandboxes[socket.slot] = socket }
    }

    func forget(slot: Int) {
        state.withLock { $0.sandboxes[slot] = nil }
    }

    func open(_ opening: SocketOpening, slot: Int) {
        state.withLock { $0.jobs.append(Job(opening: opening, slot: slot)) }
        // Start the thread on first use, since most nodes never need it.
        thread.withLock { running in
            if running == nil {
                running = try? PinnedThread(name: "waggle-opener") { [self] in run() }
            }
        }
        signal.raise()
    }

    func stop() {
        state.withLock { $0.isStopping = true }
        signal.raise()
        thread.withLock { $0 }?.join()
    }

    private func run() {
        guard let poller = try? Poller(),
            (try? poller.add(signal.raw, token: 0, for: .read)) != nil
        else { return }
        var events: [Poller.Event] = []
        var random = RandomPool()
        // Before the thread enters any other namespace.
        let host = try? NetlinkSocket(.routes)
        while true {
            guard (try? poller.wait(milliseconds: -1, into: &events)) != nil else { return }
            signal.clear()
            let (jobs, isStopping) = state.withLock { state in
                defer { state.jobs = [] }
                return (state.jobs, state.isStopping)
            }
            for job in jobs {
                let socket = state.withLock { $0.sandboxes[job.slot] }
                if let socket, Self.enter(socket) {
                    job.opening.carryOut(host: host) { random.port() }
                } else {
                    job.opening.giveUp()
                }
            }
            if isStopping { return }
        }
    }

    private static func enter(_ socket: SandboxSocket) -> Bool {
        guard let namespace = try? NetworkNamespace.descriptor(of: socket.descriptor.raw) else {
            return false
        }
        return NetworkNamespace.enter(namespace)
    }
}
