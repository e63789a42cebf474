import Agent
import Base
import DataPlane
import LinuxSystem
import Names
import Node
import NodeRuntime
import Overlay
import SwarmCore
import Waiting

/// The checks of one machine that the doctor and `NodeChecks` share.
struct MachineChecks: Sendable {
    let swarm: NodeRuntime

    /// Puts the findings on the node's list, and returns them as they stand there.
    @discardableResult
    func note(_ machine: MachineState) -> [Problem] {
        let isMember = swarm.member != nil
        return swarm.checks.withMachine { watch in
            watch.note(machine, isMember: isMember, at: Clock.now())
            return watch.problems
        }
    }

    /// `pools`: those of the engine; nil if it does not answer.
    func engineFindings(pools: [GatewayChoice.Pool]?) -> [Finding] {
        let plugins =
            swarm.manager == nil ? nil : swarm.parts?.agent?.engine?.settings.authorizationPlugins
        let all = (plugins ?? []).map {
            Finding(
                "",
                .engine,
                "the authorization plugin \($0) does not see requests for the swarm",
                fix: "give Waggle's socket only to users who may do everything"
            )
        }
        guard let subnet = swarm.paths?.plane.tables.gateway?.address.subnet else { return all }
        var choice = GatewayChoice()
        choice.configured = swarm.machine.gatewaySubnet
        if let pools { choice.enginePools = pools }
        return all + (choice.objection(to: subnet).map { [Problem(.subnets, $0).finding] } ?? [])
    }

    /// Asks each upstream.
    func upstreams() async -> [UpstreamCheck] {
        let (all, use) = (await checkUpstreams(), await swarm.machine.upstreamUse())
        return use.isConfigured || swarm.checks.withMachine { $0.needsUpstream(at: Clock.now()) }
            ? all : UpstreamCheck.withoutNeed(all)
    }

    private func checkUpstreams() async -> [UpstreamCheck] {
        let routes = await swarm.machine.upstreams()
        let servers =
            routes.defaults.map { ($0, DomainName?.none) }
            + routes.domains.flatMap { domain in domain.upstreams.map { ($0, domain.name) } }
        var checks = servers.map { UpstreamCheck($0.address, domain: $1) }
        var probes: [(check: Int, probe: Probe)] = []
        for (place, (server, _)) in servers.enumerated()
        where server.scope == nil && !server.fromSandbox && !server.isStreamOnly {
            probes += checks[place].queries.map { (place, .datagram(server.address, $0)) }
        }
        let all = probes.map(\.probe)
        guard
            let replies = await onThread({
                try? Probe.exchange(all, milliseconds: PeerProbes.milliseconds).replies
            })
        else { return checks }
        for (place, own) in Dictionary(grouping: probes.indices, by: { probes[$0].check }) {
            checks[place].take(own.compactMap { replies[$0] })
        }
        return checks
    }
}
