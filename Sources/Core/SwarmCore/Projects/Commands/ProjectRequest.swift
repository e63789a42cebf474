/// One phase of `waggle project stop`, `start`, `restart`, `down` or `rollback`; each can be repeated.
package struct ProjectRequest: Hashable, Sendable, Codable {
    /// The command.
    package enum Verb: String, Hashable, Sendable, Codable, CaseIterable {
        case stop, start, restart, down, rollback
    }

    /// What the manager has to do now.
    package enum Phase: String, Hashable, Sendable, Codable {
        /// Find the services, and change nothing.
        case find
        /// Ask the nodes for the project's volumes.
        case survey
        case stop, start, remove
        /// Delete `volumes`.
        case delete
        /// Write the specs of `release`.
        case restore
    }

    /// What the Compose file has with the user's profiles; all have their names in the swarm.
    package struct File: Hashable, Sendable, Codable {
        let services: [String]
        let ownVolumes: [String]
        let externalVolumes: [String]

        /// Takes only the volumes that these services mount, as Compose does.
        package init(services: [String], ownVolumes: [String], externalVolumes: [String]) {
            self.services = services
            self.ownVolumes = ownVolumes
            self.externalVolumes = externalVolumes
        }
    }

    package let verb: Verb
    package let project: String
    /// The names that the user has typed; none for all.
    package var services: [String] = []
    /// Where the project was found; nil if the user has named it.
    package var folder: String?
    package var deletesVolumes = false
    /// The target of a rollback; nil for the newest release that has worked.
    package var release: Int?
    /// For `deletesVolumes`; nil if the user has only named the project.
    package var file: File?
    /// The `ProjectStatus.heldVolumes` of the survey, since their services are gone at the deletion.
    var heldVolumes: [String: String]?
    package internal(set) var phase = Phase.find
    /// Those that the user has confirmed.
    var volumes: [ProjectStatus.Volume] = []

    /// The first phase of a command.
    package init(_ verb: Verb, project: String) {
        self.verb = verb
        self.project = project
    }

    /// The steps after this phase, if it has found any.
    func steps(after status: ProjectStatus) -> [Deploy.Step] {
        func ask(_ phase: Phase) -> Deploy.Step {
            var next = self
            next.phase = phase
            next.volumes = status.volumes
            next.heldVolumes = status.heldVolumes
            next.release = status.release
            return .ask(next)
        }
        return switch (phase, verb) {
        case (.find, .stop): [ask(.stop)]
        case (.find, .start): [ask(.start), .watch]
        case (.find, .restart): [ask(.stop), ask(.start), .watch]
        case (.find, .down): deletesVolumes ? [ask(.survey)] : [ask(.stop), ask(.remove)]
        case (.find, .rollback):
            (status.risks.map { [.agree($0)] } ?? []) + [ask(.restore), .watch]

        case (.survey, _):
            (status.volumes.isEmpty ? [] : [.confirm(status.volumes)]) + [
                ask(.stop), ask(.remove), ask(.delete),
            ]
        default: []
        }
    }
}

/// A manager's answer to a `ProjectRequest`.
package struct ProjectStatus: Hashable, Sendable, Codable {
    /// One copy of a volume.
    package struct Volume: Hashable, Sendable, Codable, CustomStringConvertible {
        package let name: String
        let node: String
        let hostname: String

        /// With its node.
        package var description: String { "\(name) on \(hostname)" }
    }

    /// Those that a start has to watch.
    var services: [Deploy.Service] = []
    /// The copies to delete.
    var volumes: [Volume] = []
    /// The volumes that a service outside the Compose file mounts, each with its name.
    var heldVolumes: [String: String]?
    /// A few words for each service or volume.
    var progress: [String: String] = [:]
    /// The target of a rollback, and what the user has to agree to before it.
    var release: Int?
    var risks: [String]?
    /// Whether the phase has to be repeated.
    package internal(set) var isWaiting = false
    package var notes: [String] = []
    /// Why the command cannot succeed.
    package var obstacles: [String] = []

    /// The status of a step that is done, unless it has obstacles.
    package init(notes: [String] = [], obstacles: [String] = []) {
        self.notes = notes
        self.obstacles = obstacles
    }
}
