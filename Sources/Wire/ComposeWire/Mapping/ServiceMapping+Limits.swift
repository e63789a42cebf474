import JSONWire
import SwarmCore

/// What a service may use of its node.
extension ServiceMapping {
    func mapLimits() {
        let resources = deploy.object("resources")
        let (limits, reserved) = (resources.object("limits"), resources.object("reservations"))
        func set(_ section: String, _ key: String, _ values: JSONValue?...) {
            guard let text = values.map(\.text).first(where: { Double($0) ?? 0 > 0 }) else {
                return
            }
            json.set(
                ["deploy", "resources", section, key],
                to: key == "pids" ? Int(text).map { .integer($0) } : .string(text)
            )
        }
        let period = Double(keys["cpu_period"].text) ?? 100_000
        let quota = Double(keys["cpu_quota"].text).map {
            JSONValue.number(JSONNumber($0 / period, decimals: 5))
        }
        set("limits", "cpus", limits["cpus"], keys["cpus"], quota)
        set("limits", "memory", limits["memory"], keys["mem_limit"])
        set("limits", "pids", limits["pids"], keys["pids_limit"])
        set("reservations", "cpus", reserved["cpus"])
        set("reservations", "memory", reserved["memory"])
        json.set(
            ["deploy", "resources", "reservations", "generic_resources"],
            to: reserved["generic_resources"]
        )
        if resources["reservations"].isSet {
            resources.tell(
                .note,
                "reservations",
                "a task waits for a node that has this much free, and gets no soft limit"
            )
        }
        keys.drop(
            "cpu_shares",
            "mem_reservation",
            "mem_swappiness",
            "oom_kill_disable",
            because: "a stack has only hard limits"
        )
        if let swap = Int(keys["memswap_limit"].text), swap != 0 {
            self.set(label: ServiceLabel.projectSwap, to: "\(swap)")
        }
        keys.drop("oom_score_adj", because: "'docker stack deploy' does not pass it on")
        for limit in keys["ulimits"].members {
            // Compose omits a zero.
            let pair: JSONValue = [
                "soft": limit.value["soft"] ?? 0, "hard": limit.value["hard"] ?? 0,
            ]
            json.set(
                ["ulimits", limit.key],
                to: limit.value.objectValue == nil ? limit.value : pair
            )
        }
    }

    func mapSecurity() {
        keys.accept("ipc", as: "private", "shareable")
        keys.accept("isolation", as: "default")
        for text in (keys["privileged"].isSet ? ["privileged"] : []) + keys["security_opt"].texts {
            if let option = SecurityOption(text) {
                extend(label: ServiceLabel.security, by: option.rawValue)
                if option.loosens { summary.needsPermission = true }
            } else if text.replacingText(":", by: "=") != "no-new-privileges=false" {
                let known = SecurityOption.allCases.dropFirst().map(\.rawValue).joined(
                    separator: ", "
                )
                keys.tell(
                    .refusal,
                    "security_opt",
                    "a task cannot have \(text); remove it, or use one of \(known)"
                )
            }
        }
        for device in keys["devices"].elements {
            let parts =
                device.stringValue?.split(separator: ":").map { String($0) }
                ?? ["source", "target", "permissions"].compactMap { device[$0]?.stringValue }
            let text = parts.map { $0.first == "/" ? $0.asPath : $0 }.joined(separator: ":")
            guard let read = DeviceMapping.all(in: text), read.count == 1 else {
                keys.tell(.refusal, "devices", "a task cannot have \(text); name a file below /dev")
                continue
            }
            if around.paths[parts[0]] == .missing {
                keys.tell(
                    .obstacle,
                    "devices",
                    "this node has no \(parts[0]); deploy on the node that has it, or remove the line"
                )
            }
            extend(label: ServiceLabel.devices, by: text)
            summary.devices.append(read[0].source)
            summary.needsPermission = true
            tie("it uses \(read[0].source)")
        }
    }
}
