package import Base
import CLinux
import Glibc

/// An epoll instance; the owner chooses a token for each descriptor.
package struct Poller: ~Copyable, Sendable {
    /// The events to wait for, or that occurred.
    package struct Interest: OptionSet, Hashable, Sendable {
        package let rawValue: UInt32
        package init(rawValue: UInt32) { self.rawValue = rawValue }
        package static let read = Interest(rawValue: UInt32(WAGGLE_READ))
        package static let write = Interest(rawValue: UInt32(WAGGLE_WRITE))
        package static let priority = Interest(rawValue: UInt32(WAGGLE_PRIORITY))
        /// Always reported.
        package static let failed = Interest(rawValue: UInt32(WAGGLE_FAILED))

        /// Whether a read would return something: bytes, the end of the stream, or an error.
        package var isReadable: Bool { rawValue & UInt32(WAGGLE_READ | WAGGLE_FAILED) != 0 }
        package var isWritable: Bool { rawValue & UInt32(WAGGLE_WRITE) != 0 }
    }

    package struct Event: Sendable {
        package let token: UInt64
        package let ready: Interest
    }

    /// Maximum events of one wait.
    private static let eventsMax = 64

    private let descriptor: Descriptor

    package init() throws(SystemError) {
        let raw = waggle_epoll_create()
        if raw < 0 { throw SystemError("epoll_create1", code: -raw) }
        descriptor = Descriptor(owning: raw)
    }

    package func add(_ watched: Int32, token: UInt64, for interest: Interest) throws(SystemError) {
        try control(Change.add, watched, token, interest)
    }

    package func change(
        _ watched: Int32,
        token: UInt64,
        to interest: Interest
    ) throws(SystemError) {
        try control(Change.modify, watched, token, interest)
    }

    /// Stops watching a descriptor; one that is already closed is ignored.
    package func remove(_ watched: Int32) {
        _ = waggle_epoll_control(descriptor.raw, Change.remove.rawValue, watched, 0, 0)
    }

    /// Waits until `due` (nil: without limit) and replaces `events`.
    package func wait(until due: Moment?, into events: inout [Event]) throws(SystemError) {
        try wait(milliseconds: Self.milliseconds(until: due), into: &events)
    }

    /// A descriptor that is watched for reading during one wait.
    package typealias Extra = (descriptor: Int32, token: UInt64)

    /// Each of them costs time in each wait.
    package static let extrasMax = 16

    /// Waits for `extras` too; returns whether one of the poller's own descriptors is ready.
    package func wait(
        until due: Moment?,
        and extras: [Extra],
        into events: inout [Event]
    ) throws(SystemError) -> Bool {
        precondition(extras.count <= Self.extrasMax, "\(extras.count) extra descriptors")
        var all = InlineArray<17, pollfd>(
            repeating: pollfd(fd: descriptor.raw, events: Int16(POLLIN), revents: 0)
        )
        for place in extras.indices { all[place + 1].fd = extras[place].descriptor }
        var span = all.mutableSpan
        let count = unsafe span.withUnsafeMutableBufferPointer {
            unsafe poll($0.baseAddress, nfds_t(extras.count + 1), Self.milliseconds(until: due))
        }
        if count < 0, errno != EINTR, errno != ENOMEM { throw .last("poll") }
        let isBusy = all[0].revents != 0
        if isBusy {
            try wait(milliseconds: 0, into: &events)
        } else {
            events.removeAll(keepingCapacity: true)
        }
        for place in extras.indices where all[place + 1].revents != 0 {
            events.append(Event(token: extras[place].token, ready: .read))
        }
        return isBusy
    }

    /// Rounded up, so that the deadline has passed after the wait.
    private static func milliseconds(until due: Moment?) -> Int32 {
        guard let due else { return -1 }
        let now = Clock.now()
        if due <= now { return 0 }
        return Int32(clamping: (due.nanoseconds - now.nanoseconds + 999_999) / 1_000_000)
    }

    /// Waits up to `milliseconds` (-1: without limit, 0: not at all) and replaces `events`.
    package func wait(milliseconds: Int32, into events: inout [Event]) throws(SystemError) {
        events.removeAll(keepingCapacity: true)
        // Uninitialized memory: clearing it would cost more than a single event does.
        let count = unsafe withUnsafeTemporaryAllocation(
            of: waggle_event.self,
            capacity: Self.eventsMax
        ) { buffer -> Int32 in
            guard let start = buffer.baseAddress else { return 0 }
            let count = unsafe waggle_epoll_wait(
                descriptor.raw,
                start,
                Int32(buffer.count),
                milliseconds
            )
            for index in 0..<max(0, Int(count)) {
                let event = unsafe buffer[index]
                events.append(
                    Event(token: event.token, ready: Interest(rawValue: event.ready))
                )
            }
            return count
        }
        if count < 0, count != -EINTR { throw SystemError("epoll_wait", code: -count) }
    }

    private enum Change: Int32 {
        case add = 1
        case remove = 2
        case modify = 3
    }

    private func control(
        _ change: Change,
        _ watched: Int32,
        _ token: UInt64,
        _ interest: Interest
    ) throws(SystemError) {
        let code = waggle_epoll_control(
            descriptor.raw,
            change.rawValue,
            watched,
            token,
            interest.rawValue
        )
        if code != 0 { throw SystemError("epoll_ctl", code: -code) }
    }
}

/// Wakes a thread that waits in its poller, from any other thread.
@usableFromInline
package final class WakeSignal: Sendable {
    private let descriptor: Descriptor

    package init() throws(SystemError) {
        let raw = waggle_eventfd()
        if raw < 0 { throw SystemError("eventfd", code: -raw) }
        descriptor = Descriptor(owning: raw)
    }

    package var raw: Int32 { descriptor.raw }

    @usableFromInline
    package func raise() {
        var one: UInt64 = 1
        unsafe write(descriptor.raw, &one, MemoryLayout<UInt64>.size)
    }

    /// Resets the signal.
    package func clear() {
        var value: UInt64 = 0
        unsafe read(descriptor.raw, &value, MemoryLayout<UInt64>.size)
    }
}
