import Base
import Names

/// A node without sockets: registry and keeper as the daemon joins them, on a machine made of values.
struct KeeperWorld: ~Copyable {
    /// The namespaces at paths, by their inodes.
    var namespaces: [String: UInt64] = [:]
    var processes: Set<Int32> = []
    /// Sandboxes whose sockets cannot be opened.
    var blocked: Set<String> = []
    /// Files that can be neither rewritten nor put back.
    var lockedFiles: Set<String> = []
    private(set) var now = Moment(nanoseconds: 1)

    private(set) var registry = Registry(policy: NamePolicy(), seed: 3)
    private(set) var keeper: SandboxKeeper
    /// The changes of commands, which survive a restart.
    private(set) var log: [Change] = []
    private(set) var displaced = DisplacedObjects()
    /// The open sockets, by slot.
    private(set) var sockets: [Int: SandboxKeeper.Sockets] = [:]
    private(set) var watched: Set<Int32> = []
    private(set) var rewrittenFiles: Set<String> = []
    private(set) var outputs: [SandboxKeeper.Output] = []
    private let descriptorsMax: Int

    init(descriptorsMax: Int = 1000) {
        self.descriptorsMax = descriptorsMax
        keeper = SandboxKeeper(descriptorsMax: descriptorsMax, socketsPerSandbox: 2)
    }

    /// The names of the served sandboxes.
    var served: [String] {
        keeper.sandboxes.filter { $0.value.sockets != nil }.keys.sorted()
    }

    var events: [SandboxKeeper.Event] {
        outputs.compactMap { if case .report(let event) = $0 { event } else { nil } }
    }

    mutating func forgetOutputs() { outputs = [] }

    // MARK: Commands

    /// Returns the problem when the command is refused.
    mutating func add(_ sandbox: Sandbox) throws -> SandboxKeeper.Problem? {
        try registry.check(.addSandbox(sandbox))
        keeper.handle(.add(sandbox), at: now)
        if let problem = run() { return problem }
        try apply([.addSandbox(sandbox)])
        return nil
    }

    mutating func add(_ endpoint: Endpoint) throws -> SandboxKeeper.Problem? {
        var held: Int32?
        if case .process(let pid, _) = endpoint.tie {
            keeper.handle(.hold(pid), at: now)
            if let problem = run() { return problem }
            held = pid
        }
        defer {
            if let held { keeper.handle(.release(held), at: now) }
            run()
        }
        try registry.check(.addEndpoints([endpoint]))
        try apply([.addEndpoints([endpoint])])
        return nil
    }

    mutating func remove(sandbox name: String) throws { try apply([.removeSandbox(name)]) }

    mutating func reload(_ objects: FileObjects) throws {
        let plan = try FilePlan(objects, registry: registry)
        log += plan.changes.filter(\.isOfCommand)
        follow(registry.apply(plan, displaced: &displaced, at: now))
        keeper.handle(.openAll, at: now)
        run()
    }

    /// Starts another process on the same machine.
    mutating func restart(_ objects: FileObjects) throws {
        sockets = [:]
        watched = []
        registry = Registry(policy: NamePolicy(), seed: 3)
        keeper = SandboxKeeper(
            descriptorsMax: descriptorsMax,
            socketsPerSandbox: 2,
            rewrittenFiles: rewrittenFiles.sorted()
        )
        var saved = SavedObjects()
        for change in log { saved.take(change) }
        let processes = processes
        displaced = DisplacedObjects()
        let restored = registry.restore(saved, displaced: &displaced, at: now) { endpoint in
            guard case .process(let pid, _) = endpoint.tie else { return true }
            return processes.contains(pid)
        }
        follow(restored)
        try reload(objects)
    }

    // MARK: The machine

    mutating func mount(_ path: String, inode: UInt64?) {
        namespaces[path] = inode
        keeper.handle(.mounted(namespaces.mapValues { Self.namespace($0) }), at: now)
        run()
    }

    mutating func end(_ pid: Int32) {
        processes.remove(pid)
        guard watched.contains(pid) else { return }
        keeper.handle(.ended([pid]), at: now)
        run()
    }

