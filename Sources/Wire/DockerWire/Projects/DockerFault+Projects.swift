package import SwarmCore

/// Refusals of Compose's requests for a deployed project.
///
/// They have the status 403, since Compose passes over some others. A request does not tell which command has sent it.
extension DockerFault {
    /// For a request that would change a slot's container; `action` is the last segment of its path, or `remove`.
    package init(refusing action: String, of slot: ProjectSlot) {
        self.init(
            refusing: action,
            of: slot.name,
            slot.service.spec.annotations,
            isPaused: slot.condition == .paused
        )
    }

    /// The same for the replica with this name.
    package init(
        refusing action: String,
        of name: String,
        _ service: Annotations,
        isPaused: Bool = false
    ) {
        func command(_ verb: String) -> String {
            "'waggle project \(verb) -p \(service.stack) \(service.composeName)'"
        }
        let down = "'waggle project down -p \(service.stack)'"
        let advice =
            switch action {
            case "stop":
                "use \(command("stop")), \(down) or 'waggle deploy', and add --no-deps to 'docker compose run'"
            case "unpause" where isPaused: "use \(command("restart"))"
            case "start", "unpause": "use \(command("start"))"
            case "restart": "use \(command("restart"))"
            case "pause": "use \(command("stop"))"
            case "kill":
                "use \(command("stop")), or send another signal, as with 'docker kill -s HUP \(name)'"
            case "remove": "use \(down), or 'docker service rm \(service.name)'"
            case "attach", "ws", "wait": "follow it with 'docker logs -f \(name)'"
            case "rename", "update": "change the Compose file, and run 'waggle deploy'"
            default:
                "use its task's container on the node that 'docker service ps \(service.name)' shows"
            }
        self.init(403, "\(name) is part of the deployed project \(service.stack); \(advice)")
    }

    /// For a new container or network.
    package static func deployed(_ project: String) -> DockerFault {
        DockerFault(
            403,
            "the project \(project) is deployed on the swarm; change it with 'waggle deploy', and add --no-deps to 'docker compose run'"
        )
    }

    /// For a new container that refers to one on another node.
    package static func elsewhere(_ name: String, on hostname: String) -> DockerFault {
        DockerFault(409, "the container \(name) is on \(hostname); run this command there")
    }

    /// With what to do, if it is Docker's refusal of a project's network for a container.
    package func advising(ofNetworks project: (String) -> String?) -> DockerFault {
        guard status == 403, message.hasSuffix(NetworkRefusal.notAttachable.rawValue),
            let network = message.dropLast(NetworkRefusal.notAttachable.rawValue.count).split(
                separator: " "
            ).last,
            let project = project(String(network))
        else { return self }
        return DockerFault(
            403,
            "\(message); use 'docker compose run --no-deps SERVICE COMMAND' on a manager, or give the network 'attachable: true' in the Compose file, run 'waggle project down -p \(project)', and deploy"
        )
    }

    /// For any request on a worker.
    package static func needsManager(_ project: String) -> DockerFault {
        DockerFault(
            403,
            "the project \(project) is deployed on the swarm, and this node is no manager; run 'docker compose', 'waggle project' or 'waggle deploy' on a manager, or choose another name with -p"
        )
    }
}
