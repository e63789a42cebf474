/// The reaper: limits the history of ended tasks.
extension ServicePlan {
    /// Removes the oldest ended tasks of a slot beyond the cluster's limit, which includes the
    /// running task.
    ///
    /// Keeps the tasks that plans depend on: the last one and the attempts before it, which decide
    /// on a restart, the first one of an update, the last one that ran before a held update, and the
    /// one whose container the next task starts.
    mutating func trim(_ place: TaskSlot) {
        let limit = state.cluster?.value.spec.taskHistoryMax ?? ClusterSpec().taskHistoryMax
        guard limit >= 0, place.tasks.count > limit else { return }
        let lastRun = progress.isHeld ? place.lastRun : nil
        let kept =
            rule.attempts(in: place)
            + [firstOfUpdate(place), lastRun, place.containerKeeper].compactMap { $0?.id }
        var surplus = place.tasks.count - Int(clamping: limit)
        for task in place.tasks.dropLast() where surplus > 0 && !isFull {
            let isOver = task.value.desired >= .shutdown || task.value.observed == .complete
            if task.value.isLive || !isOver || kept.contains(task.id) { continue }
            propose(.removeTask(task.id))
            surplus -= 1
        }
    }
}
