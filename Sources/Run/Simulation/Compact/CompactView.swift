import Gossip

/// One node's view of one subject: 24 bytes.
///
/// Times are kept in steps of 1,024 ns from the start of the run. The node's broadcast about the
/// member consists of the view's own state and, for a suspicion, one accuser.
struct CompactView {
    /// The number of accusers that a suspicion keeps, including the first.
    static let accusersMax = 4
    static let nobody = UInt16.max

    /// When the member entered its state; for a suspect, when the suspicion began.
    private var sinceSteps: UInt32 = 0
    private var deadlineSteps: UInt32 = 0
    /// Their places in the subject's list.
    private var accusers = SIMD4<UInt16>(repeating: Self.nobody)
    /// The accuser that the broadcast names.
    var accuser = Self.nobody
    /// Counted from the incarnation with which all members start.
    var incarnation: UInt16 = 0
    var state = MemberState.alive
    /// The number of accusers after the first.
    var confirmations: UInt8 = 0
    /// How often the broadcast was sent.
    var transmits: UInt8 = 0
    private var flags: UInt8 = 0

    /// The longest possible run, in nanoseconds.
    static let longest = UInt64(UInt32.max) << 10

    @inline(__always)
    private static func steps(_ moment: UInt64) -> UInt32 {
        UInt32(truncatingIfNeeded: (moment - CompactWorld.start) >> 10)
    }

    @inline(__always)
    private static func moment(_ steps: UInt32) -> UInt64 {
        CompactWorld.start + UInt64(steps) << 10
    }

    var since: UInt64 {
        @inline(__always) get { Self.moment(sinceSteps) }
        @inline(__always) set { sinceSteps = Self.steps(newValue) }
    }

    /// When the suspect becomes dead unless it refutes.
    var deadline: UInt64 {
        @inline(__always) get { Self.moment(deadlineSteps) }
        @inline(__always) set { deadlineSteps = Self.steps(newValue) }
    }

    /// Whether the member probably failed, so that its endpoints get no traffic.
    var isDegraded: Bool {
        @inline(__always) get { flags & 1 != 0 }
        @inline(__always) set { flags = newValue ? flags | 1 : flags & ~1 }
    }

    /// Whether other nodes were asked, because only this node accuses the member.
    var isInquired: Bool {
        @inline(__always) get { flags & 2 != 0 }
        @inline(__always) set { flags = newValue ? flags | 2 : flags & ~2 }
    }

    /// Whether a report of the member's death came too early to be accepted.
    var isDoubted: Bool {
        @inline(__always) get { flags & 4 != 0 }
        @inline(__always) set { flags = newValue ? flags | 4 : flags & ~4 }
    }

    /// Whether a probe outside the round is pending.
    var isProbed: Bool {
        @inline(__always) get { flags & 8 != 0 }
        @inline(__always) set { flags = newValue ? flags | 8 : flags & ~8 }
    }

    mutating func accuse(by accuser: UInt16) {
        accusers = SIMD4(repeating: Self.nobody)
        accusers[0] = accuser
        confirmations = 0
    }

    @inline(__always)
    func isAccused(by accuser: UInt16) -> Bool {
        accusers[0] == accuser || accusers[1] == accuser || accusers[2] == accuser
            || accusers[3] == accuser
    }

    mutating func confirm(by accuser: UInt16) {
        confirmations += 1
        accusers[Int(confirmations)] = accuser
    }
}

/// One node: its own state, and only counts of the rest of the cluster.
struct CompactNode {
    /// When its next probe is due.
    var probeAt: UInt64 = 0
    /// When it last heard from a member.
    var lastProof: UInt64 = CompactWorld.start
    /// It declares no member dead before this time.
    var trustedFrom: UInt64 = CompactWorld.start
    /// The key of the order in which it probes.
    var key: UInt64 = 0
    var place: UInt32 = 0
    /// The last two members that it probed.
    var probed: (UInt32, UInt32) = (.max, .max)
    var deadCount: UInt32 = 0
    var degradedCount: UInt16 = 0
    /// The phase of its gossip timer, in milliseconds.
    var gossipPhase: UInt16 = 0
    var awareness: UInt8 = 0
    /// The number of pending probes outside the round.
    var extraProbes: UInt8 = 0
    var isGone = false
    var isIsolated = false
    /// Whether a probe of the round is pending, and whether the next one waits for its end.
    var isProbing = false
    var isTurnWaiting = false
    /// Whether its next gossip round is scheduled.
    var isGossiping = false
    /// Whether it has sent a broadcast early, before that round.
    var hasHurried = false
}

/// A member about which nodes disagree or send broadcasts, with the state that all views of it
/// share.
struct Subject {
    /// .max: the place is free.
    var node = Int.max
    /// The number of nodes that still send broadcasts about it.
    var broadcasting = 0
    /// All nodes that ever accused it.
    ///
    /// Views refer to them by their places here.
    var accusers: [UInt32] = []
    var crash: Int?
    var broadcast: Int?
}

/// A probe that was not answered at once.
struct SlowProbe: Sendable {
    let prober: Int
    let target: Int
    let isRegular: Bool
    let deadline: UInt64
    var nacksWanted = 0
    var nacks = 0
    var isAnsweredOverStream = false
}
