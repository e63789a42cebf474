import Base
import SwarmCore

extension NodeDescription {
    /// Below the limit of its frame, with room for the rest of a `Hello` and for one more problem.
    private static let bytesMax = 60 << 10

    /// The description without the longest labels of its engine, if managers would refuse it whole.
    var fitted: NodeDescription {
        var excess = wireBytes.count - Self.bytesMax
        guard excess > 0 else { return self }
        var new = self
        func size(_ label: Labels.Entry) -> Int { label.key.utf8.count + label.value.utf8.count }
        let labels = (engine?.labels.entries ?? []).sorted { size($0) > size($1) }
        for label in labels where excess > 0 {
            new.engine?.labels[label.key] = nil
            excess -= size(label)
        }
        if excess > 0 {
            new.engine?.plugins = []
            new.resources?.generic = []
        }
        let longest = labels.first.map { ", such as \($0.key.clipped(to: 64))" } ?? ""
        let problem =
            Problem(
                .configuration,
                "the engine's labels, plugins and generic resources exceed 60 KiB, so managers lack some\(longest)",
                fix: "shorten them in daemon.json"
            )
        new.problems = problems.map { ProblemList([problem] + $0.entries) }
        return new
    }
}

extension Hello {
    /// The same with a description that fits.
    var fitted: Hello {
        var new = self
        new.description = description?.fitted
        return new
    }
}
