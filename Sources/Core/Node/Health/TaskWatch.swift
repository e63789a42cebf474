package import Base
package import SwarmCore

/// Decides when to read the sockets of a node's tasks, and which of their faults have lasted long enough.
package struct TaskWatch: Sendable {
    private static let minute: UInt64 = 60_000
    /// A program that reloads closes its port for a moment.
    private static let confirmMilliseconds: UInt64 = 9_000
    /// A name that has not failed for so long is no longer asked.
    private static let gapMilliseconds: UInt64 = 75_000
    private static let namesMax = 1_000

    private struct Ports {
        var due: Moment
        var isSuspect = false
        /// How often it was read without a fault.
        var passes: UInt64 = 0
        /// The service's name, while the task's sockets cannot be read.
        var unread: String?
        var problem: Problem?
    }

    private struct Failures {
        let problem: Problem
        let first: Moment
        var last: Moment
        var rounds = 0
    }

    private var ports: [TaskID: Ports] = [:]
    /// By service and name, so that they outlast a task that gives up.
    private var failures: [String: Failures] = [:]

    /// Begins without tasks.
    package init() {}

    /// For the managers.
    package var problems: [Problem] {
        var seen: Set<ServiceID?> = []
        let lasting = failures.sorted { $0.key < $1.key }.map(\.value).filter {
            $0.rounds >= 3 && $0.last.milliseconds(since: $0.first) >= Self.minute
        }
        return ports.sorted { $0.key < $1.key }.compactMap(\.value.problem).filter {
            seen.insert($0.service).inserted
        } + lasting.map(\.problem)
    }

    /// The services with a task whose sockets could not be read, for the doctor.
    package var unreadServices: [String] {
        // Unordered: the result is sorted.
        Set(ports.values.compactMap(\.unread)).sorted()
    }

    /// The tasks whose sockets have to be read now.
    ///
    /// `exposed`: the ports of a task's image.
    package mutating func dueTasks(
        in assignment: Assignment,
        at now: Moment,
        exposed: (SwarmTask) -> [String] = { _ in [] }
    ) -> [SwarmTask] {
        let tasks = assignment.allTasks.filter {
            $0.observed == .running && $0.desired < .shutdown
                && (ports[$0.id] != nil
                    || Listeners($0, in: assignment, exposed: exposed($0)) != nil)
        }
        let first = Ports(due: now.advanced(milliseconds: Self.minute - Self.confirmMilliseconds))
        ports = Dictionary(uniqueKeysWithValues: tasks.map { ($0.id, ports[$0.id] ?? first) })
        return tasks.filter { ports[$0.id]?.due ?? now <= now }
    }

    /// `listeners`: nil if they cannot be read, which keeps the last verdict.
    package mutating func note(_ listeners: Listeners?, of task: SwarmTask, at now: Moment) {
        guard var known = ports[task.id] else { return }
        known.unread = listeners == nil ? task.template.value.serviceAnnotations.name : nil
        if let listeners {
            let complaint = listeners.complaint
            known.problem =
                known.isSuspect ? complaint.map { Problem(.listener, $0, task: task.id) } : nil
            known.problem?.service = task.service
            known.isSuspect = complaint != nil
        }
        known.due = now.advanced(
            milliseconds: known.isSuspect
                ? Self.confirmMilliseconds : Self.minute - Self.confirmMilliseconds
        )
        // Nearly every image exposes a port, and a program that listens where it should goes on doing so.
        if let listeners, !listeners.isPublished, !known.isSuspect {
            known.passes = min(known.passes + 1, 6)
            known.due =
                listeners.isSettled
                ? .distantFuture : now.advanced(milliseconds: Self.minute << known.passes)
        }
        ports[task.id] = known
    }

    /// Takes the queries that have failed since the last call; `askedNames` are the managers'.
    package mutating func note(
        _ failed: [(sandbox: String, name: String)],
        among askedNames: [String],
        in assignment: Assignment,
        at now: Moment
    ) {
        failures = failures.filter { now.milliseconds(since: $0.value.last) < Self.gapMilliseconds }
        let known = Set(failed.isEmpty ? [] : askedNames)
        // Unordered: the result is a set.
        let aliases = Set(known.lazy.map(AskedName.name))
        for (sandbox, name) in failed {
            guard let task = TaskPlan.task(ofSandbox: sandbox).flatMap({ assignment.tasks[$0] }),
                task.service != nil,
                case let asker = task.template.value.serviceAnnotations,
                AskedName.keys(of: name, in: asker.stack).contains(where: known.contains)
                    || name == AskedName.host || asker.isProject && aliases.contains(name[...])
            else { continue }
            var problem = Problem(.failedName, "\(asker.name) asks for \(name)")
            (problem.service, problem.name) = (task.service, name)
            var entry =
                failures[problem.text] ?? Failures(problem: problem, first: now, last: .zero)
            if entry.last != now { entry.rounds += 1 }
            entry.last = now
            if entry.rounds > 1 || failures.count < Self.namesMax { failures[problem.text] = entry }
        }
    }
}
