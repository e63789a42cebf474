package import Base
import Journal
import JournalWire
import LinuxSystem
package import OpenSSL
package import Raft
import Synchronization

/// Observes a node on the node's thread, which it must not block.
///
/// Called after each applied batch, before the proposers get their results, and when the standing
/// changes.
package typealias RaftWatch<Machine> = @Sendable (Machine, RaftStanding) -> Void

/// A manager's part in its cluster's consensus: a journal, connections to the other managers, and
/// a state machine.
///
/// It has two threads: one for the engines and sockets, one for the disk. Replies come on the
/// first one, which they must not block. Only this class knows the type of the state machine: the
/// threads would look it up at run time in each step.
package final class RaftNode<Machine: StateMachine>: Sendable {
    private let inbox: RaftInbox
    private let loop: PinnedThread
    private let writer: PinnedThread
    /// The address at which other managers reach this node; nil if it does not listen.
    package let endpoint: SocketEndpoint?

    /// Opens the journal and starts the node.
    package init(
        _ settings: RaftNodeSettings,
        watch: RaftWatch<Machine>? = nil
    ) throws(RaftNodeError) {
        var start = try RaftStart<Machine>(settings)
        var stateWatch: RaftWatch<any StateMachine>?
        if let watch {
            stateWatch = { machine, standing in watch(Self.own(machine), standing) }
        }
        do throws(SystemError) {
            var listener: Descriptor?
            if let listen = settings.listen {
                let socket = try Sockets.listener(boundTo: listen, shared: false)
                endpoint = try Sockets.localEndpoint(of: socket.raw)
                listener = consume socket
            } else {
                endpoint = nil
            }
            let inbox = try RaftInbox(demandsMax: settings.commandsMax)
            let queue = try JournalQueue()
            self.inbox = inbox
            let poller = try Poller()
            try poller.add(queue.signal.raw, token: 1, for: .read)
            let connections = try PeerConnections(settings, inbox.signal, listener: listener)
            let writerBody = Handed(
                JournalWriter(start.takeJournal(), queue, inbox, Machine.self, poller)
            )
            let loopBody = Handed(
                RaftLoop(
                    settings,
                    stateWatch,
                    inbox,
                    queue,
                    start.takeRaft(),
                    start.machine,
                    connections
                )
            )
            writer = try PinnedThread(name: "waggle-journal") { writerBody.take()?.run() }
            loop = try PinnedThread(name: "waggle-raft") { loopBody.take()?.run() }
        } catch {
            throw .system(error)
        }
    }

    deinit { inbox.post(.stop) }

    /// Stops the node, and returns when its journal is written and closed.
    ///
    /// A leader hands over to another voter first, which takes up to
    /// `RaftNodeSettings.handoverWait`.
    package func stop() {
        inbox.post(.stop)
        loop.join()
        writer.join()
    }

    package var status: RaftNodeStatus { inbox.published }

    /// Proposes a command; replies with its result once it is committed and applied here.
    package func propose(_ command: [UInt8], _ reply: @escaping RaftReply<[UInt8]>) {
        inbox.post(.propose(command, reply))
    }

    package func change(
        _ change: MembershipChange,
        insists: Bool = false,
        _ reply: @escaping RaftReply<Void>
    ) {
        inbox.post(.change(change, insists: insists, reply))
    }

    /// Replies with a state that includes everything committed before this call.
    ///
    /// Fails if the leader changes meanwhile, or does not answer in time.
    package func read(_ reply: @escaping RaftReply<Machine>) {
        inbox.post(.read { reply($0.map { Self.own($0) }) })
    }

    private static func own(_ machine: any StateMachine) -> Machine {
        guard let own = machine as? Machine else { preconditionFailure("a node has one machine") }
        return own
    }

    /// Hands the leadership over; without a target, to the most advanced voter.
    package func transferLeadership(to target: RaftID? = nil) { inbox.post(.transfer(target)) }

    /// Sets the address at which a member is reached from now on, and its name in its certificate.
    ///
    /// Without a name, a member is reached only by plain TCP.
    package func reach(_ id: RaftID, at endpoint: SocketEndpoint, named name: String = "") {
        inbox.post(.address(id, PeerAddress(endpoint: endpoint, name: name)))
    }

    /// Sets the TLS settings of new connections.
    package func secure(_ security: PeerSecurity) { inbox.post(.secure(security)) }

    /// Takes over a connection that a member opened and that was accepted elsewhere.
    ///
    /// Only messages of that member count. `endpoint`: where the member is reached, if it is known;
    /// `name`: its name in its certificate.
    package func adopt(
        _ connection: consuming TLSConnection,
        from id: RaftID,
        at endpoint: SocketEndpoint?,
        named name: String
    ) {
        if let endpoint { reach(id, at: endpoint, named: name) }
        inbox.post(.adopt(Handed(connection), from: id))
    }

    /// Sets after how many entries a snapshot is taken, and how many entries before it and how many
    /// older snapshots are kept.
    ///
    /// One older snapshot is always kept, in case the newest is damaged.
    package func takeSnapshots(every entries: Int, keeping kept: UInt64, older: Int) {
        inbox.post(.snapshots(every: entries, keeping: kept, older: older))
    }

    /// Closes the connections with a node that is no manager any more.
    package func hangUp(on id: RaftID) { inbox.post(.hangUp(id)) }
}

/// A value that one thread passes to another, which takes it once.
final class Handed<Value: ~Copyable>: Sendable {
    private let value: Mutex<Value?>

    init(_ value: consuming sending Value) { self.value = Mutex(value) }

    func take() -> Value? { value.withLock { $0.take() } }
}
