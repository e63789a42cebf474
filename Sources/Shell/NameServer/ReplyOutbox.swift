/// The answers to forwarded queries that are ready to be sent, in memory that is reused.
struct ReplyOutbox {
    enum Content {
        /// A part of `bytes`.
        case reply(Range<Int>)
        /// An alias must be resolved first, for the sandbox in this slot.
        indirect case question(ForwardQuestion, slot: Int)
    }

    struct Item {
        let client: UpstreamClient.Client
        let content: Content
    }

    /// More memory than this is given back after a burst.
    private static let keptBytesMax = 1 << 18

    private(set) var bytes: [UInt8] = []
    private var items: [Item] = []
    private var taken = 0

    var isEmpty: Bool { items.isEmpty }

    /// Adds the reply that `write` appends.
    mutating func add(for client: UpstreamClient.Client, _ write: (inout [UInt8]) -> Void) {
        let start = bytes.count
        write(&bytes)
        items.append(Item(client: client, content: .reply(start..<bytes.count)))
    }

    mutating func add(_ question: ForwardQuestion, slot: Int, for client: UpstreamClient.Client) {
        items.append(Item(client: client, content: .question(question, slot: slot)))
    }

    /// The oldest item; its bytes are valid until the next call.
    mutating func next() -> Item? {
        guard taken < items.count else {
            items.removeAll(keepingCapacity: true)
            bytes.removeAll(keepingCapacity: bytes.capacity <= Self.keptBytesMax)
            taken = 0
            return nil
        }
        taken += 1
        return items[taken - 1]
    }
}
