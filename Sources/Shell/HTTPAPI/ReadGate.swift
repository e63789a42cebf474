import NIOCore

/// Delays a channel's reads while an `APIInput` is full.
struct ReadGate {
    /// Event for the channel when the input was emptied.
    struct Opening: Sendable {}

    private var isClosed = false
    private var isReadDelayed = false

    mutating func close() { isClosed = true }

    /// Returns whether to read now; otherwise `open` asks for it later.
    mutating func admitsRead() -> Bool {
        if isClosed { isReadDelayed = true }
        return !isClosed
    }

    /// Returns whether a read was delayed.
    mutating func open() -> Bool {
        isClosed = false
        defer { isReadDelayed = false }
        return isReadDelayed
    }

    /// An input that opens the gate of `channel` when it is emptied.
    static func input(for channel: any Channel) -> APIInput {
        APIInput(loop: channel.eventLoop) {
            channel.pipeline.fireUserInboundEventTriggered(Opening())
        }
    }
}
