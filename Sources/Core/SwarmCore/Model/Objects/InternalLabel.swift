/// The engine labels in which a node tells its managers about itself; users do not see them.
///
/// Nodes of earlier versions send and read these keys, so they never change.
package enum InternalLabel: String, CaseIterable, Sendable {
    case level = "waggle.level"
    case wireGuard = "waggle.wireguard"
    case wireGuardProblem = "waggle.wireguard.problem"
    case wireGuardUnneeded = "waggle.wireguard.unneeded"
    case encryptsByDefault = "waggle.overlay.encrypted"
    case dataPathAddress = "waggle.address"
    case brokenPaths = "waggle.broken-paths"
    case overlayProblem = "waggle.overlay.problem"
    case meshProblem = "waggle.mesh.problem"
    case problem = "waggle.problem"
    case publishedAddresses = "waggle.published"
    case zone = "waggle.zone"
    case zoneAddress = "waggle.zone.address"
    case images = "waggle.images"
    case architectures = "waggle.architectures"
    case lostImages = "waggle.images.lost"
    case devices = "waggle.devices"
    case security = "waggle.security"

    /// The state of one local build; its short digest follows.
    static let buildPrefix = "waggle.build."
}

extension NodeDescription {
    subscript(label: InternalLabel) -> String? {
        get { engine?.labels[label.rawValue] }
        set { engine?.labels[label.rawValue] = newValue }
    }

    /// Without the node's problems, and the other things that only Waggle reads.
    var withoutStatus: NodeDescription {
        var plain = self
        plain.problems = nil
        plain.engine?.labels = engineLabels
        return plain
    }

    /// The labels that the container engine itself has.
    package var engineLabels: Labels {
        var labels = Labels()
        for entry in engine?.labels.entries ?? []
        where InternalLabel(rawValue: entry.key) == nil
            && !entry.key.hasPrefix(InternalLabel.buildPrefix)
        {
            labels[entry.key] = entry.value
        }
        return labels
    }
}
