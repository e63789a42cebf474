import Agent
import Base
import DataPlane
import Logging
import Overlay
import SwarmCore

/// Prepares a member's networks after each start of the daemon, and tells tasks when that is done.
///
/// The agent runs meanwhile, so a node whose networks cannot be prepared reports tasks that exit.
struct NodeNetwork: Sendable {
    private struct State: Sendable {
        var isReady = false
        var isPreparing = false
        /// Why the last attempt failed.
        var problem: String?
    }

    private static let retry = Duration.seconds(5)
    /// How long a new gateway bridge waits for an engine that starts with the machine.
    private static let engineTimeout = Duration.seconds(60)

    private let state = Board(State())
    private let plane: DataPlane
    private let engine: EngineLink
    private let folder: SwarmFolder
    private let logger: Logger

    init(plane: DataPlane, engine: EngineLink, folder: SwarmFolder, logger: Logger) {
        self.plane = plane
        self.engine = engine
        self.folder = folder
        self.logger = logger
    }

    /// Why no task can be connected; nil if one can, or if that is not known yet.
    var problem: String? {
        let state = state.value
        let cause = state.isReady ? plane.problem.map { "\($0)" } : state.problem
        return cause.map { "cannot set up container networking: \($0)" }
    }

    /// Whether the first attempt is over.
    var isSettled: Bool { state.value.isReady || state.value.problem != nil }

    /// Tries until it succeeds or is cancelled.
    ///
    /// `pools`: those of the swarm's networks. `adopt`: tells the data plane of running containers.
    func prepare(pools: [CIDR], adopt: () async throws -> Void) async {
        while !Task.isCancelled {
            do {
                try await makeGateway(besides: pools)
                state.change { $0.isPreparing = true }
                try await adopt()
                if state.value.problem != nil { logger.info("container networking is set up") }
                return state.publish(State(isReady: true))
            } catch {
                if state.value.problem != "\(error)" {
                    logger.error(
                        "cannot set up container networking; trying again",
                        metadata: ["why": "\(error)"]
                    )
                }
                state.publish(State(problem: "\(error)"))
                // Only a cancellation ends the sleep early.
                try? await Task.sleep(for: Self.retry)
            }
        }
    }

    /// Waits for the first attempt.
    ///
    /// Throws: `AgentHooks.NotReady` while the attempts fail.
    func checkReady() async throws {
        for await state in state.values() {
            if state.isReady { return }
            if let problem { throw AgentHooks.NotReady(problem) }
        }
        throw CancellationError()
    }

    /// Waits while containers are adopted; one that is removed meanwhile would be added again.
    func waitForAdoption() async {
        for await state in state.values() where !state.isPreparing { return }
    }

    /// After a restart of the machine, the engine's bridges may not have their routes yet.
    private func makeGateway(besides pools: [CIDR]) async throws {
        let former = folder.gatewaySubnet
        var taken = pools
        if try await !plane.hasGateway() {
            // Without a stored subnet, it is worth waiting for an engine that has no socket yet.
            let end = ContinuousClock.now + Self.engineTimeout
            while former == nil, ContinuousClock.now < end,
                (try? await engine.proxy(within: .seconds(1))) == nil
            {
                // Nothing announces a new socket file, so this polls.
                try await Task.sleep(for: .milliseconds(250))
            }
            taken += await engine.subnets(within: max(end - .now, .seconds(1)))
            try Task.checkCancellation()
        }
        let subnet = try await plane.makeGateway(besides: taken, former: former).address.subnet
        if subnet == former { return }
        if let former {
            logger.warning("the gateway bridge moved from \(former), which is in use, to \(subnet)")
        }
        do {
            try folder.write(gatewaySubnet: subnet)
        } catch {
            logger.warning(
                "cannot store the gateway bridge's subnet",
                metadata: ["why": "\(error)"]
            )
        }
    }
}
