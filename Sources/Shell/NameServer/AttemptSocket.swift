import Base
import DNSWire
import LinuxSystem
import Names

/// One query to one upstream, with its own socket, id and letter case.
///
/// Over TCP it sends and receives as the socket allows; both buffers are bounded.
final class AttemptSocket {
    private(set) var attempt: Forwarder.Attempt
    private(set) var id: UInt16 = 0
    /// Source port; with the id it identifies our own query if it comes back to us.
    private(set) var port: UInt16 = 0
    /// Time when the query was sent.
    private(set) var since = Moment.zero
    private var descriptor: Descriptor?
    /// The descriptor's number; -1 once it is closed.
    private(set) var raw: Int32 = -1
    /// The query, without the length prefix of TCP.
    private(set) var query: [UInt8] = []
    /// False once the reply is no longer needed.
    var isWanted = false
    private var sent = 0
    private var inbox: [UInt8] = []

    init(_ attempt: Forwarder.Attempt) { self.attempt = attempt }

    /// Prepares an attempt, in the memory of the one before.
    func begin(
        _ attempt: Forwarder.Attempt,
        _ descriptor: consuming Descriptor,
        port: UInt16,
        _ random: inout RandomPool,
        at now: Moment
    ) {
        (self.attempt, self.port, id, since) = (attempt, port, random.uint16(), now)
        (raw, isWanted, sent) = (descriptor.raw, true, 0)
        self.descriptor = consume descriptor
        let question = attempt.question
        var flags = HeaderFlags.recursionDesired.rawValue
        if question.checkingDisabled { flags |= HeaderFlags.checkingDisabled.rawValue }
        if question.asksAuthentic { flags |= HeaderFlags.authenticData.rawValue }
        query.removeAll(keepingCapacity: true)
        QueryWriter.append(
            id: id,
            flags: HeaderFlags(rawValue: flags),
            labels: question.name.bytes,
            type: question.type,
            dnssecOK: attempt.hasEDNS ? question.dnssecOK : nil,
            to: &query
        )
        if attempt.variesLetters {
            random.varyLetters(in: MessageSize.header..<questionEnd - 5, of: &query)
        }
    }

    /// Closing also removes the socket from the poller.
    func close() {
        raw = -1
        if !inbox.isEmpty { inbox = [] }
        descriptor = nil
    }

    /// End of the question section in `query`.
    var questionEnd: Int { MessageSize.header + attempt.question.name.bytes.count + 5 }

    /// Writes as much as the socket accepts; returns whether the query is complete.
    func write() throws(SystemError) -> Bool {
        let message =
            switch attempt.transport {
            case .datagram: query
            case .stream: [UInt8(query.count >> 8), UInt8(truncatingIfNeeded: query.count)] + query
            }
        sent += try Sockets.send(raw, message, from: sent)
        return sent == message.count
    }

    /// Reads from TCP; returns the message once it is complete.
    ///
    /// Throws: ECONNRESET when the connection ends earlier.
    func readStream(_ buffer: inout [UInt8]) throws(SystemError) -> [UInt8]? {
        while let count = try Sockets.receive(
            raw,
            into: &buffer,
            bytesMax: buffer.count
        ) {
            if count == 0 { throw .connectionEnded }
            inbox += buffer[..<count]
            guard inbox.count >= 2 else { continue }
            let length = Int(inbox[0]) << 8 | Int(inbox[1])
            if inbox.count >= length + 2 { return Array(inbox[2..<length + 2]) }
        }
        return nil
    }
}

/// Whether a reply belongs to a query.
enum ReplyMatch {
    case ours
    /// The reply matches except for the random letter case of the name.
    case otherLetters
    case strange

    init(_ reply: Span<UInt8>, _ walked: ReplyWalker, to socket: AttemptSocket) {
        let query = socket.query
        let end = socket.questionEnd
        guard walked.id == socket.id, walked.questionEnd == end else {
            self = .strange
            return
        }
        var isExact = true
        for index in MessageSize.header..<end {
            let theirs = reply[index]
            if theirs == query[index] { continue }
            isExact = false
            // Type and class contain no letters.
            let isLetter = index < end - 4 && theirs.foldedLetter == query[index].foldedLetter
            if !isLetter {
                self = .strange
                return
            }
        }
        self = isExact || !socket.attempt.variesLetters ? .ours : .otherLetters
    }
}

/// The result of a message for the attempt that received it.
struct Judgement {
    let input: Forwarder.Input
    /// The counter for a fault in the message, if any.
    let fault: WorkerCounters.Counter?

    init(_ bytes: Span<UInt8>, _ socket: AttemptSocket, _ records: inout [ReplyWalker.Record]) {
        let number = socket.attempt.number
        guard let walked = try? ReplyWalker(bytes) else {
            if let bare = BareReply(bytes), bare.id == socket.id,
                // Messages over TCP are never truncated.
                !bare.isTruncated || socket.attempt.transport == .datagram
            {
                input = .reply(attempt: number, UpstreamReply(bare))
                fault = nil
            } else {
                input = .strange(attempt: number)
                fault = .upstreamMalformed
            }
            return
        }
        switch ReplyMatch(bytes, walked, to: socket) {
        case .ours:
            input = .reply(attempt: number, UpstreamReply(bytes, walked, &records))
            fault = nil
        case .otherLetters:
            input = .otherLetters(attempt: number)
            fault = .upstreamMismatch
        case .strange:
            input = .strange(attempt: number)
            fault = .upstreamMismatch
        }
    }
}

/// Random numbers from the kernel, fetched in batches.
struct RandomPool {
    private var bytes = [UInt8](repeating: 0, count: 256)
    private var left = 0

    mutating func uint16() -> UInt16 {
        if left == 0 {
            KernelRandom.fill(&bytes)
            left = bytes.count
        }
        left -= 2
        return UInt16(bytes[left]) << 8 | UInt16(bytes[left + 1])
    }

    /// A random unprivileged port; a larger range makes forged replies harder (RFC 5452 §9.2).
    mutating func port() -> UInt16 {
        while true {
            let port = uint16()
            if port >= portMin { return port }
        }
    }

    /// Randomises the letter case of a name, which makes forged replies harder.
    mutating func varyLetters(in name: Range<Int>, of message: inout [UInt8]) {
        var bits: UInt16 = 0
        for (count, index) in name.enumerated() {
            bits = count % 16 == 0 ? uint16() : bits >> 1
            if bits & 1 == 1, (97...122).contains(message[index]) { message[index] &= 0xdf }
        }
    }
}

/// Lower ports require privileges and belong to services (RFC 6335 §6).
private let portMin: UInt16 = 1024
