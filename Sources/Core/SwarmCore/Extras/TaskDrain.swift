import Base

/// How long a task goes on serving after it has left the API's list, for proxies that read that list.
package struct TaskDrain: Hashable, Sendable {
    /// Traefik reads the tasks every 15 s, and may apply them 2 s later; a busy engine delays its read.
    private static let traefikMilliseconds: UInt64 = 20_000
    private static let durationMax = Duration.seconds(3_600)

    package var task: TaskID
    /// 0 ends the wait.
    package var milliseconds: UInt64

    /// Takes both.
    package init(task: TaskID, milliseconds: UInt64) {
        (self.task, self.milliseconds) = (task, milliseconds)
    }

    /// Reads a duration of up to an hour, such as `1m30s`.
    package static func milliseconds(in text: String) -> UInt64? {
        guard let duration = Duration(typed: text), (.zero...durationMax).contains(duration) else {
            return nil
        }
        return UInt64(duration / .milliseconds(1))
    }

    /// The time for a task with this spec, by its service's labels.
    static func milliseconds(of spec: TaskSpec, _ labels: Labels) -> UInt64 {
        if let text = labels[ServiceLabel.drain] { return milliseconds(in: text) ?? 0 }
        // Its successor may need the data, or write to it at the same time.
        let writes =
            spec.container?.mounts.contains { $0.kind != .tmpfs && !$0.isReadOnly } ?? false
        return !writes && isRoutedByTask(labels) ? traefikMilliseconds : 0
    }

    /// By default Traefik routes each service with labels, whose keys it reads in any letter case.
    private static func isRoutedByTask(_ labels: Labels) -> Bool {
        let own = labels.entries.filter { $0.key.prefix(8).lowercased() == "traefik." }
        return !own.isEmpty
            && own.allSatisfy { entry in
                let (key, isTrue) = (
                    entry.key.lowercased(), ["true", "t", "1"].contains(entry.value.lowercased())
                )
                return key == "traefik.enable" ? isTrue : !(key.hasSuffix(".lbswarm") && isTrue)
            }
    }
}

extension Service {
    /// The longest drain that one of its tasks may have.
    var drainMax: Duration {
        .milliseconds(TaskDrain.milliseconds(of: TaskSpec(), spec.annotations.labels))
    }
}

extension SwarmTask {
    /// Whether it is to stop, and still runs.
    var isDraining: Bool { observed == .running && desired >= .shutdown }
}

extension ClusterState {
    /// In milliseconds; nil unless another task can take over, since a wait would only prolong the outage.
    func drain(of task: SwarmTask) -> UInt64? {
        guard task.isDraining, let service = task.service.flatMap({ find($0) })?.value,
            case let time = TaskDrain.milliseconds(
                of: task.template.value.spec,
                service.spec.annotations.labels
            ), time > 0
        else { return nil }
        let hasOther = sharedTasks(of: service.id).contains {
            SlotStatus($0.value, in: self) == .healthy
        }
        return hasOther && !service.isPendingDelete ? time : nil
    }
}
