import Base
import Raft

/// The initial members, the rules and the length of a simulated run.
struct RaftShape {
    let membership: RaftMembership
    let rules: RaftRules
    let seconds: UInt64

    init(_ plan: RaftCluster.Plan) {
        membership = RaftMembership(voters: (1...max(1, plan.nodes)).map { RaftID(UInt64($0)) })
        rules = Self.inPieces(plan.rules)
        seconds = plan.seconds
    }

    /// Splits snapshots into chunks although the simulated states are small.
    private static func inPieces(_ rules: RaftRules) -> RaftRules {
        var rules = rules
        rules.snapshotChunkBytes = 256
        rules.snapshotWindow = 2
        return rules
    }

    /// Draws a random shape.
    ///
    /// Small limits cause situations that never happen otherwise, and many short runs cause more of
    /// them than a few long ones.
    init(_ generator: inout SeededGenerator, _ plan: RaftCluster.Plan) {
        func one<Value>(of choices: [Value]) -> Value {
            choices[Int(generator.below(UInt32(choices.count)))]
        }
        let voters = one(of: [1, 2, 3, 3, 3, 4, 5, 5, 5, 7])
        let learners = one(of: [0, 0, 1, 2])
        membership = RaftMembership(
            voters: (1...voters).map { RaftID(UInt64($0)) },
            learners: (0..<learners).map { RaftID(UInt64(voters + 1 + $0)) }
        )
        var rules = plan.rules
        rules.appendBytesMax = one(of: [1, 100, rules.appendBytesMax])
        // On a network that reorders messages, many small ones would be refused and sent again
        // without end.
        let window = rules.appendBytesMax > 1000 ? rules.inflightMessagesMax : 8
        rules.inflightMessagesMax = one(of: [1, 3, window])
        rules.inflightBytesMax = one(of: [0, 100, rules.inflightBytesMax])
        rules.applyBytesMax = one(of: [1, 100, rules.applyBytesMax])
        rules.uncommittedBytesMax = one(of: [500, rules.uncommittedBytesMax])
        rules.keptBytesMax = one(of: [0, 200, rules.keptBytesMax])
        self.rules = Self.inPieces(rules)
        seconds = one(of: [max(1, plan.seconds / 3), max(1, plan.seconds / 3), plan.seconds])
    }
}
