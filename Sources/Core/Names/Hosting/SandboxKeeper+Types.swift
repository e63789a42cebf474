package import Base

extension SandboxKeeper {
    /// A network namespace, told apart from every other one that exists now.
    package struct Namespace: Hashable, Sendable {
        package let device: UInt64
        package let inode: UInt64

        package init(device: UInt64, inode: UInt64) {
            self.device = device
            self.inode = inode
        }
    }

    /// The open sockets of a sandbox.
    package struct Sockets: Hashable, Sendable {
        /// nil for a plain address.
        package let namespace: Namespace?
        /// The resolver's address, as the sandbox's clients see it.
        package let address: SocketEndpoint
        /// Whether port 53 is redirected to the sockets by rules in the namespace.
        package let isRedirected: Bool

        package init(namespace: Namespace?, address: SocketEndpoint, isRedirected: Bool) {
            self.namespace = namespace
            self.address = address
            self.isRedirected = isRedirected
        }
    }

    /// A sandbox and its state.
    package struct Hosted: Hashable, Sendable {
        enum Files: Hashable, Sendable {
            case awaited, fitted
            case failed(String)
        }

        package internal(set) var sandbox: Sandbox
        /// The place of its view and its counters in the name server.
        package let slot: Int
        /// nil while it is not served.
        package internal(set) var sockets: Sockets?
        /// The reason why it is not served; nil before the first attempt too.
        package internal(set) var error: Complaint?
        /// The settings in the container's own resolv.conf.
        package internal(set) var found = FoundSettings()
        var files = Files.awaited

        init(sandbox: Sandbox, slot: Int) {
            self.sandbox = sandbox
            self.slot = slot
        }

        /// The reason why its container's files do not fit it.
        package var filesError: String? {
            if case .failed(let error) = files { error } else { nil }
        }

        var needsFiles: Bool { sockets != nil && files != .fitted }
    }

    /// The reason why the driver could not execute an output.
    package struct Problem: Hashable, Sendable, Complaining {
        package enum Kind: Hashable, Sendable {
            /// The process or the namespace no longer exists.
            case gone
            case noDescriptors
            /// About a file, which `error` names.
            case file
            case other
        }

        package let kind: Kind
        package let error: String
        /// The advice to the operator.
        package let advice: String

        package init(_ kind: Kind, error: String, advice: String) {
            self.kind = kind
            self.error = error
            self.advice = advice
        }

        package var complaint: Complaint { Complaint("\(error)", fix: advice) }

        static func taken(by sandbox: String) -> Self {
            Self(
                .other,
                error: "sandbox \(sandbox) serves this namespace: Address already in use",
                advice: "stop the program that uses it or choose another address"
            )
        }

        static func noDescriptors(for call: String) -> Self {
            Self(
                .noDescriptors,
                error: "\(call): Too many open files",
                advice: "raise the limit of open files (LimitNOFILE) and try again"
            )
        }
    }

    package enum Input: Sendable {
        /// A command adds a sandbox: open it now, or refuse it. Without a refusal the change follows as
        /// `applied`, or `withdraw`.
        case add(Sandbox)
        /// The change of a sandbox that was opened by `add` was not accepted.
        case withdraw(String)
        /// A command needs a process: watch it from now on, or refuse it.
        case hold(Int32)
        /// The command of `hold` is done.
        case release(Int32)
        /// The registry has changed.
        case applied(Effect)
        /// Try all sandboxes that are not served.
        case openAll
        /// `locate` has found the place and its namespace; nil for a plain address.
        case located(String, Namespace?)
        case opened(String, Sockets)
        /// `locate` or `open` has failed.
        case failed(String, Problem)
        /// `fitFiles` is done or has failed; with the settings of the resolv.conf, if that was read.
        case fitted(String, FoundSettings?, Problem?)
        /// A sandbox's files, or the host's name servers, have changed since `fitted`.
        case filesChanged(String)
        /// `restoreFile` is done or has failed.
        case restored(String, error: String?)
        /// `watch` has failed.
        case unwatched(Int32, Problem)
        /// Watched processes have ended.
        case ended(Set<Int32>)
        /// Something was mounted or unmounted; the namespaces that exist now, by path.
        case mounted([String: Namespace])
        /// The driver has something of its own to repeat with the next round.
        case retryLater
    }

