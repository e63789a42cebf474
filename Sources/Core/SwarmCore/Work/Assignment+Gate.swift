extension Assignment {
    /// The node's problem while the last task with the engine's default profiles has failed at its gate.
    package var gateProblem: String? {
        func hasFailed(_ task: SwarmTask) -> Bool {
            task.status.error.hasPrefix(TaskRun.gateFailure)
        }
        guard tasks.contains(where: { hasFailed($0.value) }) else { return nil }
        let judged = allTasks.filter { task in
            let own = task.template.value.spec.container?.privileges
            let hasGate =
                !task.isAttachment
                && !task.attachments.contains { networks[$0.network]?.name == "host" }
            return hasGate && own?.seccomp?.mode ?? 0 == 0 && own?.appArmor?.mode ?? 0 == 0
                && (hasFailed(task) || [.running, .complete].contains(task.observed))
        }
        guard let last = judged.max(by: { $0.status.time < $1.status.time }), hasFailed(last) else {
            return nil
        }
        return
            "tasks cannot wait for their networks; allow Unix sockets in the engine's default seccomp and AppArmor profiles"
    }
}
