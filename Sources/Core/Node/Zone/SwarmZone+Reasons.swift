package import Base
import Overlay
import SwarmCore

extension SwarmZone {
    /// Why each node is among the answers for a name, or is not.
    package func reasons(for asked: DomainName) -> [(what: String, detail: String)] {
        let labels = (asked.relative(to: facts.zone).map { "\($0)" } ?? "").split(separator: ".")
            .map { String($0) }
        let isPort = labels.count == 3 && labels[0].hasPrefix("_") && labels[1].hasPrefix("_")
        guard labels.count == 1 || isPort,
            let offer = facts.offers.first(where: {
                [$0.service.lowercased(), $0.hostName].contains(labels.last)
            })
        else {
            if data[asked] != nil || asked == facts.zone { return [] }
            if let host = facts.hosts.first(where: { name("\($0.hostname).node") == asked }) {
                return [(host.hostname, Self.dead)]
            }
            let similar = Spelling.nearest(
                to: labels.last ?? "",
                among: facts.offers.map(\.service)
            )
            let text =
                "it has only nodes, and services with a port that is published beyond loopback"
            return [("zone", text + (similar.map { "; a similar name exists: \($0)" } ?? ""))]
        }
        // Unordered: only a plan's ports are; these are an array.
        let ports = offer.ports.filter { port in
            !isPort
                || labels[1] == "_\(port.transport.rawValue)"
                    && (["\(port.number)"] + port.names).contains { labels[0] == "_\($0)" }
        }
        // Unordered: the same.
        let all = offer.ports.prefix(20).map {
            "_\($0.names.first ?? "\($0.number)")._\($0.transport.rawValue)"
        }
        let chosen = listed(for: ports)
        return [("ports", all.joined(separator: ", "))]
            + (ports.isEmpty
                ? [] : facts.hosts.prefix(50).map { ($0.hostname, reason($0, ports, chosen)) })
    }

    private static let dead = "left out: gossip does not reach it"

    private func reason(
        _ host: ZoneFacts.Host,
        _ wanted: [ZoneFacts.Port],
        _ chosen: [(host: ZoneFacts.Host, port: ZoneFacts.Port)]
    ) -> String {
        guard live.contains(host) else { return Self.dead }
        let own = wanted.filter { !addresses(of: host, for: $0).isEmpty }
        let worst = own.max { fitness(of: host, for: $0) < fitness(of: host, for: $1) }
        let fault = worst.flatMap { Self.text(fitness(of: host, for: $0), $0) }
        if let port = chosen.first(where: { $0.host == host })?.port,
            let address = addresses(of: host, for: port).first
        {
            return fault.map { "listed at \(address), since no node is better: \($0)" }
                ?? "answers at \(address)"
        }
        if let fault { return "left out: \(fault)" }
        if !wanted.contains(where: { $0.nodes?.contains(host.id) ?? host.isInMesh }) {
            return wanted.contains { $0.nodes == nil }
                ? "left out: it is not in the routing mesh" : "left out: it has no healthy task"
        }
        return host.published.isEmpty
            ? "left out: it has no address within its overlay.publish"
            : "left out: it has no address within the label waggle.publish"
    }

    private static func text(_ fitness: Fitness, _ port: ZoneFacts.Port) -> String? {
        switch fitness {
        case .works: nil
        case .drained: "it is drained"
        case .stopping: "its task is stopping"
        case .starting: "it has not set up its networks"
        case .booting: "it is booting"
        case .noTask: "it reaches no healthy task for port \(port.number), or too few of them"
        case .taken: "another program has port \(port.number)"
        }
    }
}
