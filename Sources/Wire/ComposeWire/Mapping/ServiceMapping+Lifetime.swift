import JSONWire
import SwarmCore

/// When a service's tasks start, restart and are replaced.
extension ServiceMapping {
    private var mode: String { (json["deploy"]?["mode"]).text }

    func mapLifetime() {
        let restart = keys["restart"].text.split(separator: ":")
        let isEndless = restart == ["always"] || restart == ["unless-stopped"]
        let isAwaited = shared.project.services.contains {
            $0.value["depends_on"]?[name]?["condition"] == "service_completed_successfully"
        }
        var mode = deploy["mode"]?.stringValue ?? "replicated"
        // The service that waits for a job may be in a profile that is not active.
        if !mode.hasSuffix("-job"), isAwaited || old?.mode == mode + "-job" && !isEndless {
            mode += "-job"
        }
        if let old, old.mode != mode {
            deploy.tell(
                .obstacle,
                "mode",
                "it cannot change from \(old.mode) to \(mode); run 'docker service rm \(fullName)', which keeps its volumes"
            )
        }
        json.set(["deploy", "mode"], to: .string(mode))
        if mode.hasPrefix("replicated") {
            json.set(["deploy", "replicas"], to: .integer(replicas))
        }

        var policy = deploy.object("restart_policy").copy(
            "condition",
            "delay",
            "max_attempts",
            "window"
        )
        if !policy["condition"].isSet {
            if !isEndless, !["no", "on-failure"].contains(restart.first ?? "no") {
                keys.tell(.refusal, "restart", "use no, always, unless-stopped or on-failure")
            }
            // A delay or a number of attempts asks for restarts.
            let isOnce =
                restart == ["no"] || restart.isEmpty && (mode.hasSuffix("-job") || policy == [:])
            policy["condition"] = isEndless ? "any" : isOnce ? "none" : "on-failure"
            policy.set(["max_attempts"], to: restart.last.flatMap { Int($0) }.map { .integer($0) })
        }
        let spellings: [String: JSONValue] = [
            "always": "any", "unless-stopped": "any", "no": "none",
        ]
        policy.set(["condition"], to: spellings[policy["condition"].text])
        json.set(["deploy", "restart_policy"], to: policy)
        mapUpdates(mayEnd: policy["condition"] != "any")
    }

    private func mapUpdates(mayEnd: Bool) {
        let placement = deploy.object("placement").copy(
            "constraints",
            "preferences",
            "max_replicas_per_node"
        )
        if placement != [:] { json.set(["deploy", "placement"], to: placement) }
        if mode.hasSuffix("-job") {
            return deploy.drop("update_config", "rollback_config", because: "it is a job")
        }
        for key in ["update_config", "rollback_config"] where deploy[key].isSet {
            json.set(
                ["deploy", key],
                to: deploy.object(key).copy(
                    "parallelism",
                    "delay",
                    "failure_action",
                    "monitor",
                    "max_failure_ratio",
                    "order"
                )
            )
        }
        // A pause would save no replica, or would take a program's regular end for a failure.
        if replicas == 1 && mode == "replicated" || mayEnd,
            json["deploy"]?["update_config"]?["failure_action"] == .none
        {
            json.set(["deploy", "update_config", "failure_action"], to: "continue")
        }
    }

    func mapDependencies(among all: [ServiceMapping]) {
        var followed = ""
        for (other, needs) in keys.named("depends_on") {
            needs.skip("required")
            let (condition, restarts) = (needs["condition"].text, needs["restart"].isSet)
            guard let target = all.first(where: { $0.name == other }), target.replicas > 0 else {
                continue
            }
            if restarts {
                followed += target.fingerprint
                extend(label: ServiceLabel.projectRestarts, by: target.fullName)
            }
            switch condition {
            case "service_started":
                extend(label: ServiceLabel.after, by: other.asSwarmName + Annotations.startedSuffix)
            case "service_healthy", "service_completed_successfully":
                extend(label: ServiceLabel.after, by: other.asSwarmName)
                if needs.json["required"] == false {
                    needs.tell(.note, "required", "\(name) also waits if \(other) fails")
                }
            default:
                needs.tell(
                    .refusal,
                    "condition",
                    "\(condition) is not known; use service_started or service_healthy"
                )
            }
        }
        if followed != "" {
            json.set(
                ["labels", ServiceLabel.projectDependencies],
                to: .string(followed.fingerprint)
            )
        }
    }
}
