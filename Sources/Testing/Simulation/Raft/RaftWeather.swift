import Base

/// How often and how hard faults strike, drawn for each seed.
struct RaftWeather {
    /// The approximate milliseconds between faults, and for which a fault lasts.
    var pace: UInt32 = 10_000
    /// One message in this many is lost, duplicated or delayed.
    var lossOneIn: UInt32 = 50
    var duplicateOneIn: UInt32 = 100
    var delayOneIn: UInt32 = 1
    /// The longest delay of a message, in milliseconds.
    var delayMax: UInt32 = 50
    /// One message in this many is held if its kind is in `heldKinds`, for at most `holdMax`
    /// milliseconds.
    var holdOneIn: UInt32 = 100
    var heldKinds: UInt32 = 0
    var holdMax: UInt32 = 1
    /// The longest that a slow disk takes for a write and a slow state machine for entries, in
    /// milliseconds.
    var slownessMax: UInt32 = 500
    /// The average milliseconds that a client waits between operations.
    var thinking: UInt32 = 700
    /// The average milliseconds between reads at random nodes; 0: none.
    var readEvery: UInt32 = 0
    /// Where logs are compacted early: the entries between snapshots, and the entries kept after
    /// one.
    var snapshotEvery = 2000
    var kept: UInt64 = 500
    var gambits: [RaftGambit] = []
    /// One change of the membership in this many follows directly on the one before.
    var churnBurst: UInt32 = 2

    /// Everyday conditions: 2 % loss, round trips of about 50 ms, and a disk that sometimes takes
    /// half a second.
    static let everyday = RaftWeather()

    private init() {}

    init(_ generator: inout SeededGenerator) {
        func one<Value>(of choices: [Value]) -> Value {
            choices[Int(generator.below(UInt32(choices.count)))]
        }
        pace = one(of: [100, 300, 1000, 4000])
        lossOneIn = one(of: [3, 8, 30, 100])
        duplicateOneIn = one(of: [3, 10, 30])
        delayOneIn = one(of: [3, 15, 50])
        delayMax = one(of: [5, 50, 600, 3000])
        holdOneIn = one(of: [1, 2, 5, 20])
        heldKinds = 0
        for _ in 0..<2 { heldKinds |= 1 << generator.below(RaftCluster.messageKinds) }
        holdMax = one(of: [300, 1500, 4000])
        slownessMax = one(of: [10, 200, 1500, 4000])
        thinking = one(of: [10, 100, 700])
        readEvery = one(of: [40, 200, 1000])
        snapshotEvery = one(of: [3, 20, 100])
        kept = one(of: [0, 1, 5])
        let count = generator.below(4)
        for _ in 0..<(count + 1) { gambits.append(RaftGambit(&generator)) }
        churnBurst = one(of: [1, 2, 4])
    }
}
