import Base

/// A fault that waits for an occasion: an event happens, and the fault follows a little later.
///
/// Faults at random times mostly hit an idle cluster. Bugs hide in the moments in which one node
/// knows something that no other node knows yet.
struct RaftGambit: Hashable, Sendable {
    /// The event that the fault follows.
    enum Occasion: UInt8, Hashable, Sendable, CaseIterable {
        /// A node becomes leader.
        case elected
        /// A node starts a campaign.
        case campaigning
        /// A leader's commit index rose.
        case committed
        /// A node receives entries.
        case appended
        /// A node starts a write.
        case writing
        /// A node's membership changes.
        case changed
        /// A leader tells a node to campaign.
        case timeoutNow
        /// A node has installed a snapshot.
        case restored
    }

    /// The fault.
    ///
    /// Unless stated otherwise, it hits the node of the occasion.
    enum Stroke: UInt8, Hashable, Sendable, CaseIterable {
        case crash, pause, hangDisk, slowApply
        /// The node cannot receive, cannot send, or both.
        case deafen, mute, isolate
        /// A partition separates it and one other node from the rest.
        case pair
        /// A partition separates it and a random part of the others from the rest.
        case halves
        /// A partition separates nodes that differ.
        case rift
        /// All other nodes crash, or all nodes.
        case crashOthers, blackout
        /// The membership changes, or the leader transfers its leadership.
        case churn, transfer
    }

    let occasion: Occasion
    let stroke: Stroke
    /// The fault follows one occasion in this many.
    let oneIn: UInt32
    /// The most microseconds between the occasion and the fault.
    let delayMax: UInt32
    /// The most milliseconds that the fault lasts.
    let lengthMax: UInt32

    init(_ generator: inout SeededGenerator) {
        func one<Value>(of choices: [Value]) -> Value {
            choices[Int(generator.below(UInt32(choices.count)))]
        }
        occasion = one(of: Occasion.allCases)
        stroke = one(of: Stroke.allCases)
        let isRare = occasion == .elected || occasion == .changed || occasion == .timeoutNow
        oneIn = isRare ? one(of: [1, 2, 4]) : one(of: [5, 20, 100])
        delayMax = one(of: [1, 1000, 3000, 10_000, 300_000])
        lengthMax = one(of: [30, 300, 1500, 2500, 4000])
    }
}
