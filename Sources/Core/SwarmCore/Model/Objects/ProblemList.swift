/// A node's own problems, as it tells them to its managers.
package struct ProblemList: Hashable, Sendable {
    /// One problem; without a port or a task it concerns all services on the node.
    package struct Entry: Hashable, Sendable {
        package var text: String
        /// The published port that it concerns; 0 for none.
        package var port: UInt32 = 0
        package var task: TaskID?

        /// Takes the text of the node's list.
        package init(_ text: String) { self.text = text }
    }

    private static let countMax = 20
    private static let bytesMax = 500

    package var entries: [Entry]

    /// Keeps as much as managers store.
    package init(_ all: [Entry] = []) {
        entries = all
        if all.count > Self.countMax {
            let kept = all.prefix(Self.countMax - 1)
            entries =
                kept + [
                    Entry(
                        "\(all.count - kept.count) more problems; see 'waggle status' on that node"
                    )
                ]
        }
        for place in entries.indices {
            entries[place].text = String(
                decoding: entries[place].text.utf8.prefix(Self.bytesMax),
                as: UTF8.self
            )
        }
    }
}
