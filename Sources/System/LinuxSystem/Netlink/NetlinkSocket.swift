import Glibc
import Synchronization

/// Why the kernel refused a message.
package struct NetlinkRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    package let error: SystemError
    /// The kernel's own words; often there are none.
    package let reason: String?

    /// The object to remove is gone.
    package var isMissing: Bool { error.code == ENOENT }
    /// Another program has changed the packet filter since the generation that was named.
    package var isOutdated: Bool { error.code == ERESTART }
    /// The kernel is too old, or was built without a part that the message needs.
    package var isUnsupported: Bool { error.code == EOPNOTSUPP }

    package var description: String {
        reason.map { "\(error): \($0)" } ?? error.description
    }
}

/// A socket for the namespace in which it was opened, and which it keeps alive.
///
/// Any thread may use it, whatever its own namespace. The kernel carries out everything before
/// `send` returns. Closing a socket of the packet filter may take some milliseconds.
package final class NetlinkSocket: Sendable {
    /// The part of the kernel that receives the messages (netlink(7)).
    package enum Receiver: Int32, Sendable {
        case routes = 0
        case sockets = 4
        case packetFilter = 12
    }

    private static let options: Int32 = 270
    /// Errors come with their reasons, and without the message that they are about.
    private static let wanted: [Int32] = [10, 11]
    /// Enough for any message of the kernel (netlink(7)).
    private static let answerBytesMax = 1 << 15
    /// For all answers to one request; enough for a million connections.
    private static let totalBytesMax = 1 << 28

    private let descriptor: Descriptor
    /// The number of the next message; held until its answers are read.
    private let sequence = Mutex<UInt32>(1)

    package init(_ receiver: Receiver = .packetFilter) throws(SystemError) {
        let raw = socket(AF_NETLINK, Int32(SOCK_RAW.rawValue) | O_CLOEXEC, receiver.rawValue)
        if raw < 0 { throw .last("socket AF_NETLINK") }
        descriptor = Descriptor(owning: raw)
        var on: Int32 = 1
        for option in Self.wanted {
            let size = socklen_t(MemoryLayout<Int32>.size)
            if unsafe setsockopt(raw, Self.options, option, &on, size) != 0 {
                throw .last("setsockopt AF_NETLINK")
            }
        }
        // Thousands of messages are sent at once, and each of them may be refused.
        var size: Int32 = 1 << 26
        for (forced, limited) in [(SO_SNDBUFFORCE, SO_SNDBUF), (SO_RCVBUFFORCE, SO_RCVBUF)]
        where unsafe setsockopt(raw, SOL_SOCKET, forced, &size, socklen_t(4)) != 0 {
            // A user namespace gets no more than the host's limits.
            _ = unsafe setsockopt(raw, SOL_SOCKET, limited, &size, socklen_t(4))
        }
    }

    /// Opens another socket in this one's namespace, for work that this one must not wait for.
    package func another() throws(SystemError) -> NetlinkSocket {
        try NetworkNamespace.inside(NetworkNamespace.descriptor(of: descriptor.raw)) {
            () throws(SystemError) in try NetlinkSocket()
        }
    }

    /// Sends messages together and returns the objects that they asked for.
    ///
    /// Throws the first refusal.
    @discardableResult
    package func send(
        _ body: (inout NetlinkMessages) -> Void
    ) throws(NetlinkRefusal) -> [NetlinkPart] {
        var answers = try exchange(body)
        // Only requests that change nothing are dumps, so they can be repeated.
        for _ in 0..<20 where answers.isInterrupted { answers = try exchange(body) }
        if answers.isInterrupted {
            throw NetlinkRefusal(
                error: SystemError("netlink", code: EINTR),
                reason: "the table keeps changing"
            )
        }
        if let first = answers.refusals.first { throw first.refusal }
        return answers.objects
    }

    /// What the kernel answered to messages that were sent together.
    struct Answers: Sendable {
        var objects: [NetlinkPart] = []
        /// The refusals with the places of their messages, from 0.
        var refusals: [(place: Int, refusal: NetlinkRefusal)] = []
        /// Whether a table has changed during its dump, which may then lack objects.
        var isInterrupted = false
    }

    /// Sends messages together and returns all answers.
    func exchange(_ body: (inout NetlinkMessages) -> Void) throws(NetlinkRefusal) -> Answers {
        try sequence.withLock { next throws(NetlinkRefusal) in
            let first = next
            var messages = NetlinkMessages(sequence: first)
            body(&messages)
            next = messages.sequence
            let bytes = messages.bytes
            if unsafe Glibc.send(descriptor.raw, bytes, bytes.count, 0) < 0 {
                let error = SystemError.last("send AF_NETLINK")
                throw NetlinkRefusal(
                    error: error,
                    reason: error.code == EMSGSIZE
                        ? "the host's net.core.wmem_max is too small" : nil
                )
            }
            var answers = Answers()
            var size = 0
            while let answer = try receive() {
                size += answer.count
                // The rest is still read, or the socket would take no other request.
                if size > Self.totalBytesMax { continue }
                answers.add(answer[...], first: first, count: next &- first)
            }
            if size > Self.totalBytesMax {
                throw NetlinkRefusal(error: SystemError("netlink", code: EMSGSIZE), reason: nil)
            }
            return answers
        }
    }

    /// Everything that the kernel has to say is there already; nil after the last of it.
    private func receive() throws(NetlinkRefusal) -> [UInt8]? {
        var failure: SystemError?
        let size = Self.answerBytesMax
        let answer = unsafe [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            let start = buffer.baseAddress
            let received = unsafe recv(descriptor.raw, start, size, Int32(MSG_DONTWAIT))
            if received < 0, errno != EAGAIN { failure = .last("recv AF_NETLINK") }
            count = max(0, received)
        }
        guard let failure else { return answer.isEmpty ? nil : answer }
        throw NetlinkRefusal(error: failure, reason: nil)
    }
}

