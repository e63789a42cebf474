/// The words by which the reason of a waiting task asks the operator to decide about its data.
///
/// A stored `Reason` has only a text. The messages are built from these words, and `needsOperator`
/// looks for them, so that rewording a message never changes when a deploy fails.
enum OperatorDecision: String, CaseIterable, CustomStringConvertible {
    case removedVolume = "it was removed; "
    case severalCopies = "; choose one with "
    case scatteredVolumes = "; bring them together with "
    case flawedCopy = ", or use this one with "
    case secondWriter = " writes to it with the same image"
    case removedNode = "that node has left the swarm"
    case drainedNode = "it is drained"

    var description: String { rawValue }
}

extension Reason {
    /// Whether a task waits for its data until the operator does what the text says.
    var needsOperator: Bool {
        code == .waitsForHome
            && OperatorDecision.allCases.contains { text.firstRange(of: $0.rawValue) != nil }
    }
}
