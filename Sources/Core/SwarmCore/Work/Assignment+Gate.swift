import Base

extension Assignment {
    /// The node's problem while the last task with the engine's default profiles has failed at its gate.
    package var gateProblem: Problem? {
        guard tasks.contains(where: { $0.value.status.isGateFailure }) else { return nil }
        let judged = allTasks.filter { task in
            let own = task.template.value.spec.container?.privileges
            let hasGate =
                !task.isAttachment
                && !task.attachments.contains { networks[$0.network]?.name == "host" }
            return hasGate && own?.seccomp?.mode ?? 0 == 0 && own?.appArmor?.mode ?? 0 == 0
                && (task.status.isGateFailure || [.running, .complete].contains(task.observed))
        }
        guard let last = judged.max(by: { $0.status.time < $1.status.time }),
            last.status.isGateFailure
        else {
            return nil
        }
        return
            Problem(
                .gate,
                "tasks cannot wait for their networks",
                fix: "allow Unix sockets in the engine's default seccomp and AppArmor profiles"
            )
    }
}