    /// Lets time pass, with every wake that the keeper asks for.
    mutating func pass(milliseconds: UInt64) {
        let end = now.advanced(milliseconds: milliseconds)
        while let next = keeper.nextWake?.moment, next <= end {
            now = max(now, next)
            keeper.wake(at: now)
            run()
        }
        now = end
    }

    // MARK: The driver

    private mutating func apply(_ changes: [Change]) throws {
        log += changes.filter(\.isOfCommand)
        follow(try registry.apply(together: changes, at: now))
    }

    private mutating func follow(_ effect: Effect) {
        keeper.handle(.applied(effect), at: now)
        run()
    }

    @discardableResult
    private mutating func run() -> SandboxKeeper.Problem? {
        var refusal: SandboxKeeper.Problem?
        while let output = keeper.next() {
            outputs.append(output)
            if case .refuse(let problem) = output { refusal = problem }
            if let result = execute(output) { keeper.handle(result, at: now) }
        }
        return refusal
    }

    private static func namespace(_ inode: UInt64) -> SandboxKeeper.Namespace {
        .init(device: 4, inode: inode)
    }

    private static let gone = SandboxKeeper.Problem(.gone, error: "it is gone", advice: "wait")
    private static let busy = SandboxKeeper.Problem(.other, error: "it is busy", advice: "wait")

    private mutating func execute(_ output: SandboxKeeper.Output) -> SandboxKeeper.Input? {
        switch output {
        case .locate(let sandbox):
            switch sandbox.place {
            case .address: return .located(sandbox.name, nil)
            case .namespace(let path):
                guard let inode = namespaces[path] else { return .failed(sandbox.name, Self.gone) }
                return .located(sandbox.name, Self.namespace(inode))
            case .process(let pid, _, let inode):
                guard processes.contains(pid) else { return .failed(sandbox.name, Self.gone) }
                return .located(sandbox.name, Self.namespace(inode))
            }
        case .open(let sandbox, let slot, let namespace):
            if blocked.contains(sandbox.name) { return .failed(sandbox.name, Self.busy) }
            precondition(sockets[slot] == nil, "slot \(slot) is in use")
            let address = SocketEndpoint(address: .v4(IPv4Address(127, 0, 0, 11)), port: 53)
            let opened = SandboxKeeper.Sockets(
                namespace: namespace,
                address: address,
                isRedirected: false
            )
            sockets[slot] = opened
            return .opened(sandbox.name, opened)
        case .close(let list):
            for hosted in list {
                let closed = sockets.removeValue(forKey: hosted.slot)
                precondition(closed != nil, "\(hosted.sandbox.name) has no sockets")
            }
        case .watch(let pid):
            guard processes.contains(pid) else { return .unwatched(pid, Self.gone) }
            precondition(watched.insert(pid).inserted, "\(pid) is watched twice")
        case .unwatch(let pid):
            precondition(watched.remove(pid) != nil, "\(pid) is not watched")
        case .fitFiles(let sandbox):
            if !lockedFiles.isDisjoint(with: sandbox.files.paths) {
                return .fitted(sandbox.name, nil, Self.busy)
            }
            rewrittenFiles.formUnion(sandbox.files.paths)
            return .fitted(sandbox.name, FoundSettings(hasNdots: true), nil)
        case .restoreFile(let path):
            if lockedFiles.contains(path) { return .restored(path, error: "it is locked") }
            rewrittenFiles.remove(path)
            return .restored(path, error: nil)
        case .drop(let sandboxes, let processes, _):
            let endpoints = processes.flatMap { registry.endpoints(ofProcess: $0) }
            let changes =
                endpoints.map { Change.removeEndpoint($0.id) }
                + sandboxes.map { .removeSandbox($0) }
            log += changes
            guard let effect = try? registry.apply(together: changes, at: now) else {
                preconditionFailure("\(changes) cannot be applied")
            }
            return .applied(effect)
        case .releaseStored, .watchMounts, .refreshView, .refuse, .report: break
        }
        return nil
    }
}

extension Change {
    fileprivate var isOfCommand: Bool {
        switch self {
        case .addSandbox(let sandbox), .replaceSandbox(let sandbox): sandbox.origin == .command
        case .addEndpoints(let list): list.contains { $0.origin == .command }
        case .attach(_, _, let origin): origin == .command
        default: true
        }
    }
}