extension NetlinkSocket.Answers {
    private static let errorKind: UInt16 = 2
    private static let doneKind: UInt16 = 3
    private static let reasonKind: UInt16 = 1
    /// `NLM_F_DUMP_INTR`.
    private static let interruptedFlag: UInt32 = 0x10

    /// Adds the answers to `count` messages from the number `first` on.
    fileprivate mutating func add(_ bytes: ArraySlice<UInt8>, first: UInt32, count: UInt32) {
        var rest = bytes
        while let length = rest.number(at: 0, bytes: 4), let kind = rest.number(at: 4, bytes: 2),
            let number = rest.number(at: 8, bytes: 4),
            length >= NetlinkMessages.headerBytes, length <= rest.count
        {
            let body = rest.prefix(Int(length)).dropFirst(NetlinkMessages.headerBytes)
            let place = number &- first
            if place < count, (rest.number(at: 6, bytes: 2) ?? 0) & Self.interruptedFlag != 0 {
                isInterrupted = true
            }
            if place < count, kind == Self.errorKind || kind == Self.doneKind {
                if let refusal = Self.refusal(body) { refusals.append((Int(place), refusal)) }
            } else if place < count, kind > Self.errorKind + 1 {
                let attributes = body.dropFirst(NetlinkMessages.familyBytes)
                objects.append(
                    NetlinkPart(kind: UInt16(kind), bytes: attributes, family: body.native)
                )
            }
            rest = rest.dropFirst((Int(length) + 3) & ~3)
        }
    }

    /// Nil for an acknowledgement.
    private static func refusal(_ body: ArraySlice<UInt8>) -> NetlinkRefusal? {
        let code = Int32(bitPattern: body.number(at: 0, bytes: 4) ?? 0)
        if code >= 0 { return nil }
        let attributes = body.dropFirst(4 + NetlinkMessages.headerBytes)
        let reason = NetlinkPart.attributes(in: attributes).first { $0.kind == reasonKind }
        return NetlinkRefusal(
            error: SystemError("netlink", code: -code),
            reason: reason.map { String(decoding: $0.bytes.prefix { $0 != 0 }, as: UTF8.self) }
        )
    }
}
