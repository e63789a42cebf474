package import JSONWire
import Overlay
package import SwarmCore

/// A request of `docker ps`: the engine lists, and this node filters by what only it knows.
package struct ContainerList: Sendable {
    private static let ownFilters = ["network", "publish", "expose", "is-task"]

    /// The query for the engine.
    package private(set) var query: [(name: String, value: String)]
    private var filters: Filters
    /// The engine's own limit would count containers that this node's filters leave out.
    private let limit: Int
    private let includesStopped: Bool
    /// The tasks that stand for replicas, if labels are filtered here.
    private var current: Set<String>?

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
        includesStopped = request.flag("all") || limit != .max || !filters.values("status").isEmpty
        if limit == .max { return }
        query = query.filter { !["limit", "all"].contains($0.name) } + [("all", "1")]
    }

    /// Lets filters by a task's id or name find the container that an earlier task has left to it.
    package mutating func findContainers(of assignment: Assignment) {
        func translated(_ text: String) -> String {
            guard let last = text.split(whereSeparator: { ".=$".contains($0) }).last,
                let origin = TaskID(last).flatMap({ assignment.tasks[$0]?.origin })
            else { return text }
            return text.replacing(last, with: "\(origin)")
        }
        for key in ["label", "name"]
        where filters.values(key).contains(where: { translated($0) != $0 }) {
            filters = filters.setting(key, to: filters.values(key).map(translated))
            query =
                query.filter { $0.name != "filters" } + [
                    ("filters", filters.text(without: Self.ownFilters))
                ]
        }
    }

    // MARK: Replicas of projects

    private var composeLabels: [String] {
        filters.values("label").filter { $0.hasPrefix("com.docker.compose.") }
    }

    /// Whether it filters by Compose's names or labels; `ProjectFilter` has the label of the project.
    package var asksForReplicas: Bool {
        let keys = composeLabels.map { String($0.prefix { $0 != "=" }) }
        return !keys.contains(ComposeLabel.project)
            && (!filters.values("name").isEmpty || keys.contains(ComposeLabel.service)
                || keys.contains(ComposeLabel.number))
    }

    /// Lets the engine also list the containers of these local replicas, where Compose's names and labels match.
    package mutating func include(_ replicas: [Replica]) {
        if replicas.isEmpty { return }
        let patterns = NamePatterns(filters.values("name"))
        // The name of a task's container ends with the id of its first task.
        let ids = replicas.filter { patterns.matches($0.name) }.map { "\($0.task.containerTask)" }
        let sent = filters.setting("name", to: filters.values("name") + ids)
            .setting("label", to: filters.values("label").filter { !composeLabels.contains($0) })
        query =
            query.filter { $0.name != "filters" } + [
                ("filters", sent.text(without: Self.ownFilters))
            ]
        current = composeLabels.isEmpty ? nil : Set(replicas.map { "\($0.task.containerTask)" })
    }

    /// A reply with those slots too that match, and whose task is not in it.
    package func adding(
        _ slots: [ProjectSlot],
        in state: ClusterState,
        to reply: JSONValue,
        at now: Timestamp
    ) -> JSONValue {
        let listed = reply.arrayValue ?? []
        let tasks = Set(listed.compactMap { $0["Labels"]?[ContainerLabel.task]?.stringValue })
        let others = slots.filter { slot in
            !(slot.task.map(state.tasks(sharingContainerWith:)) ?? []).contains {
                tasks.contains("\($0.id)")
            }
        }
        .map { SlotDescription($0, in: state) }
        .filter(SlotFilter(filters, includesStopped: includesStopped).admits)
        return filtered(listed + others.map { $0.listed(at: now) })
    }

    /// What is shown is what is filtered; of a replica's containers, only the current one has Waggle's labels to match.
    private func admitsLabels(of shown: JSONValue, _ own: JSONValue) -> Bool {
        func admits(_ container: JSONValue) -> Bool {
            var labels = Labels()
            for label in container["Labels"]?.objectValue ?? [] {
                labels[label.key] = label.value.stringValue
            }
            return filters.setting("label", to: composeLabels).admits(labels: labels)
        }
        guard let current else { return true }
        return admits(shown)
            && (admits(own)
                || current.contains(own["Labels"]?[ContainerLabel.task]?.stringValue ?? ""))
    }

    // MARK: The reply

    /// The reply for the engine's list.
    ///
    /// `exposed`: the ports of images, by their ids.
    package func reply(
        _ listed: [JSONValue],
        _ containers: LocalContainers,
        exposed: [String: [String]]
    ) -> JSONValue {
        let described = listed.compactMap { container in
            let shown = containers.describe(
                listed: container,
                exposed: exposed[container["ImageID"]?.stringValue ?? ""] ?? []
            )
            return admitsLabels(of: shown, container) ? Optional(shown) : .none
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
