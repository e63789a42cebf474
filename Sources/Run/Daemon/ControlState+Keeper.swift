import Base
import Containers
import LinuxSystem
import Logging
import NameServer
import Names

/// Executes the outputs of `SandboxKeeper`.
extension ControlState {
    /// Executes all outputs, in order; returns the reason when a command is refused.
    @discardableResult
    mutating func runKeeper() -> SandboxKeeper.Problem? {
        var refusal: SandboxKeeper.Problem?
        var staleViews: [String] = []
        var isNews = false
        while let output = keeper.next() {
            switch output {
            case .refuse(let problem): refusal = problem
            case .refreshView(let name): staleViews.append(name)
            default:
                if case .report(.served) = output { isNews = true }
                if case .report(.lost) = output { isNews = true }
                if let result = execute(output) { keeper.handle(result, at: Clock.now()) }
            }
        }
        if !staleViews.isEmpty {
            publication.publish(viewsOf: staleViews, of: registry, keeper, to: server)
        }
        if isNews { showHandmade([]) }
        return refusal
    }

    /// Executes an output; returns its result if the keeper waits for one.
    private mutating func execute(_ output: SandboxKeeper.Output) -> SandboxKeeper.Input? {
        switch output {
        case .locate(let sandbox):
            do throws(SystemError) {
                return .located(sandbox.name, try ContainerWatch.namespace(at: sandbox.place))
            } catch {
                return .failed(sandbox.name, .init(error))
            }
        case .open(let sandbox, let slot, let namespace):
            return open(sandbox, slot: slot, in: namespace)
        case .close(let closed): return close(closed)
        case .releaseStored: host.store.retry()
        case .watch(let pid):
            do throws(SystemError) {
                try host.watch.watch(process: pid)
            } catch {
                return .unwatched(pid, .init(error))
            }
        case .unwatch(let pid): host.watch.unwatch(process: pid)
        case .watchMounts: host.watch.watchMounts()
        case .fitFiles(let sandbox):
            let (found, problem) = host.files.fit(
                sandbox,
                defaults: publication.routes.defaults
            )
            upkeep.digests[sandbox.name] = SandboxFiles.digest(of: sandbox)
            return .fitted(sandbox.name, found, problem)
        case .restoreFile(let path):
            return .restored(path, error: host.files.restore(path).map { "\($0)" })
        case .drop(let sandboxes, let processes, let reason):
            let endpoints = processes.flatMap { registry.endpoints(ofProcess: $0) }
            drop(
                endpoints.map { $0.id }.sorted().map { .removeEndpoint($0) }
                    + sandboxes.map { .removeSandbox($0) },
                because: reason
            )
        case .report(let event): report(event)
        case .refreshView, .refuse: break
        }
        return nil
    }

    private mutating func open(
        _ sandbox: Sandbox,
        slot: Int,
        in namespace: SandboxKeeper.Namespace?
    ) -> SandboxKeeper.Input {
        let server = server
        do throws(SystemError) {
            let opened = try host.store.keepSockets(of: sandbox, slot: slot, in: namespace) {
                inherited throws(SystemError) in
                var sockets: [Int32] = []
                let opened = try server.open(
                    sandbox.place,
                    slot: slot,
                    redirect: sandbox.redirect,
                    inherited: inherited
                ) { sockets.append($0) }
                return (opened: opened, sockets: sockets, isAdopted: opened.isAdopted)
            }
            return .opened(
                sandbox.name,
                .init(
                    namespace: namespace,
                    address: opened.endpoint,
                    isRedirected: opened.isRedirected
                )
            )
        } catch {
            return .failed(sandbox.name, .init(error))
        }
    }

    private mutating func close(_ closed: [SandboxKeeper.Hosted]) -> SandboxKeeper.Input? {
        // The kernel deletes the redirect rules with their namespace; its path may name a new one.
        let redirected = closed.filter { hosted in
            guard let sockets = hosted.sockets, sockets.isRedirected else { return false }
            return (try? ContainerWatch.namespace(at: hosted.sandbox.place)) == sockets.namespace
        }
        server.close(slots: Set(closed.map { $0.slot }))
        for hosted in closed { upkeep.digests[hosted.sandbox.name] = nil }
        var isBehind = false
        for hosted in closed where host.store.release(slot: hosted.slot) { isBehind = true }
        for hosted in redirected { server.removeRedirect(at: hosted.sandbox.place) }
        return isBehind ? .retryLater : nil
    }

    private mutating func report(_ event: SandboxKeeper.Event) {
        switch event {
        case .served(let name, let isAgain):
            waiters.index += 1
            if isAgain {
                logger.info("a sandbox is served again", metadata: ["sandbox": "\(name)"])
            }
        case .notServed(let name, let problem):
            logger.error(
                "a sandbox is not served",
                metadata: [
                    "sandbox": "\(name)", "error": "\(problem.error)",
                    "advice": "\(problem.advice)",
                ]
            )
        case .lost(let name, let reason):
            waiters.index += 1
            logger.warning(
                "a sandbox is no longer served",
                metadata: ["sandbox": "\(name)", "why": "\(reason)"]
            )
        case .unwatched(let pid, let problem):
            logger.warning(
                "cannot watch a process yet",
                metadata: ["pid": "\(pid)", "error": "\(problem.error)"]
            )
        case .filesNotFitted(let name, let problem):
            logger.error(
                "cannot update a container's DNS files",
                metadata: ["sandbox": "\(name)", "why": "\(problem)"]
            )
        case .fileStuck(let path, let error):
            logger.error(
                "cannot restore a container's file; trying again",
                metadata: ["file": "\(path)", "error": "\(error)"]
            )
        }
    }
}
