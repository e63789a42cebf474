/// What a node's version of Waggle can do, so that a swarm works during an upgrade.
///
/// A node ends its session at a message that it does not know, and ignores options that it does not
/// know.
package struct NodeLevel: Hashable, Comparable, Sendable {
    package static let first = NodeLevel(0)
    /// Encryption, the options of networks, and confirmed drains.
    package static let networks = NodeLevel(1)
    /// Probes of the paths between nodes, and calls of managers.
    package static let probes = NodeLevel(2)
    /// The labels of `ServiceLabel`, revisions of files, and exec for managers.
    package static let labels = NodeLevel(3)
    /// Copies of volumes between nodes.
    package static let volumes = NodeLevel(4)
    /// Copies of local builds, and DNS queries for managers.
    package static let images = NodeLevel(5)
    /// Marks and reports of volumes, and moves that write these marks.
    package static let marks = NodeLevel(6)
    /// `waggle.security`, `waggle.balance`, `waggle.drain`, and `:started` in `waggle.after`.
    package static let projects = NodeLevel(7)
    /// Answers to a `DataInspection`.
    package static let inspections = NodeLevel(8)
    /// `waggle.interfaces` and `waggle.ready`.
    package static let routers = NodeLevel(9)
    /// Answers to a `VolumeSweep`, `docker stats` for managers, and the checks of tasks' ports and names.
    package static let sweeps = NodeLevel(10)
    /// Answers to a `VolumeReset`.
    package static let resets = NodeLevel(11)
    /// Starts the container of an earlier task again, says which folders are on its own disk, tells its queries,
    /// and exports and imports volumes.
    package static let keptData = NodeLevel(12)
    package static let current = keptData

    package var number: UInt32

    package init(_ number: UInt32) { self.number = number }

    package static func < (left: Self, right: Self) -> Bool { left.number < right.number }
}

/// These are engine labels, because managers of every version can store them.
extension NodeDescription {
    package var level: NodeLevel {
        get { NodeLevel(self[.level].flatMap { UInt32($0) } ?? 0) }
        set { self[.level] = "\(newValue.number)" }
    }

    /// The node's public WireGuard key and its data path address; nil if it cannot encrypt.
    package var wireGuard: (key: String, address: String)? {
        get {
            let words = self[.wireGuard]?.split(separator: " ") ?? []
            return words.count == 2 ? (String(words[0]), String(words[1])) : nil
        }
        set { self[.wireGuard] = newValue.map { "\($0.key) \($0.address)" } }
    }

    /// The address at which other nodes reach its networks.
    package var dataPathAddress: String? {
        get { self[.dataPathAddress] ?? wireGuard?.address }
        set { self[.dataPathAddress] = newValue }
    }

    /// The data path addresses of the nodes that its probes do not reach.
    package var brokenPaths: [String] {
        get {
            self[.brokenPaths]?.split(separator: " ").map { String($0) } ?? []
        }
        set {
            self[.brokenPaths] =
                newValue.isEmpty ? nil : newValue.prefix(30).joined(separator: " ")
        }
    }

    /// Why the node cannot run tasks on overlay networks, or only those with ports of the mesh.
    package var networkProblem: (isOnlyMesh: Bool, reason: String)? {
        get {
            self[.overlayProblem].map { (false, $0) }
                ?? self[.meshProblem].map { (true, $0) }
        }
        set {
            self[.overlayProblem] = newValue.flatMap {
                $0.isOnlyMesh ? nil : $0.reason
            }
            self[.meshProblem] = newValue.flatMap {
                $0.isOnlyMesh ? $0.reason : nil
            }
        }
    }

    /// Why the node cannot encrypt, with what to do.
    package var wireGuardProblem: String? {
        get { self[.wireGuardProblem] }
        set { self[.wireGuardProblem] = newValue }
    }
}

extension Node {
    package var level: NodeLevel { description?.level ?? .first }

    /// Whether it answers a `VolumeArchive`.
    var takesArchives: Bool { level >= .keptData }
}
