import Base
import DequeModule

/// Commands for the log, with the answers that nodes get once it holds them.
///
/// One proposal is on its way at a time; meanwhile the commands of all nodes gather for the next. A
/// node has at most one entry of each kind, so what waits is limited by the number of nodes.
struct ProposalQueue {
    enum Key: Hashable {
        /// By the certificate request, which a node repeats.
        case join([UInt8])
        case certificate(NodeID)
        /// In the managers' log.
        case place(NodeID)
        case description(NodeID)
        case report(NodeID)
        case attachments(NodeID)
    }

    struct Item {
        let key: Key
        var link: Dispatch.LinkID
        let commands: [Command]
        let answer: DispatchMessage?
    }

    /// The number of commands after which a proposal takes no further entry.
    ///
    /// An entry has up to as many again.
    static let commandsMax = 1_000
    /// The pause in milliseconds before a proposal of unknown outcome is repeated.
    static let pauseMilliseconds: UInt64 = 200

    private var order = Deque<Key>()
    private var waiting: [Key: Item] = [:]
    /// The entries of the proposal on its way.
    private var sent: [Item] = []
    private var number: UInt64 = 0
    private var notBefore = Moment.zero

    var nextWake: Moment? { sent.isEmpty && !order.isEmpty ? notBefore : nil }

    /// Whether an entry waits or is on its way.
    func contains(_ key: Key) -> Bool { waiting[key] != nil || sent.contains { $0.key == key } }

    mutating func add(
        _ key: Key,
        _ commands: [Command],
        _ answer: DispatchMessage?,
        on link: Dispatch.LinkID
    ) {
        if case .join = key {
            // The repeated request of a node gets the place and the answer of the first one.
            if let place = sent.firstIndex(where: { $0.key == key }) {
                sent[place].link = link
                return
            }
            if waiting[key] != nil {
                waiting[key]?.link = link
                return
            }
        }
        let item = Item(key: key, link: link, commands: commands, answer: answer)
        if waiting.updateValue(item, forKey: key) == nil { order.append(key) }
    }

    /// The next proposal, if one may be made now.
    mutating func next(at now: Moment) -> (number: UInt64, commands: [Command])? {
        guard sent.isEmpty, notBefore <= now else { return nil }
        var commands: [Command] = []
        while commands.count < Self.commandsMax, let key = order.popFirst() {
            guard let item = waiting.removeValue(forKey: key) else { continue }
            commands += item.commands
            sent.append(item)
        }
        if commands.isEmpty { return nil }
        number += 1
        return (number, commands)
    }

    /// Returns the entries that the log holds; they wait again if that is not known.
    mutating func settle(_ number: UInt64, isApplied: Bool, at now: Moment) -> [Item] {
        guard number == self.number else { return [] }
        defer { sent = [] }
        if isApplied { return sent }
        notBefore = now.advanced(milliseconds: Self.pauseMilliseconds)
        for item in sent.reversed() where waiting[item.key] == nil {
            waiting[item.key] = item
            order.prepend(item.key)
        }
        return []
    }

    /// Forgets everything; a later answer to the last proposal counts for nothing.
    mutating func reset() {
        let last = number
        self = ProposalQueue()
        number = last + 1
    }
}
