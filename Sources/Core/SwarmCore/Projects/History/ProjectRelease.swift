import Base

/// The specs that a project's services had before a deploy or a rollback changed them.
///
/// They are the data of hidden secrets, so that they are stored, backed up and withheld like any
/// secret. The labels of the first one say what the specs need, which managers then keep.
package struct ProjectRelease: Sendable {
    /// The labels of its secrets; stored data has them, so they never change.
    enum Label {
        /// Hides a secret from Docker's API, also on managers of 0.4.0.
        static let hidden = "waggle.revision-of"
        static let project = "waggle.release.project"
        /// Only the first secret has this one and the following.
        static let number = "waggle.release.number"
        static let worked = "waggle.release.worked"
        static let deployed = "waggle.release.deployed"
        static let place = "waggle.release.place"
        // Lists, with an entry on each line.
        static let parts = "waggle.release.parts"
        static let commands = "waggle.release.commands"
        /// A name, and its builds with commas before them.
        static let images = "waggle.release.images"
        static let files = "waggle.release.files"
        static let volumes = "waggle.release.volumes"
    }

    /// It counts a project's releases from 1.
    package let number: Int
    let head: Secret
    /// All of its secrets, in the order of their data.
    let parts: [Secret]

    /// Nil for any other secret, and if a part is missing.
    init?(_ head: Secret, in state: ClusterState) {
        guard let number = head.spec.annotations.labels[Label.number].flatMap({ Int($0) }),
            head.project != nil
        else { return nil }
        let ids = head.list(Label.parts)
        let others = ids.compactMap { SecretID($0).flatMap(state.secret) }
        guard others.count == ids.count else { return nil }
        (self.number, self.head, parts) = (number, head, [head] + others)
    }

    /// Whether all of its services ran.
    package var hasWorked: Bool { head.spec.annotations.labels[Label.worked] == "true" }

    /// The date of its last change.
    package var deployedAt: Timestamp {
        Timestamp(nanoseconds: head.list(Label.deployed).first.flatMap { Int64($0) } ?? 0)
    }

    /// The encoded specs.
    package var data: [UInt8] { parts.flatMap(\.spec.data) }

    /// The node and the folder that it was deployed from.
    var place: String { head.spec.annotations.labels[Label.place] ?? "" }
    /// The services that were jobs or ended commands.
    var commands: [String] { head.list(Label.commands) }
    /// The ids of the configs that it needs.
    package var files: [String] { head.list(Label.files) }
    var volumes: [String] { head.list(Label.volumes) }

    /// With the builds that only nodes can supply.
    var images: [(name: String, builds: [ImageBuild])] {
        head.list(Label.images).map { line in
            let words = line.split(separator: ",").map { String($0) }
            return (words.first ?? "", words.dropFirst().compactMap { ImageBuild($0) })
        }
    }
}

extension Secret {
    /// The project whose history it belongs to; nil for a user's secret.
    package var project: String? { spec.annotations.labels[ProjectRelease.Label.project] }

    fileprivate func list(_ label: String) -> [String] {
        (spec.annotations.labels[label] ?? "").split(separator: "\n").map { String($0) }
    }
}

extension ClusterState {
    /// Those of all projects, the oldest first.
    package var releases: [ProjectRelease] {
        secrets.compactMap { ProjectRelease($0.value.value, in: self) }.sorted {
            $0.number < $1.number
        }
    }
}
