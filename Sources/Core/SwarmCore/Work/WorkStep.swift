import Base

extension Work {
    /// One action for one task, which the driver carries out.
    package enum Step: Hashable, Sendable {
        /// Find out whether the task's container exists, and its state.
        ///
        /// The name is an id where that is known.
        case look(container: String?)
        /// Pull the image, unless it is there under its digest; one that is there is also used if
        /// its pull fails. A local build is never pulled: the task waits for its copy.
        case pull
        /// Create the task's container; find it if it is there already.
        case create
        /// Prepare the container of an earlier task for this one, which then sees it as created.
        ///
        /// It may be repeated at any time, and then gives the state of this task's own run.
        case reuse(container: String)
        /// Start the container, which then waits at its gate unless it is on the host's network.
        case start(container: String)
        /// Give the namespace of a process its interfaces and routes, or complete them.
        case wire(pid: Int32)
        /// Answer the namespace's DNS questions.
        case serve(pid: Int32)
        /// Open the gate, so that the container's program starts.
        ///
        /// Unless it `isClosed` for certain, a container that does not wait has passed it before.
        case release(container: String, pid: Int32, isClosed: Bool)
        /// Give the task's names to others.
        case announce
        /// Take the task's names back, so that new connections go elsewhere.
        case drain
        /// Send the stop signal, and kill the container after the grace period; nil for the engine's.
        case stop(container: String, graceSeconds: Int64?)
        /// Remove the interfaces, routes and resolver, and empty the secrets under this task's id.
        case unwire(files: TaskID?)
        case removeContainer(String, files: TaskID)
        /// Remove the secrets and configs of a task that has no container.
        case removeFiles(TaskID)
    }

    /// Identifies a step that was begun; numbers are never reused.
    package struct StepID: Hashable, Sendable {
        package let task: TaskID
        package let number: UInt64
    }

    /// The result of a step.
    package enum StepEnd: Hashable, Sendable {
        case done
        /// The task is connected; these ports of the node lead to it.
        case wired([PortConfig])
        /// The state after a step on a container; nil if it does not exist.
        case container(ContainerSight?)
        /// The state of a container that was started, and has a gate.
        case gated(ContainerSight?)
        case failed(Failure)
    }

    /// Why a step did not succeed.
    package struct Failure: Error, Hashable, Sendable {
        package enum Kind: Hashable, Sendable {
            /// Another attempt would fail too.
            case final
            /// Nothing was done, and another attempt may succeed.
            case passing
            /// Nothing was done, and nothing can be until managers send what is missing.
            case waiting
            /// The step may have been carried out.
            case unknown
        }

        package var kind: Kind
        /// The engine's own message, or the cause.
        package var message: String
        /// Whether the container's first process has exited; the engine may report that later.
        package var hasProcessEnded = false

        package init(_ kind: Kind, _ message: String) {
            self.kind = kind
            self.message = message
        }
    }

    /// A container with the label of a task, from a list of all containers.
    package struct ListedContainer: Hashable, Sendable {
        /// The task for which it was created.
        package var task: TaskID
        package var id: String

        package init(task: TaskID, id: String) {
            self.task = task
            self.id = id
        }
    }
}

/// A container as the engine shows it.
package struct ContainerSight: Hashable, Sendable {
    package enum Health: Hashable, Sendable {
        /// The container has no health check.
        case unchecked
        case starting
        case healthy
        /// With the last line that the check has printed.
        case unhealthy(output: String)
        /// The engine's result comes from checks that ran before the container's program.
        case outdated
        /// By `docker pause`, so no check runs.
        case paused
    }

    package enum State: Hashable, Sendable {
        /// It was never started.
        case created
        case running(pid: Int32, Health)
        /// `cause` is the engine's explanation, usually empty.
        case exited(code: Int32, cause: String)
    }

    package var id: String
    package var state: State
    /// The container whose network it uses; only builds before 0.1.0 gave tasks such a pause container.
    package var pause: String?
    /// Whether it has exited, and was started before the engine or the machine last was.
    package var predatesEngine = false
    /// Whether it has volumes without a name.
    package var hasOwnVolumes = false
    /// The engine's time of its last start, which tells one run from the next.
    package var lastStart = ""

    package init(id: String, state: State) {
        self.id = id
        self.state = state
    }

    package var pid: Int32? {
        if case .running(let pid, _) = state { pid } else { nil }
    }

    var isRunning: Bool { pid != nil }
    var hasExited: Bool { if case .exited = state { true } else { false } }
}

extension Work.Step {
    /// The process that the step needs alive; nil if it needs none.
    package func process(of task: SwarmTask?) -> Int32? {
        switch self {
        case .wire(let pid), .serve(let pid), .release(_, let pid, _): pid
        case .announce: task?.status.container?.pid
        default: nil
        }
    }

    /// Steps that take long without work for this machine have a larger limit of their own.
    var isLong: Bool {
        switch self {
        case .pull, .stop: true
        default: false
        }
    }

    /// Whether the step only concerns the node's own network and names.
    var isLocal: Bool {
        switch self {
        case .wire, .serve, .release, .announce, .drain, .unwire, .removeFiles: true
        default: false
        }
    }

    /// Whether the step brings the task nearer to running.
    var isForward: Bool {
        switch self {
        case .pull, .create, .reuse, .start, .wire, .serve, .release, .announce: true
        case .look, .drain, .stop, .unwire, .removeContainer, .removeFiles: false
        }
    }
}
