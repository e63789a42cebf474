import Base
import Configuration
import Gossip
import GossipNode
import HTTPAPI
import LinuxSystem
import Logging
import Names
import Node
import NodeRuntime
import Waiting

/// Carries out the steps of `GossipLifecycle`.
extension GossipControl {
    private var files: GossipFiles { GossipFiles(directory: configuration.stateDirectory) }

    func outcome(of step: GossipLifecycle.Step) async -> GossipLifecycle.StepResult {
        do {
            return try await perform(step)
        } catch let error as StartupError {
            return .failed(
                error.isConfiguration
                    ? .configuration(error.complaint) : .unavailable(error.complaint)
            )
        } catch let error as SystemError {
            if case .start = step {
                return .failed(.unbound("\(error)", isInUse: error.isAddressInUse))
            }
            let why = Complaint("state directory: \(error)", fix: "free space there and try again")
            return .failed(.unavailable(why))
        } catch {
            return .failed(.unavailable(Complaint("gossip: \(error)", fix: "try again")))
        }
    }

    private func perform(_ step: GossipLifecycle.Step) async throws -> GossipLifecycle.StepResult {
        if hasEnded {
            throw StartupError("the daemon is stopping", fix: "try again when it is back")
        }
        switch step {
        case .look: return .facts(try await look())
        case .storeJoin(let join): try files.keep(join)
        case .storeKeys(let keys): try files.keep(keys)
        case .replaceID: try files.replaceID()
        case .start(let run): return .started(advertised: try await start(run).endpoint.address)
        case .stop(let isLeaving):
            await publish(nil)?.end(isLeaving: isLeaving)
            try await loop.perform { $0.endGossip() }
        case .leave: try await service?.leave()
        case .rekey(let keys): try await service?.use(keys)
        case .seek(let seeds): service?.seek(seeds)
        case .follow(let swarm):
            try await change { $0.tunnel = swarm.tunnel ?? swarm.address }
            try await name(swarm.networks)
            let followed = Set(swarm.followed.compactMap { try? DomainName($0) })
            try await loop.perform { $0.follow($0.registry.follow(swarm: followed)) }
        case .forgetSwarm:
            try await loop.perform { $0.forgetSwarm() }
        case .show(let status): try await loop.perform { $0.show(status) }
        case .log(let line): logger.log(line)
        }
        return .done
    }

    private func look() async throws -> GossipFacts {
        var facts = GossipFacts()
        facts.setup = try configuration.gossip.map { gossip in
            var setup = GossipFacts.Setup(bind: gossip.bind)
            setup.isExplicit = gossip.isExplicit
            setup.advertise = gossip.advertise
            setup.seeds = gossip.join
            setup.keys = try KeyRing(gossip.keys.map { try SecretKey($0.bytes) })
            setup.isInsecure = gossip.isInsecure
            return setup
        }
        do { facts.stored.join = try files.join() } catch {
            facts.damagedJoin = Complaint(
                "\(files.joinPath): \(error)",
                fix: "remove it, and run 'waggle join' again"
            )
        }
        do { facts.stored.keys = try files.keys() } catch {
            facts.damagedKeys = Complaint(
                "gossip is off: \(files.keysPath): \(error)",
                fix: "restore it, or move it away to use gossip.keys; then restart the daemon"
            )
        }
        facts.earlierMembers = files.members()
        facts.addresses = try? NetworkInterfaces.addresses().map {
            (JoinedAddress($0.address, subnet: $0.subnet), $0.isLasting)
        }
        guard let service else { return facts }
        let bound = service.node.endpoint
        facts.listener = (bound, service.endpoint)
        facts.hasOuterAddress =
            bound.address.isUnspecified
            && OwnAddress.find(isV4Only: !bound.address.isV6, seeds: []) != nil
        facts.members = ((try? await service.members()) ?? []).filter { !$0.isOwn }.compactMap {
            member in
            member.address.map { ($0, member.state == .alive) }
        }
        return facts
    }

    private func start(_ run: GossipRun) async throws -> GossipService {
        var plan = try GossipPlan(run, configuration)
        if run.isOfSwarm { plan.settings.meta += announced.bytes }
        plan.settings.onKeyQuestion = { [weak self] request, reply in
            // The gossip thread limits the number of pending requests.
            Task { [self] in
                guard case .serf(let outcome)? = await self?.ask(.serfKeys(request)) else {
                    return reply(.failed(.notSaved))
                }
                reply(outcome)
            }
        }
        let service = try GossipService(plan, files: files, logger: logger) { [loop] in
            (try? loop.later { state in state.followGossip() }) != nil
        }
        for warning in plan.passing.complaints { logger.warning("\(warning)") }
        publish(service)
        try await loop.perform { [memberNews, weak self] state in
            state.gossip.readers.members = { memberNews.publish(()) }
            state.gossip.readers.replaceIdentity = { [weak self] in
                Task { [self] in await self?.replaceIdentity(of: service) }
            }
            state.begin(service)
        }
        return service
    }

    private func replaceIdentity(of old: GossipService) async {
        guard service === old, engine.isIdle, case .refused(let fault) = await ask(.replaceIdentity)
        else { return }
        logger.warning(
            "gossip: cannot replace the node's id",
            metadata: ["why": "\(fault.complaint)"]
        )
    }
}
