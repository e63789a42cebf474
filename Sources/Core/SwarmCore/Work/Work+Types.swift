import Base

extension Work {
    package enum Input: Sendable {
        /// All tasks of this node; the containers of all others are removed.
        ///
        /// The first set must be current: an outdated one would end newer tasks.
        case assigned([SwarmTask])
        /// New and changed tasks, and tasks that managers have deleted.
        case changed([SwarmTask], deleted: [TaskID])
        /// The engine answers, and no event is missed from now on.
        case connected
        /// The engine or its events are away; users see the reason at tasks that wait for it.
        case disconnected(String)
        /// The answer to the `list` with this number.
        case listed(UInt64, [ListedContainer])
        /// The answer to `survey`.
        case surveyed(ContainerSurvey)
        case ended(StepID, StepEnd)
        /// An event: the new state of a container; nil if it was removed.
        case seen(ListedContainer, ContainerSight.State?)
        /// An event: a container was created or started.
        case appeared(ListedContainer)
        /// Other nodes send no new connections to this one's tasks, until false.
        case isolated(Bool)
        /// All tasks that serve for a while before they stop.
        case drains([TaskDrain])
        /// Someone asks a task's container to end.
        case stopping(TaskID, OutsideStop)
        /// All services on which `waggle.ready=started` acts; it comes before their tasks.
        case earlyStarts([ServiceID: EarlyStart])
        /// The answer to `drain`; `isConfirmed` is false if some nodes could not be asked.
        case drained(TaskID, isConfirmed: Bool)
        /// A problem of a running task, which stays as it is; empty if there is none any more.
        case noted(TaskID, problem: String)
        /// Managers have applied or refused each status of the report.
        case reported(UInt64)
        /// The report did not reach the managers.
        case unreported(UInt64)
        /// All standalone containers of this node; those that are missing lose their networks.
        case standalone([StandaloneTask])
        /// An event: a container that is no task's has started, ended or was removed.
        case touched(container: String)
        /// The node leaves its swarm: all containers are killed and removed.
        case leave
    }

    package enum Output: Sendable {
        /// List all containers with this node's label, also those that have ended.
        case list(UInt64)
        /// List all containers with their conditions; a failure needs no answer.
        case survey
        /// The task names its container, and is nil once managers have deleted it.
        case begin(StepID, Step, SwarmTask?)
        /// End a step early; its result does not matter.
        case cancel(StepID)
        /// Send these statuses to the managers.
        case report(UInt64, [TaskReport])
        /// Ask the managers for exactly these addresses of standalone containers.
        case attach([AttachmentRequest])
        /// Ask whether all nodes have stopped sending new connections to the task.
        case drain(TaskID)
        /// Tell the user who waits for a standalone container.
        case standalone(TaskID, StandaloneReport)
    }

    package enum WakeReason: Hashable, Sendable {
        case step
        case report
        case survey
    }
}
