import Base

/// Passes a container from one task of a slot to the next.
///
/// One task has the container at any time, and only that one looks at it, starts it or removes it. It
/// gives the container away once it has ended: to a task that is to run, or, if managers have deleted
/// it, to any other. So the container goes with the last of its tasks. A task that is to run gets it only
/// once managers know the ends of all others, so that none of those looks alive after the daemon's restart.
extension Work {
    /// The tasks of a container that was created for another one.
    struct ContainerUsers {
        var holder: TaskID
        /// The first task too, while it is known.
        var tasks: [TaskID]
    }

    /// The task that has the container with this id in its labels.
    func holder(of containerTask: TaskID) -> TaskID {
        users[containerTask]?.holder ?? containerTask
    }

    /// Lets a new task wait for the container of its origin.
    mutating func enlist(_ id: TaskID) {
        guard let first = runs[id]?.containerTask else { return }
        guard first != id else {
            // A later task of its slot may have been listed before it, and has the container then.
            if holder(of: id) != id {
                runs[id]?.share = .none
                runs[id]?.files.areStored = false
            }
            return
        }
        users[first, default: ContainerUsers(holder: first, tasks: [first])].tasks.append(id)
        let holder = holder(of: first)
        if runs[holder] == nil { pass(from: holder, to: id) } else { changed.append(holder) }
    }

    /// After the daemon's start, gives each container to the task that may be running in it.
    mutating func findHolders() {
        for (first, known) in users.sorted(by: { $0.key < $1.key }) {
            let tasks = known.tasks.compactMap { runs[$0]?.task }
            let live = tasks.filter(\.isLive)
            // A start may be unreported. A task that is to stop has had its turn before one that is to run.
            let furthest = live.max {
                (max($0.observed, .ready), $0.desired) < (max($1.observed, .ready), $1.desired)
            }
            guard let task = furthest ?? tasks.last else { continue }
            pass(from: known.holder, to: task.id)
            for other in live where other.id != task.id && task.desired >= .shutdown {
                runs[other.id]?.share = .doubtful
            }
            if task.observed == .running || task.id == first && task.isLive {
                runs[task.id]?.share = .own
            }
            runs[task.id]?.process.expectsOldEvents = false
            // The engine has listed the container before the tasks were known.
            if runs[first]?.task == nil { runs[first] = nil }
        }
    }

    /// Gives the container of a task that has ended away; returns whether it has.
    mutating func passContainer(of id: TaskID) -> Bool {
        guard !users.isEmpty, let run = runs[id], run.hasContainer, run.isDone else {
            return false
        }
        let others = (users[run.containerTask]?.tasks ?? []).filter { $0 != id }
            .compactMap { runs[$0] }.filter { $0.task != nil }
        for other in others where other.share == .doubtful {
            runs[other.id]?.share = .none
            changed.append(other.id)
        }
        let starting = others.last { $0.isWanted && $0.end == nil }
        let areKnown = (others + [run]).allSatisfy { $0.id == starting?.id || $0.isEndKnown }
        guard let next = run.task == nil ? starting ?? others.last : areKnown ? starting : nil
        else {
            return false
        }
        pass(from: id, to: next.id)
        return true
    }

    /// Looks again at the containers that may wait for a report to arrive.
    mutating func reviewHolders() {
        changed += users.values.map(\.holder).filter { runs[$0]?.end != nil }.sorted()
    }

    /// Forgets a task of which nothing is left.
    mutating func dismiss(_ run: TaskRun) {
        runs[run.id] = nil
        users[run.containerTask]?.tasks.removeAll { $0 == run.id }
        let holder = holder(of: run.containerTask)
        if holder == run.id { users[run.containerTask] = nil } else { changed.append(holder) }
    }

    private mutating func pass(from old: TaskID, to new: TaskID) {
        guard var next = runs[new] else { return }
        next.container = runs[old]?.container ?? .none
        next.share = .borrowed
        next.files.areStored = true
        next.process.expectsOldEvents = true
        runs[old]?.container = .none
        runs[old]?.share = .none
        runs[old]?.files.areStored = false
        runs[new] = next
        users[next.containerTask]?.holder = new
        changed.append(new)
    }
}
