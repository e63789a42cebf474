import Base
import Terminal

/// Something that a move would stop, change or lose.
struct Consequence: Hashable, Sendable {
    /// The word for `--accept`; nil for a note, which needs none.
    let name: String?
    let text: String

    static func note(_ text: String) -> Self { Self(name: nil, text: text) }
    static func loss(_ name: String, _ text: String) -> Self { Self(name: name, text: text) }

    var line: String {
        (name.map { "Loss: \(text) (--accept \($0))" } ?? "Note: \(text)").printable()
    }
}

extension [Consequence] {
    /// Throws: `CommandFailure` with the losses that the operator has not named.
    func refuse(besides accepted: [String]) throws {
        let open = filter { $0.name.map(accepted.contains) == false }
        guard let first = open.first else { return }
        let flags = Set(open.compactMap(\.name)).sorted().map { "--accept \($0)" }.joined(
            separator: " "
        )
        throw SetupPlan.failure(
            first.text.printable() + (open.count > 1 ? ", and \(open.count - 1) more" : ""),
            "mend that, or go on with \(flags.printable())"
        )
    }
}
