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
    /// The socket's port, or why there is no socket; nil if the namespace no longer exists.
    let outcome = Mutex<Result<UInt16, SystemError>?>(nil)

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
        random: () -> UInt16
    ) throws(SystemError) -> Descriptor {
        let upstream = attempt.upstream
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
    func carryOut(random: () -> UInt16) {
        do throws(SystemError) {
            var port: UInt16 = 0
            var socket: Descriptor? = try Self.socket(attempt, port: &port, random: random)
            opened.withLock { $0 = socket.take() }
            outcome.withLock { [port] in $0 = .success(port) }
        } catch {
            outcome.withLock { $0 = .failure(error) }
        }
        inbox.post(.opened(self))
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
                    job.opening.carryOut { random.port() }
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
