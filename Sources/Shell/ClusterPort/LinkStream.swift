import Base
import ClusterWire
import LinuxSystem
import SwarmCore

/// A node's connection that is not its session: a call, or a session that has ended.
final class LinkStream {
    /// The writer of a log has to wait while more bytes than this are unsent.
    private static let unsentMax = 256 << 10
    /// The time in milliseconds to open a call, and for the manager to close an ended session.
    private static let patience: UInt64 = 10_000

    static let gone = ManagerLink.Failure(description: "the manager has ended the call")

    let stream: SecureStream<DispatchMessage>
    /// The call to open, and who waits for that.
    var opening: (id: CallID, reply: LinkReply<UInt64>)?
    /// Who waits for room, or for the end.
    var writers: [LinkReply<Void>] = []
    var wasSession = false
    /// The manager of a call, and when to try it through another one; nil once it has answered.
    var fallback: (target: SocketEndpoint, at: Moment)?
    /// Gets what the manager sends in a call.
    var input: CallPipe?
    /// When the connection is closed; nil while a call is open.
    private(set) var deadline: Moment?

    init(_ stream: SecureStream<DispatchMessage>) {
        self.stream = stream
        deadline = Clock.now().advanced(milliseconds: Self.patience)
    }

    deinit { input?.end(.lost(Self.gone.description)) }

    /// Opens the call once the handshake is done.
    func begin() {
        guard let (id, reply) = opening else { return }
        opening = nil
        deadline = nil
        // The input of a call comes in large frames.
        stream.trustPeer()
        stream.allowSlowPeer()
        stream.send(NodeMessage.openCall(id).frame)
        reply(.success(stream.token))
    }

    func end() {
        if stream.isEnding { return }
        succeed()
        stream.end()
        // The rest of a call may wait for a user's pager.
        if wasSession { deadline = Clock.now().advanced(milliseconds: Self.patience) }
    }

    /// Lets the writer go on if there is room.
    func settle() {
        if !stream.isEnding, stream.unsentCount <= Self.unsentMax { succeed() }
    }

    func succeed() {
        let waiting = writers
        writers = []
        for reply in waiting { reply(.success(())) }
    }

    func fail(_ failure: ManagerLink.Failure) {
        let waiting = writers
        writers = []
        for reply in waiting { reply(.failure(failure)) }
        opening?.reply(.failure(failure))
        opening = nil
    }
}
