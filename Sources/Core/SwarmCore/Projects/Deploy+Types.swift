extension Deploy {
    /// One service of the project.
    package struct Service: Hashable, Sendable, Codable {
        /// Its name in the Compose file.
        package let name: String
        package let swarmName: String
        /// Why it has to stay on this node; nil if it may run on any.
        package var tie: String?
        /// Whether a node has to allow its devices or security options.
        package var needsPermission = false
        /// Those of this node that it uses.
        package var devices: [String] = []
        /// How long Compose would wait for its first healthy check.
        package var checkSeconds = 0
        /// Nil if its image may have one.
        package var hasHealthCheck: Bool?

        /// Takes both names.
        package init(_ name: String, swarmName: String) {
            self.name = name
            self.swarmName = swarmName
        }

        /// One that is deployed.
        init(_ spec: ServiceSpec) {
            self.init(spec.annotations.composeName, swarmName: spec.annotations.name)
            (checkSeconds, hasHealthCheck) = (
                spec.checkSeconds, spec.task.container?.hasHealthCheck
            )
        }

        /// Takes the scheduler's reason, which does not know that the devices exist.
        func refusal(_ reason: String) -> String {
            guard !devices.isEmpty, reason.contains(HostAccess.devicesKey) else {
                return "service \(name): \(reason)"
                    + (tie.map { "; it has to run on this node, since \($0)" } ?? "")
            }
            return
                #"service \#(name): this node does not allow its devices; add "engine": {"devices": \#(devices)} to its waggle.json, and restart Waggle"#
        }
    }

    /// What the managers have to know beside the specs; services have their names in the swarm.
    package struct Options: Hashable, Sendable, Codable {
        /// The services whose tasks are replaced without a change.
        package var recreated: [String] = []
        /// The project's services that are neither written nor waited for.
        package var leftOut: [String] = []
        package var externalVolumes: [String] = []

        /// Those of a plain deploy.
        package init() {}
    }

    /// How far it goes.
    package enum Mode: Sendable { case plan, detach, watch }

    /// What the driver carries out, one at a time.
    package enum Step: Hashable, Sendable {
        /// Remove and write on a copy of the state, since a real write would stop halfway at a refusal.
        case plan
        case createFolders
        /// Store the current release of this project in its history.
        case record(String)
        /// Carry out a `VolumeReset`; its result is a `ProjectStatus`.
        case reset([String])
        case takeOver(TakeOver)
        case remove([String])
        /// Run `docker stack deploy`, without the services of these names in the project.
        case write(without: [String])
        case finish(DeployEnd)
        /// Read the rollouts.
        case watch
        case ask(ProjectRequest)
        /// Show the user which volumes would be deleted; it fails unless the user agrees.
        case confirm([ProjectStatus.Volume])
        /// The same for the risks of a rollback.
        case agree([String])
    }

    /// Why a step has failed.
    package struct Failure: Error, Hashable, Sendable {
        /// What follows from it.
        package enum Kind: Sendable {
            /// The leader has changed a service between the read and the write.
            case outdated

            case other
        }

        let kind: Kind
        let text: String

        /// Takes the text for the user.
        package init(_ kind: Kind, _ text: String) {
            self.kind = kind
            self.text = text
        }
    }

    /// The result of a step; services have their names in the swarm.
    package enum Input: Sendable {
        case done
        /// With the reason for each service that would have a task without a node.
        case planned(DeployCheck.Findings, unplaced: [String: String])
        case watched([String: Rollout])
        case answered(ProjectStatus)
        case failed(Failure)
    }

    /// How the command ends.
    package enum Outcome: Hashable, Sendable {
        case planned
        /// The rollouts are empty if it has not watched them.
        case deployed([String: Rollout])
        /// Nothing in the swarm has changed.
        case refused([String])
        /// A step has failed, perhaps after some changes.
        case stopped(String)
        /// All is written, and these services do not run.
        case failed([Service: String])
        /// All is written, and the swarm does not answer.
        case unknown(String)
    }

    /// `perform` needs its result as an input.
    package enum Output: Hashable, Sendable {
        case perform(Step)
        case say(String)
        case note(String)
        case end(Outcome)
    }

    /// It wakes to repeat a step.
    package enum WakeReason: Sendable { case due }
}
