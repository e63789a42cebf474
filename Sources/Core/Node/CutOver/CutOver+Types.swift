extension CutOver {
    /// How far a machine is; its record stores the names.
    package enum Phase: String, Hashable, Sendable, Codable {
        /// Nothing has changed yet.
        case waiting
        /// The coordinator keeps the old swarm from replacing tasks.
        case freezing
        case stopping, stopped
        /// The move is decided, from here on.
        case switching, switched, done
        /// The move was given up.
        case returning, returned

        /// Whether all machines have to move.
        package var isDecided: Bool { [.switching, .switched, .done].contains(self) }
    }

    /// What a machine stores; the coordinator's is also its answer to the others.
    package struct Progress: Hashable, Sendable, Codable {
        /// Tells one roll call from the next; 0 until a machine has heard of one.
        package var attempt: UInt64 = 0
        package var phase = Phase.waiting
        /// What the steps of all machines have to know of each other, such as grace periods.
        package var facts: [String: String] = [:]
        /// Why the move was given up.
        package var failure: String?

        /// The progress before the first command.
        package init() {}
    }

    /// What a machine tells the coordinator, again and again.
    package struct Report: Hashable, Sendable, Codable {
        package let node: String
        package let progress: Progress
    }

    /// One action of the driver; it may be repeated after an interruption.
    package enum Step: Hashable, Sendable, CaseIterable {
        /// Check this machine, and change nothing.
        case check
        /// The coordinator, after the roll call: let no stopped task be replaced.
        case freeze
        /// Stop this machine's tasks for good, each in its own time.
        case stop
        /// The coordinator, just before its decision: read the old swarm for the last time.
        case conclude
        /// Park the old swarm, and enter the new one.
        case change
        /// Start the standalone containers, and wait until the new swarm is up.
        case finish
        /// Take back `freeze` and `stop`.
        case restore
    }

    /// The results of outputs, and what other machines say.
    package enum Input: Sendable {
        /// The step has ended, with new facts.
        case ended(Result<[String: String], NodeFault>)
        /// The result of `ask`; nil without an answer.
        case answered(Progress?)
        /// The same if the new swarm answers in the coordinator's place, which proves the decision.
        case foundNewSwarm
        case reported(Report)
        /// The operator has pressed Ctrl-C.
        case interrupted
    }

    /// The driver carries these out in their order.
    package enum Output: Hashable, Sendable {
        /// Store this durably before the next output; the coordinator answers with it from then on.
        case record(Progress)
        case run(Step, facts: [String: String])
        case ask(Report)
        case say(String)
        case exit(failure: String?)
    }

    /// It wakes to ask again, and to notice silence.
    package enum WakeReason: Hashable, Sendable { case due }
}
