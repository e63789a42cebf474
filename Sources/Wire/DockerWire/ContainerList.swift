package import JSONWire
import Overlay
import SwarmCore

/// A request of `docker ps`: the engine lists, and this node filters by what only it knows.
package struct ContainerList: Sendable {
    private static let ownFilters = ["network", "publish", "expose", "is-task"]

    /// The query for the engine.
    package private(set) var query: [(name: String, value: String)]
    private let filters: Filters
    /// The engine's own limit would count pause containers.
    private let limit: Int

    /// Throws: `DockerFault` for an invalid filter.
    package init(_ request: DockerRequest) throws(DockerFault) {
        filters = try Filters(request, allowed: nil)
        for text in filters.values("publish") + filters.values("expose")
        where PortBinding.ports(text) == nil {
            throw DockerFault(400, "invalid filter: \(text) is not a port or a range of ports")
        }
        for text in filters.values("is-task") where !["true", "1", "false", "0"].contains(text) {
            throw DockerFault(400, "invalid filter 'is-task=\(text)'")
        }
        query = request.query.filter { $0.name != "filters" }
        query.append(("filters", filters.text(without: Self.ownFilters)))
        limit = request.parameter("limit").flatMap { Int($0) }.flatMap { $0 > 0 ? $0 : nil } ?? .max
        if limit == .max { return }
        query = query.filter { !["limit", "all"].contains($0.name) } + [("all", "1")]
    }

    /// The reply for the engine's list.
    ///
    /// `pauses`: listed pause containers. `exposed`: the ports of images, by their ids.
    package func reply(
        _ listed: [JSONValue],
        _ containers: LocalContainers,
        pauses: [JSONValue],
        exposed: [String: [String]]
    ) -> JSONValue {
        // Unordered: the result is a dictionary.
        let keys = pauses.flatMap { pause in
            let names = pause["Names"].texts.map { String($0.dropFirst()) }
            return (names + [pause["Id"]?.stringValue ?? ""]).map { ($0, pause) }
        }
        let byID = Dictionary(keys) { first, _ in first }
        let described = listed.filter { !LocalContainers.isPause($0) }.map { container in
            containers.describe(
                listed: container,
                pause: containers.pause(of: container).flatMap { byID[$0] },
                exposed: exposed[container["ImageID"]?.stringValue ?? ""] ?? []
            )
        }
        return filtered(described)
    }

    func filtered(_ all: [JSONValue]) -> JSONValue {
        .array(Array(all.filter(admits).prefix(limit)))
    }

    private func admits(_ container: JSONValue) -> Bool {
        let networks = container["NetworkSettings"]?["Networks"]?.objectValue ?? []
        let isTask = container["Labels"]?[ContainerLabel.task] != nil
        let isOnNetwork = filters.admits("network") { text in
            networks.contains { network in
                network.key == text
                    || network.value["NetworkID"]?.stringValue?.hasPrefix(text) == true
            }
        }
        return isOnNetwork && admitsPorts(of: container)
            && filters.admits("is-task") { ["true", "1"].contains($0) == isTask }
    }

    /// As in dockerd, one port that passes either filter is enough.
    private func admitsPorts(of container: JSONValue) -> Bool {
        let wanted = [("publish", "PublicPort"), ("expose", "PrivatePort")].flatMap { filter, key in
            filters.values(filter).compactMap(PortBinding.ports).map { (key, $0.0, $0.1) }
        }
        return wanted.isEmpty
            || (container["Ports"]?.arrayValue ?? []).contains { port in
                wanted.contains { key, range, transport in
                    port["Type"]?.stringValue == transport.rawValue
                        && port[key]?.intValue.map { range.contains(UInt16(clamping: $0)) } == true
                }
            }
    }
}
