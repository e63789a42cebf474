package import Base
import DequeModule

/// The life of this node's sandboxes: which one is opened when, what is retried, and what ends with a
/// process or a network namespace.
///
///     hosted -- locate, open --> serving -- its process or namespace ends --> closed
///       ^                                                                       |
///       +------------- retried until its place is back and it opens ------------+
///
/// That is the way of a sandbox of the configuration file. One of a command is dropped when its place
/// ends, with all endpoints that are tied to it.
///
/// - A sandbox that a command adds opens at once or is refused. All others are opened in rounds: at the
///   start, after a reload, and `retryMilliseconds` after a failure. A round opens all sockets before it
///   touches a container's files, since questions wait for the sockets.
/// - A process is watched as long as an open sandbox or an endpoint is tied to it.
/// - One namespace has one sandbox: a second one would take the first one's questions.
///
/// Its driver executes each output before it takes the next one, and reports the result as an input. It
/// also passes on the effects of the registry's changes. The keeper has no sockets, files or clock.
package struct SandboxKeeper: ~Copyable, Engine {
    /// The time between a failure and the next round of attempts.
    package static let retryMilliseconds: UInt64 = 2000

    /// The sandboxes by name.
    package private(set) var sandboxes: [String: Hosted] = [:]
    /// Rewritten files that could not be put back, each with the error.
    package private(set) var stuckFiles: [String: String] = [:]
    /// Descriptors that the sandboxes' sockets and the watched processes may have together.
    private let descriptorsMax: Int
    private let socketsPerSandbox: Int
    private var slots = SlotPool()
    /// The open sandbox of each namespace.
    private var holders: [Namespace: String] = [:]
    private var openCount = 0
    private var processes = TiedProcesses()
    /// Files that were rewritten for a sandbox, until they are put back.
    private var rewrittenFiles: Set<String>
    /// The part of a command that waits for its outcome.
    private var request: Request?
    private var retryAt: Moment?
    /// The rest of a round, its next step last.
    private var steps: [Step] = []
    private var outputs = Deque<Output>()

    private enum Request: Hashable {
        case sandbox(String)
        case process(Int32)
    }

    private enum Step {
        case open(String)
        /// Fits the files of every sandbox that needs it.
        case fitAll
        case fit(String)
        case restoreFiles
    }

    /// `rewrittenFiles`: those that an earlier process rewrote and did not put back.
    package init(descriptorsMax: Int, socketsPerSandbox: Int, rewrittenFiles: [String] = []) {
        self.descriptorsMax = descriptorsMax
        self.socketsPerSandbox = socketsPerSandbox
        self.rewrittenFiles = Set(rewrittenFiles)
    }

    // MARK: Engine

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .add(let sandbox):
            request = .sandbox(sandbox.name)
            host(sandbox)
            steps.append(.open(sandbox.name))
        case .withdraw(let name): withdraw(name)
        case .hold(let pid):
            request = .process(pid)
            tie(pid, at: now)
        case .release(let pid):
            request = nil
            release(pid)
        case .applied(let effect): follow(effect, at: now)
        case .openAll: openAll(at: now)
        case .located(let name, let namespace): located(name, in: namespace, at: now)
        case .opened(let name, let sockets): opened(name, sockets, at: now)
        case .failed(let name, let problem): failed(name, problem, at: now)
        case .fitted(let name, let found, let problem): fitted(name, found, problem, at: now)
        case .filesChanged(let name):
            if sandboxes[name]?.files == .fitted { sandboxes[name]?.files = .awaited }
            steps.append(.fit(name))
        case .restored(let path, let error): restored(path, error, at: now)
        case .unwatched(let pid, let problem): unwatched(pid, problem, at: now)
        case .ended(let pids): ended(pids, at: now)
        case .mounted(let namespaces): compare(namespaces, at: now)
        case .retryLater: retry(after: now)
        }
    }

    package mutating func wake(at now: Moment) {
        if let retryAt, retryAt <= now { openAll(at: now) }
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? { retryAt.map { ($0, .retry) } }

    package mutating func next() -> Output? {
        while outputs.isEmpty, let step = steps.popLast() { take(step) }
        return outputs.popFirst()
    }

    /// Schedules a round; one that is due earlier stays, so that new failures do not postpone it.
    private mutating func retry(after now: Moment) {
        let next = now.advanced(milliseconds: Self.retryMilliseconds)
        retryAt = min(next, retryAt ?? next)
    }

    // MARK: Rounds

    private mutating func openAll(at now: Moment) {
        retryAt = nil
        for pid in processes.unwatched { watch(pid, at: now) }
        outputs.append(.releaseStored)
        let closed = sandboxes.values.filter { $0.sockets == nil }.sorted { left, right in
            // `::` takes IPv4 too, except where a sandbox has the same port at 0.0.0.0 already.
            (left.sandbox.place.isAnyIPv6 ? 1 : 0, left.sandbox.name)
                < (right.sandbox.place.isAnyIPv6 ? 1 : 0, right.sandbox.name)
        }
        steps = [.restoreFiles, .fitAll] + closed.reversed().map { Step.open($0.sandbox.name) }
    }

    private mutating func take(_ step: Step) {
        switch step {
        case .open(let name):
            guard let hosted = sandboxes[name], hosted.sockets == nil else { return }
            outputs.append(.locate(hosted.sandbox))
        case .fitAll:
            let names = sandboxes.values.filter { $0.needsFiles }.map { $0.sandbox.name }.sorted()
            steps += names.reversed().map { Step.fit($0) }
        case .fit(let name):
            guard let hosted = sandboxes[name], hosted.needsFiles else { return }
            let paths = hosted.sandbox.files.paths
            rewrittenFiles.formUnion(paths)
            if paths.isEmpty {
                sandboxes[name]?.files = .fitted
            } else {
                outputs.append(.fitFiles(hosted.sandbox))
            }
        case .restoreFiles: restoreFiles()
        }
    }

    private mutating func located(_ name: String, in namespace: Namespace?, at now: Moment) {
        guard let hosted = sandboxes[name] else { return }
        if let namespace, let other = holders[namespace] {
            failed(name, .taken(by: other), at: now)
        } else if !hasRoom(for: socketsPerSandbox) {
            failed(name, .noDescriptors(for: "socket"), at: now)
        } else {
            outputs.append(.open(hosted.sandbox, slot: hosted.slot, namespace))
        }
    }

    /// Whether the limit allows for `count` more descriptors.
    private func hasRoom(for count: Int) -> Bool {
        let used = openCount * socketsPerSandbox + processes.watchedCount
        return used + count <= descriptorsMax
    }

    private mutating func opened(_ name: String, _ sockets: Sockets, at now: Moment) {
        guard let hosted = sandboxes[name], hosted.sockets == nil else {
            preconditionFailure("sandbox \(name) was not to be opened")
        }
        let isAgain = hosted.error != nil
        sandboxes[name]?.sockets = sockets
        sandboxes[name]?.error = nil
        openCount += 1
        if let namespace = sockets.namespace { holders[namespace] = name }
        let place = hosted.sandbox.place
        if case .namespace = place { outputs.append(.watchMounts) }
        if request == .sandbox(name) {
            steps.append(.fit(name))
        } else {
            outputs.append(.report(.served(name, isAgain: isAgain)))
        }
        if let pid = place.processID { tie(pid, at: now) }
    }

    /// A command's sandbox ends with its container; every other failure may pass.
    private mutating func failed(_ name: String, _ problem: Problem, at now: Moment) {
        guard let hosted = sandboxes[name] else { return }
        if request == .sandbox(name) {
            refuse(name, problem)
        } else if problem.kind == .gone, hosted.sandbox.origin == .command {
            outputs.append(.drop(sandboxes: [name], processes: [], because: Self.noNamespace))
        } else {
            if hosted.error == nil { outputs.append(.report(.notServed(name, problem))) }
            sandboxes[name]?.error = "\(problem)"
            retry(after: now)
        }
    }

    // MARK: Commands

    private mutating func refuse(_ name: String, _ problem: Problem) {
        withdraw(name)
        outputs.append(.refuse(problem))
    }

    private mutating func withdraw(_ name: String) {
        request = nil
        leave([name])
    }

    // MARK: The registry's changes

    private mutating func follow(_ effect: Effect, at now: Moment) {
        if !effect.closedSandboxes.isEmpty { leave(effect.closedSandboxes) }
        for sandbox in effect.openedSandboxes {
            if request == .sandbox(sandbox.name) {
                request = nil
            } else if sandboxes[sandbox.name] == nil {
                host(sandbox)
            } else {
                sandboxes[sandbox.name]?.sandbox = sandbox
                sandboxes[sandbox.name]?.files = .awaited
            }
        }
        for pid in effect.watchedProcesses { tie(pid, at: now) }
        for pid in effect.releasedProcesses { release(pid) }
    }

    private mutating func host(_ sandbox: Sandbox) {
        precondition(sandboxes[sandbox.name] == nil, "sandbox \(sandbox.name) is hosted already")
        sandboxes[sandbox.name] = Hosted(sandbox: sandbox, slot: slots.take())
    }

    /// Forgets sandboxes, whose sockets are closed and whose files are put back.
    private mutating func leave(_ names: [String]) {
        let closed = names.compactMap { close($0) }
        if !closed.isEmpty { outputs.append(.close(closed)) }
        for name in names {
            if let hosted = sandboxes.removeValue(forKey: name) { slots.giveBack(hosted.slot) }
        }
        restoreFiles()
    }

    /// Returns the sandbox as it was if its sockets are to be closed.
    private mutating func close(_ name: String) -> Hosted? {
        guard let hosted = sandboxes[name], let sockets = hosted.sockets else { return nil }
        sandboxes[name]?.sockets = nil
        sandboxes[name]?.files = .awaited
        openCount -= 1
        if let namespace = sockets.namespace { holders[namespace] = nil }
        if let pid = hosted.sandbox.place.processID { release(pid) }
        return hosted
    }

    // MARK: Processes and namespaces

    private mutating func tie(_ pid: Int32, at now: Moment) {
        processes.tie(pid)
        watch(pid, at: now)
    }

    private mutating func watch(_ pid: Int32, at now: Moment) {
        if processes.isWatched(pid) { return }
        if hasRoom(for: 1) {
            processes.setWatched(pid, true)
            outputs.append(.watch(pid))
        } else {
            unwatched(pid, .noDescriptors(for: "pidfd_open"), at: now)
        }
    }

    private mutating func release(_ pid: Int32) {
        if processes.release(pid) { outputs.append(.unwatch(pid)) }
    }

    private mutating func unwatched(_ pid: Int32, _ problem: Problem, at now: Moment) {
        processes.setWatched(pid, false)
        switch request {
        case .sandbox(let name)?: refuse(name, problem)
        case .process(pid)?:
            request = nil
            release(pid)
            outputs.append(.refuse(problem))
        case .process?, nil:
            if problem.kind == .gone {
                ended([pid], at: now)
                return
            }
            if processes.miss(pid) { outputs.append(.report(.unwatched(pid, problem))) }
            retry(after: now)
        }
    }

    private mutating func ended(_ pids: Set<Int32>, at now: Moment) {
        for pid in pids.sorted() where processes.isWatched(pid) {
            processes.setWatched(pid, false)
            outputs.append(.unwatch(pid))
        }
        let names = sandboxes.values.filter { hosted in
            hosted.sandbox.place.processID.map { pids.contains($0) } ?? false
        }.map { $0.sandbox.name }.sorted()
        let reason =
            pids.count == 1
            ? "process \(pids.min() ?? 0) has exited" : "\(pids.count) processes have exited"
        lose(names, processes: pids.sorted(), because: reason, at: now)
    }

    /// Compares the namespaces that are at the sandboxes' paths now with those that were opened.
    private mutating func compare(_ namespaces: [String: Namespace], at now: Moment) {
        var gone: [String] = []
        var isBack = false
        for name in sandboxes.keys.sorted() {
            guard let hosted = sandboxes[name], case .namespace(let path) = hosted.sandbox.place
            else { continue }
            if let sockets = hosted.sockets {
                if sockets.namespace != namespaces[path] { gone.append(name) }
            } else if namespaces[path] != nil {
                isBack = true
            }
        }
        lose(gone, because: Self.noNamespace, at: now)
        if isBack { retryAt = now }
    }

    private static let noNamespace = "its namespace no longer exists"

    /// Ends what lived as long as a process or a namespace.
    ///
    /// Sandboxes of the configuration file wait until their places are back. All sockets are closed
    /// first: an open one keeps a dead namespace and its interfaces alive.
    private mutating func lose(
        _ names: [String],
        processes: [Int32] = [],
        because reason: String,
        at now: Moment
    ) {
        var closed: [Hosted] = []
        var waiting: [String] = []
        for name in names {
            guard let hosted = close(name) else { continue }
            closed.append(hosted)
            sandboxes[name]?.error = "\(reason)"
            if hosted.sandbox.origin == .file { waiting.append(name) }
        }
        if !closed.isEmpty { outputs.append(.close(closed)) }
        for name in waiting { outputs.append(.report(.lost(name, because: reason))) }
        if !waiting.isEmpty { retry(after: now) }
        let dropped = names.filter { sandboxes[$0]?.sandbox.origin == .command }
        if dropped.isEmpty, processes.isEmpty { return }
        outputs.append(.drop(sandboxes: dropped, processes: processes, because: reason))
    }

    // MARK: Files

    private mutating func fitted(
        _ name: String,
        _ found: FoundSettings?,
        _ problem: Problem?,
        at now: Moment
    ) {
        guard let hosted = sandboxes[name] else { return }
        if let found, found != hosted.found {
            sandboxes[name]?.found = found
            if request != .sandbox(name) { outputs.append(.refreshView(name)) }
        }
        guard let problem else {
            sandboxes[name]?.files = .fitted
            for path in hosted.sandbox.files.paths { stuckFiles[path] = nil }
            return
        }
        if request == .sandbox(name) {
            refuse(name, problem)
            return
        }
        if hosted.filesError == nil { outputs.append(.report(.filesNotFitted(name, problem))) }
        sandboxes[name]?.files = .failed("\(problem)")
        retry(after: now)
    }

    /// Puts back the files that no sandbox names.
    private mutating func restoreFiles() {
        if rewrittenFiles.isEmpty { return }
        let named = Set(sandboxes.values.flatMap { $0.sandbox.files.paths })
        for path in rewrittenFiles.subtracting(named).sorted() {
            outputs.append(.restoreFile(path))
        }
    }

    private mutating func restored(_ path: String, _ error: String?, at now: Moment) {
        guard let error else {
            rewrittenFiles.remove(path)
            stuckFiles[path] = nil
            return
        }
        if stuckFiles.updateValue(error, forKey: path) == nil {
            outputs.append(.report(.fileStuck(path, error: error)))
        }
        retry(after: now)
    }
}

extension Sandbox.Place {
    fileprivate var isAnyIPv6: Bool {
        guard case .address(let endpoint) = self else { return false }
        return endpoint.address.isV6 && endpoint.address.isUnspecified
    }
}