    package enum Output: Hashable, Sendable {
        /// Find the namespace at a sandbox's place: `located` or `failed` follows.
        case locate(Sandbox)
        /// Open a sandbox's sockets: `opened` or `failed` follows.
        case open(Sandbox, slot: Int, Namespace?)
        /// Close the sockets of sandboxes, all at once.
        case close([Hosted])
        /// Repeat what the service manager did not take: it may still hold copies of closed sockets.
        case releaseStored
        /// Watch a process, to report its end by `ended`; `unwatched` follows on failure.
        case watch(Int32)
        case unwatch(Int32)
        /// Watch the mounts from now on, to report changes by `mounted`.
        case watchMounts
        /// Rewrite the files of a sandbox's container: `fitted` follows.
        case fitFiles(Sandbox)
        /// Put back a rewritten file: `restored` follows.
        case restoreFile(String)
        /// Remove sandboxes, and the endpoints that are tied to processes, from the registry.
        case drop(sandboxes: [String], processes: [Int32], because: String)
        /// The view of a sandbox depends on new settings.
        case refreshView(String)
        /// Refuse the command of `add` or `hold`.
        case refuse(Problem)
        case report(Event)
    }

    /// An event for the log.
    package enum Event: Hashable, Sendable {
        case served(String, isAgain: Bool)
        case notServed(String, Problem)
        /// A sandbox of the configuration file was closed.
        case lost(String, because: String)
        case unwatched(Int32, Problem)
        case filesNotFitted(String, Problem)
        case fileStuck(String, error: String)
    }

    package enum WakeReason: Hashable, Sendable {
        case retry
    }
}

/// Numbers from 0 up, used again when they are given back.
struct SlotPool: Sendable {
    private var free: [Int] = []
    private var count = 0

    mutating func take() -> Int {
        if let slot = free.popLast() { return slot }
        count += 1
        return count - 1
    }

    mutating func giveBack(_ slot: Int) { free.append(slot) }
}

/// The processes that open sandboxes and endpoints are tied to.
struct TiedProcesses: Sendable {
    private struct State {
        var tieCount = 0
        var isWatched = false
        /// Whether an attempt to watch it was reported as failed.
        var isMissed = false
    }

    private var states: [Int32: State] = [:]
    private(set) var watchedCount = 0

    /// Processes that could not be watched yet.
    var unwatched: [Int32] { states.filter { !$0.value.isWatched }.keys.sorted() }

    func isWatched(_ pid: Int32) -> Bool { states[pid]?.isWatched ?? false }

    mutating func setWatched(_ pid: Int32, _ isWatched: Bool) {
        guard let state = states[pid], state.isWatched != isWatched else { return }
        states[pid]?.isWatched = isWatched
        watchedCount += isWatched ? 1 : -1
    }

    mutating func tie(_ pid: Int32) { states[pid, default: State()].tieCount += 1 }

    /// Removes a tie; returns whether the process was watched for it alone.
    mutating func release(_ pid: Int32) -> Bool {
        guard let state = states[pid] else { return false }
        if state.tieCount > 1 {
            states[pid]?.tieCount -= 1
            return false
        }
        setWatched(pid, false)
        states[pid] = nil
        return state.isWatched
    }

    /// Notes that a process cannot be watched; returns whether that is new.
    mutating func miss(_ pid: Int32) -> Bool {
        guard states[pid]?.isMissed == false else { return false }
        states[pid]?.isMissed = true
        return true
    }
}
