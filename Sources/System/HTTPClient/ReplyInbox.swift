import NIOCore

/// What has arrived of one reply and was not taken yet.
///
/// The channel reads ahead while the caller handles the last parts. It pauses at `bytesMax`, so
/// the inbox keeps no more than that and one more round of reads.
// Proof: every method runs on the channel's event loop.
final class ReplyInbox: @unchecked Sendable {
    private static let bytesMax = 512 << 10
    /// A smaller part, such as a line of a log, is cheaper to copy than to send by itself.
    private static let smallBytes = 4 << 10

    private let channel: any Channel
    private var head: HTTPReplyHead?
    private var parts: [ByteBuffer] = []
    private var bytes = 0
    /// Set once no more parts arrive; `.cancelled` never occurs here.
    private var end: Result<Void, HTTPClientError>?
    private var headPromise: EventLoopPromise<HTTPReplyHead>?
    private var partPromise: EventLoopPromise<[ByteBuffer]?>?

    init(_ channel: any Channel) {
        self.channel = channel
    }

    /// Whether the channel has to read on.
    var hasRoom: Bool { end == nil && bytes < Self.bytesMax }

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

    /// All parts that have arrived; the next ones if there are none.
    func awaitParts() -> EventLoopFuture<[ByteBuffer]?> {
        let promise = channel.eventLoop.makePromise(of: [ByteBuffer]?.self)
        if let all = takeParts() {
            promise.succeed(all)
        } else if let end {
            promise.completeWith(end.map { nil }.mapError { $0 as any Error })
        } else {
            precondition(partPromise == nil, "two tasks wait for one reply")
            partPromise = promise
        }
        if hasRoom { channel.read() }
        return promise.futureResult
    }

    /// Gives `send` the parts as they arrive, one batch at a time, and then completes `done`.
    func forward(to send: @escaping HTTPCall.Sender, _ done: EventLoopPromise<Void>) {
        let loop = channel.eventLoop
        let sent = awaitParts().flatMap { parts in
            parts.map { send($0).map { true } } ?? loop.makeSucceededFuture(false)
        }
        sent.whenComplete { result in
            switch result {
            // Continue through the event loop; direct recursion could grow the stack.
            case .success(true): loop.execute { self.forward(to: send, done) }
            case .success(false): done.succeed()
            case .failure(let error): done.fail(error)
            }
        }
    }

    func receive(_ head: HTTPReplyHead) {
        self.head = head
        headPromise?.succeed(head)
        headPromise = nil
    }

    /// Keeps a part until `deliver`, since one read may bring many.
    func receive(_ part: ByteBuffer) {
        if part.readableBytes == 0 { return }
        bytes += part.readableBytes
        if part.readableBytes < Self.smallBytes, let last = parts.indices.last {
            parts[last].writeImmutableBuffer(part)
        } else {
            parts.append(part)
        }
    }

    /// Hands what has arrived to the caller who waits for it, if there is one.
    func deliver() {
        guard let promise = partPromise, let all = takeParts() else { return }
        partPromise = nil
        promise.succeed(all)
    }

    private func takeParts() -> [ByteBuffer]? {
        defer { (parts, bytes) = ([], 0) }
        return parts.isEmpty ? nil : parts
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
