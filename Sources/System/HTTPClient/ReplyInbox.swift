import NIOCore

/// What has arrived of one reply and was not taken yet.
///
/// The channel reads only while a caller waits, so at most one read's bytes are kept.
// Proof: every method runs on the channel's event loop.
final class ReplyInbox: @unchecked Sendable {
    private let channel: any Channel
    private var head: HTTPReplyHead?
    private var parts = CircularBuffer<ByteBuffer>()
    /// Set once no more parts arrive; `.cancelled` never occurs here.
    private var end: Result<Void, HTTPClientError>?
    private var headPromise: EventLoopPromise<HTTPReplyHead>?
    private var partPromise: EventLoopPromise<ByteBuffer?>?

    init(_ channel: any Channel) {
        self.channel = channel
    }

    /// Whether the channel has to read on.
    var isAwaited: Bool { headPromise != nil || partPromise != nil }

    func awaitHead() -> EventLoopFuture<HTTPReplyHead> {
        let promise = channel.eventLoop.makePromise(of: HTTPReplyHead.self)
        if let head {
            promise.succeed(head)
        } else if case .failure(let error)? = end {
            promise.fail(error)
        } else {
            precondition(headPromise == nil, "two tasks wait for one reply")
            headPromise = promise
            channel.read()
        }
        return promise.futureResult
    }

    /// All parts that have arrived, as one; the next ones if there are none.
    func awaitParts() -> EventLoopFuture<ByteBuffer?> {
        let promise = channel.eventLoop.makePromise(of: ByteBuffer?.self)
        if let all = takeParts() {
            promise.succeed(all)
        } else if let end {
            promise.completeWith(end.map { nil }.mapError { $0 as any Error })
        } else {
            precondition(partPromise == nil, "two tasks wait for one reply")
            partPromise = promise
            channel.read()
        }
        return promise.futureResult
    }

    func receive(_ head: HTTPReplyHead) {
        self.head = head
        headPromise?.succeed(head)
        headPromise = nil
    }

    /// Keeps a part until `deliver`, since one read may bring many.
    func receive(_ part: ByteBuffer) {
        if part.readableBytes > 0 { parts.append(part) }
    }

    /// Hands what has arrived to the caller who waits for it, if there is one.
    func deliver() {
        guard let promise = partPromise, let all = takeParts() else { return }
        partPromise = nil
        promise.succeed(all)
    }

    private func takeParts() -> ByteBuffer? {
        guard var all = parts.popFirst() else { return nil }
        while let part = parts.popFirst() { all.writeImmutableBuffer(part) }
        return all
    }

    func finish() {
        if end != nil { return }
        deliver()
        end = .success(())
        partPromise?.succeed(nil)
        partPromise = nil
    }

    /// The first reason counts; parts that have arrived can still be taken.
    func fail(_ error: HTTPClientError) {
        if end != nil { return }
        deliver()
        end = .failure(error)
        headPromise?.fail(error)
        partPromise?.fail(error)
        headPromise = nil
        partPromise = nil
    }
}
