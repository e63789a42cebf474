import Base
import InProcess
import LinuxSystem
import SwarmCore
import Testing

@testable import ClusterPort

/// A node with a link to managers, which notes what they want.
final class LinkedNode: Sendable {
    struct Notes: Sendable {
        var assignment = Assignment()
        /// Assignments of everything, with which each session begins.
        var completes = 0
        var welcomes = 0
        var isIsolated = false
        var identity: PortIdentity?
        var removal: String?
        var trouble: String?
        /// The number of the last report that the log holds.
        var settled: UInt64?
        var sender: LinkCalls?
        var logs: [(id: CallID, request: CallRequest)] = []
    }

    /// What the test asks of the link's thread.
    private enum Post: Sendable {
        case input(NodeSession.Input)
        case serve(String, SocketEndpoint)
        case stop
    }

    private let shelf = Shelf(Notes())
    private let inbox: Inbox<Post>

    private init() throws { inbox = try Inbox() }

    /// Drives the link and its engine until it is told to stop.
    private func drive(_ identity: PortIdentity, _ managers: [String]) {
        guard let link = try? ManagerLink(identity, wakingOn: inbox.signal) else { return }
        let sender = link.calls
        shelf.with { $0.sender = sender }
        var session = NodeSession(managers: managers, address: "", seed: 1, at: Clock.now())
        while true {
            inbox.signal.clear()
            for post in inbox.take() {
                switch post {
                case .input(let input): session.handle(input, at: Clock.now())
                case .serve(let address, let endpoint): link.serve(address, at: endpoint)
                case .stop: return
                }
            }
            execute(&session, link)
            while let event = link.next() {
                switch event {
                case .session(let input): session.handle(input, at: Clock.now())
                case .renewed(let identity): shelf.with { $0.identity = identity }
                case .trouble(let reason): shelf.with { $0.trouble = reason?.description }
                case .closed: break
                }
                execute(&session, link)
            }
            session.wakeIfDue(at: Clock.now())
            execute(&session, link)
            link.wait(until: session.nextWake?.moment)
        }
    }

    private func execute(_ session: inout NodeSession, _ link: ManagerLink) {
        while let output = session.next() {
            link.perform(output)
            shelf.with { notes in
                switch output {
                case .welcome: notes.welcomes += 1
                case .assign(let change):
                    notes.assignment.apply(change)
                    if change.isComplete { notes.completes += 1 }
                case .isolated(let isIsolated): notes.isIsolated = isIsolated
                case .removed(let reason): notes.removal = reason
                case .answerCall(let id, let request, _): notes.logs.append((id, request))
                case .trouble(let reason): notes.trouble = reason?.description
                case .settled(let number): notes.settled = number
                case .connect, .detour, .send, .close, .renew, .renewed, .leaving, .drained: break
                }
            }
        }
    }

    func post(_ input: NodeSession.Input) { inbox.post(.input(input)) }

    func serve(_ address: String, at endpoint: SocketEndpoint) {
        inbox.post(.serve(address, endpoint))
    }

    func openCall(_ id: CallID) async throws -> IncomingCall {
        try await #require(notes.sender).open(id)
    }

    /// Runs a node's link while `body` runs.
    static func run(
        _ identity: PortIdentity,
        _ managers: [String],
        _ body: (LinkedNode) async throws -> Void
    ) async throws {
        let node = try LinkedNode()
        let thread = try PinnedThread(name: "test-link") { node.drive(identity, managers) }
        defer {
            node.inbox.post(.stop)
            thread.join()
        }
        try await body(node)
    }

    var notes: Notes { shelf.with { $0 } }

    /// Waits until the notes are as the test wants them.
    func wait(
        _ comment: Comment,
        _ location: SourceLocation = #_sourceLocation,
        until holds: (Notes) -> Bool
    ) async throws {
        let isSo = try await Patience.wait { holds(self.notes) }
        try #require(isSo, comment, sourceLocation: location)
    }
}
