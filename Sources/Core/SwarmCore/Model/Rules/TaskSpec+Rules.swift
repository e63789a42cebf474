import Base

/// Validates a task's spec on its own, with SwarmKit's messages. It reports all violations, not
/// only the first.
extension TaskSpec {
    /// The smallest accepted amounts of memory, in bytes, and of CPU, in billionths of a CPU.
    static let memoryMin: Int64 = 4 << 20
    static let nanoCPUsMin: Int64 = 1_000_000
    static let healthPeriodMin = Duration.milliseconds(1)

    func check(_ violations: inout Violations) {
        let field = "spec.task"
        resources?.check(field + ".resources", &violations)
        if let delay = restart?.delay, delay < .zero {
            violations.add(field + ".restart.delay", "TaskSpec: restart-delay cannot be negative")
        }
        if let window = restart?.window, window < .zero {
            violations.add(field + ".restart.window", "TaskSpec: restart-window cannot be negative")
        }
        for (place, constraint) in (placement?.constraints ?? []).enumerated() {
            do throws(PlacementConstraint.Fault) {
                _ = try PlacementConstraint(constraint)
            } catch {
                violations.add(field + ".placement.constraints[\(place)]", error.message)
            }
        }
        switch runtime {
        case nil: violations.add(field + ".runtime", "TaskSpec: missing runtime")
        case .container(let container): container.check(&violations)
        case .generic(let kind, let payload):
            if kind.utf8.count < 3 {
                violations.add(field + ".generic", "Generic runtime: Invalid name \"\(kind)\"")
            }
            if payload.isEmpty {
                violations.add(field + ".generic", "Generic runtime is missing payload")
            }
        case .attachment:
            violations.add(
                field + ".runtime",
                "RuntimeSpec: unimplemented runtime in service spec",
                .unimplemented
            )
        }
    }
}

extension ResourceRequirements {
    func check(_ field: String, _ violations: inout Violations) {
        limits?.check(field + ".limits", &violations)
        reservations?.check(field + ".reservations", &violations)
    }
}

extension Resources {
    func check(_ field: String, _ violations: inout Violations) {
        if nanoCPUs != 0, nanoCPUs < TaskSpec.nanoCPUsMin {
            violations.add(
                field + ".nano_cpus",
                "invalid cpu value \(Self.cpus(nanoCPUs)): Must be at least 0.001"
            )
        }
        if memoryBytes != 0, memoryBytes < TaskSpec.memoryMin {
            violations.add(
                field + ".memory_bytes",
                "invalid memory value \(memoryBytes): Must be at least 4MiB"
            )
        }
        for resource in generic {
            switch resource {
            case .named(let kind, _):
                violations.add(
                    field + ".generic",
                    "invalid generic resource \(kind): Only discrete resources can be asked for"
                )
            case .discrete(let kind, let value) where value < 0:
                violations.add(field + ".generic", "invalid generic resource \(kind): \(value)")
            case .discrete: break
            }
        }
    }

    /// Formats billionths of a CPU as an exact decimal number, which floating point might not
    /// give.
    static func cpus(_ nano: Int64) -> String {
        let whole = nano.magnitude / 1_000_000_000
        var part = String(nano.magnitude % 1_000_000_000)
        part = String(repeating: "0", count: 9 - part.utf8.count) + part
        while part.last == "0" { part.removeLast() }
        return (nano < 0 ? "-" : "") + String(whole) + (part == "" ? "" : "." + part)
    }
}

extension UpdateConfig {
    func check(_ field: String, _ violations: inout Violations) {
        if delay < .zero {
            violations.add(field + ".delay", "TaskSpec: update-delay cannot be negative")
        }
        if let monitor, monitor < .zero {
            violations.add(field + ".monitor", "TaskSpec: update-monitor cannot be negative")
        }
        if !(failureRatioMax >= 0 && failureRatioMax <= 1) {
            violations.add(
                field + ".max_failure_ratio",
                "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1"
            )
        }
    }
}

extension ContainerSpec {
    func check(_ violations: inout Violations) {
        let field = "spec.task.container"
        if image == "" {
            violations.add(field + ".image", "ContainerSpec: image reference must be provided")
        } else if !ImageReference.isValid(image) {
            violations.add(
                field + ".image",
                "ContainerSpec: \"\(image)\" is not a valid repository/tag"
            )
        }
        var targets: Set<String> = []
        for (place, mount) in mounts.enumerated() where !targets.insert(mount.target).inserted {
            violations.add(
                field + ".mounts[\(place)].target",
                "ContainerSpec: duplicate mount point: \(mount.target)"
            )
        }
        healthCheck?.check(field + ".healthcheck", &violations)
        checkReferences(field, &violations)
    }

    private func checkReferences(_ field: String, _ violations: inout Violations) {
        // The name of the first secret or config at each file.
        var targets: [String: String] = [:]
        for (place, secret) in secrets.enumerated() {
            let field = field + ".secrets[\(place)]"
            guard secret.id != "", secret.name != "" else {
                violations.add(field, "malformed secret reference")
                continue
            }
            guard let file = secret.file, file.name != "" else {
                violations.add(field, "malformed file secret reference, no target name")
                continue
            }
            if let other = targets[file.name] {
                violations.add(
                    field,
                    "secret references '\(other.clipped(to: 200))' and '\(secret.name)' "
                        + "have a conflicting target: '\(file.name)'"
                )
            } else {
                targets[file.name] = secret.name
            }
        }
        targets = [:]
        for (place, config) in configs.enumerated() {
            let field = field + ".configs[\(place)]"
            guard config.id != "", config.name != "" else {
                violations.add(field, "malformed config reference")
                continue
            }
            if config.isForRuntime { continue }
            guard let file = config.file, file.name != "" else {
                violations.add(field, "malformed config reference, no target name")
                continue
            }
            if let other = targets[file.name] {
                violations.add(
                    field,
                    "config references '\(other.clipped(to: 200))' and '\(config.name)' "
                        + "have a conflicting target: '\(file.name)'"
                )
            } else {
                targets[file.name] = config.name
            }
        }
    }
}

extension HealthConfig {
    func check(_ field: String, _ violations: inout Violations) {
        let periods = [
            ("Interval", "interval", interval), ("Timeout", "timeout", timeout),
            ("StartPeriod", "start_period", startPeriod),
            ("StartInterval", "start_interval", startInterval),
        ]
        for (name, part, period) in periods {
            if let period, period != .zero, period < TaskSpec.healthPeriodMin {
                violations.add(
                    field + "." + part,
                    "ContainerSpec: \(name) in HealthConfig cannot be less than one millisecond"
                )
            }
        }
        if retries < 0 {
            violations.add(
                field + ".retries",
                "ContainerSpec: Retries in HealthConfig cannot be negative"
            )
        }
    }
}
