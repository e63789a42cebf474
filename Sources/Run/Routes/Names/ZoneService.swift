import Base
package import DockerWire
import HTTPAPI
package import JSONWire
import Names
package import Node
import SwarmCore
import Synchronization
import Waiting

/// Serves the zone for clients outside while this node is a manager.
///
/// It compares the state and gossip's members with what it serves, and needs no leader for that.
package final class ZoneService: Sendable {
    private static let pause = Duration.milliseconds(200)

    private struct Served: Equatable {
        let settings: ZoneSettings
        let address: SocketEndpoint
        let facts: ZoneFacts
        let alive: Set<IPAddress>
    }

    private struct State {
        var served: Served?
        /// The index of the state that `served` is from.
        var applied = Version.zero
        /// Why the address could not be opened, and when to try again.
        var failure: (text: String, retry: ContinuousClock.Instant)?
        var clash: String?
    }

    private let state = Mutex(State())

    /// Begins without a zone.
    package init() {}

    /// Empty unless clients cannot reach the zone.
    package var problems: [NodeProblem] {
        state.withLock { state in
            guard let why = state.clash ?? state.failure?.text, let address = state.served?.address
            else {
                return []
            }
            let text = "dns.external: cannot serve the zone at \(address): \(why)"
            return [NodeProblem(.node, "\(text); free that port, or set dns.external.listen")]
        }
    }

    /// Follows the configuration until its task is cancelled.
    package func run(on node: any LocalNode, _ host: any NameHost) async {
        var following: Task<Void, Never>?
        for await settings in host.zoneSettings() {
            following?.cancel()
            await following?.value
            following = Task {
                await compare(settings, node, host)
                // Only a cancellation ends the sleep early.
                while settings != nil, (try? await Task.sleep(for: Self.pause)) != nil {
                    await compare(settings, node, host)
                }
            }
        }
        following?.cancel()
    }

    private func compare(
        _ settings: ZoneSettings?,
        _ node: any LocalNode,
        _ host: any NameHost
    ) async {
        let (old, parts) = (state.withLock { $0 }, node.running)
        // A manager without a state would deny every name.
        guard let settings, let cluster = parts.manager?.state, let member = parts.member,
            cluster.node(member.id) != nil, let own = member.host
        else {
            if old.served != nil, (try? await host.serve(nil)) != nil {
                state.withLock { $0 = State() }
            }
            return
        }
        let known =
            old.applied == cluster.applied && old.served?.settings == settings
            ? old.served?.facts : nil
        let new = Served(
            settings: settings,
            address: settings.listen ?? SocketEndpoint(address: own, port: 53),
            facts: known ?? ZoneFacts(cluster, zone: settings.zone, own: member.id),
            alive: await host.liveMembers().union([own])
        )
        var next = State(
            served: new,
            applied: cluster.applied,
            failure: old.failure,
            clash: new.facts.clash(at: new.address, on: member.id)
        )
        if new != old.served || old.failure.map({ $0.retry <= .now }) == true {
            do {
                let names = await onThread { SwarmZone(new.facts, alive: new.alive).records }
                try await host.serve((names, settings, new.address))
                next.failure = nil
            } catch {
                next.failure = ("\(error)", .now + .seconds(2))
            }
        }
        state.withLock { [next] in $0 = next }
    }

    /// How the zone answers a query; nil for a name outside of it.
    func report(of name: DomainName, _ type: RecordType) -> ExplainReport? {
        guard let served = state.withLock({ $0.served }), name.isAtOrBelow(served.settings.zone)
        else {
            return nil
        }
        let zone = SwarmZone(served.facts, alive: served.alive)
        let names = zone.records
        let set = names[name]?.first { $0.type == type }
        let exists = names.keys.contains { $0.isAtOrBelow(name) }
        return ExplainReport(
            name: "\(name)",
            type: "\(type)",
            sandbox: "the zone \(served.settings.zone)",
            steps: [
                .init("server", problems.first?.text ?? "this manager answers at \(served.address)")
            ]
                + zone.reasons(for: name).map { .init($0.what, $0.detail) },
            verdict: set != nil ? .answer : exists ? .noData : .nxDomain,
            rcode: exists ? "NOERROR" : "NXDOMAIN",
            answers: set.map { set in set.data.map { "\(name). \(set.ttl) IN \(type) \($0.text)" } }
                ?? []
        )
    }

    /// The document of `waggle explain` without `--from`.
    package func explanation(of text: String, type: String) throws(DockerFault) -> JSONValue {
        guard let name = try? DomainName(text), let type = RecordType(type == "" ? "A" : type)
        else {
            throw DockerFault(400, "expected a domain name and a record type")
        }
        guard let report = report(of: name, type) else {
            throw DockerFault(
                400,
                "\(name) is not in a zone that this node serves; name the container that asks with --from"
            )
        }
        return report.json
    }
}
