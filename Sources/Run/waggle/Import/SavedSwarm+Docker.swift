package import JSONWire
import SwarmKitWire

/// From the answers of Docker's API.
extension SavedSwarm {
    /// `names`: those of networks that are not in the list, by their ids.
    package init(
        _ lists: [SwarmSpecs.Kind: JSONValue],
        _ names: [String: String] = [:],
        swarm shown: JSONValue,
        info: JSONValue,
        nodes: JSONValue,
        tasks: JSONValue
    ) {
        self.init(specs: SwarmSpecs(lists, names))
        let (listed, nodes) = (
            [Docker.Network](reading: lists[.networks]), nodes.fields([Docker.Node].self)
        )
        ingress = listed.first(where: \.ingress).map(SwarmSpecs.network) ?? .null
        let own = nodes.first { [id = info.fields(Docker.Info.self).swarm.nodeID] in $0.id == id }
        var swarm = shown.only("ID", "DefaultAddrPool", "SubnetSize", "DataPathPort")
        swarm["Spec"] = shown["Spec"]?.only("Labels", "Orchestration", "Raft", "Dispatcher")
        for label in shown.fields(Docker.Swarm.self).spec.labels
        where label.key.hasPrefix(AddedPlacement.labelPrefix) {
            swarm["Spec"]?["Labels"]?[label.key] = nil
        }
        swarm["Spec"]?["CAConfig"] = shown["Spec"]?["CAConfig"]?.only("NodeCertExpiry")
        (swarm["NodeID"], swarm["Addr"]) = (
            own.map { .string($0.id) }, own?.managerStatus.addr.map { .string($0) }
        )
        self.swarm = swarm
        let ready = nodes.filter { $0.status.state == "ready" }
        // A machine that has left and joined again has a second record.
        self.nodes = nodes.filter { node in
            node.status.state == "ready"
                || !ready.contains { $0.description.hostname == node.description.hostname }
        }.map(Self.node)
        let networks = names.merging(listed.map { ($0.id, $0.name) }) { $1 }
        let byService = Dictionary(grouping: tasks.fields([Docker.Task].self), by: \.serviceID)
        let readyIDs = Set(ready.map(\.id))
        history = .object(
            [Docker.Service](reading: lists[.services]).map { service in
                let tasks = byService[service.id] ?? []
                var history = Self.history(of: service, tasks)
                history["PreviousSpec"] = service.previousSpec.map {
                    SwarmSpecs.naming(networks, in: $0.json)
                }
                let running = tasks.count {
                    $0.status.state == "running" && $0.desiredState == "running"
                        && readyIDs.contains($0.nodeID)
                }
                if running > 0 { history["Running"] = .integer(running) }
                return JSONMember(service.spec.name, history)
            }
        )
    }

    private static func node(_ shown: Docker.Node) -> JSONValue {
        var node = shown.spec.json.only("Labels", "Role", "Availability")
        (node["ID"], node["Hostname"]) = (
            .string(shown.id), shown.description.hostname.map { .string($0) }
        )
        if shown.spec.labels[DockerFreeze.label] != nil {
            node["Labels"]?[DockerFreeze.label] = nil
            node["Availability"] = "active"
        }
        node["State"] = .string(shown.status.state)
        // The leader's own status may have no address.
        let advertised: String? = shown.managerStatus.addr.map { address in
            address.prefix(upTo: address.lastIndex(of: ":") ?? address.endIndex).filter {
                !"[]".contains($0)
            }
        }
        node["Addr"] = (advertised ?? shown.status.addr).map { .string($0) }
        return node
    }

    /// One task for each slot or node that has data or has ended.
    private static func history(of service: Docker.Service, _ tasks: [Docker.Task]) -> JSONValue {
        let mode = service.spec.mode
        let isByNode = mode.global != nil || mode.globalJob != nil
        let hasData = !isByNode && !service.spec.mounts.isEmpty
        let tasks = tasks.filter { $0.desiredState != "remove" }
        var places = Dictionary(grouping: tasks) { isByNode ? $0.nodeID : "\($0.slot)" }
        // After a scale-down, the history still has slots that must not take the place of live ones.
        let live = places.filter { $0.value.contains(where: \.isWanted) }
        if !live.isEmpty, live.count >= mode.replicated?.replicas ?? .max { places = live }
        let kept = places.values.compactMap { tasks -> (id: String, json: JSONValue)? in
            // Docker writes times in UTC, without zeros at the end.
            let tasks = tasks.sorted { $0.createdAt.dropLast() < $1.createdAt.dropLast() }
            // A successor that is only prepared may be on another node.
            let started = tasks.filter {
                $0.status.containerStatus.containerID != ""
                    && ["starting", "running", "complete", "failed", "shutdown"].contains(
                        $0.status.state
                    )
            }
            guard let last = started.last(where: { $0.status.state == "running" }) ?? started.last
            else { return nil }
            let hasEnded =
                last.id == tasks.last?.id && ["complete", "failed"].contains(last.status.state)
                && last.jobIteration == service.jobStatus?.jobIteration
            guard hasEnded || hasData else { return nil }
            var task = last.json.only("ID", "NodeID", "Slot")
            task["State"] = hasEnded ? .string(last.status.state) : nil
            return (last.id, task)
        }
        return [
            "Tasks": .array(kept.sorted { $0.id < $1.id }.map(\.json)),
            "Ports": .array(service.endpoint.ports.map(\.json)),
        ]
    }

    /// Adds what only the manager's files have, and a note for everything that is in doubt.
    mutating func takeCredentials(
        of lists: [SwarmSpecs.Kind: JSONValue],
        from directory: DockerSwarmDirectory,
        unlockKey: String
    ) {
        var versions: [String: UInt64] = [:]
        let secrets = [Docker.Object](reading: lists[.secrets])
        let services = [Docker.Object](reading: lists[.services])
        for object in secrets + services {
            versions[object.id] = UInt64(clamping: object.version.index)
        }
        var found: SwarmKitSecrets?
        do {
            found = try directory.secrets(versions: versions, unlockKey: unlockKey)
        } catch {
            notes.append("secrets and registry passwords cannot be read: \(error)")
        }
        var (values, auths): (JSONValue, JSONValue) = ([:], [:])
        for (id, name) in secrets.map({ ($0.id, $0.spec.name) }) {
            values[name] = found?.secrets[id].map { .string(Base64.encode($0)) }
        }
        for (id, name) in services.map({ ($0.id, $0.spec.name) }) {
            guard let auth = found?.registryAuths[id] else {
                notes.append(
                    "service \(name): its registry password, if any, was not found; save again, or "
                        + "later run 'docker service update --with-registry-auth \(name)'"
                )
                continue
            }
            if auth != "" { auths[name] = .string(auth) }
        }
        credentials = ["Secrets": values, "RegistryAuths": auths, "UnlockKey": .string(unlockKey)]
    }
}

extension JSONValue {
    /// The elements of an array; none for any other value.
    var list: [JSONValue] { arrayValue ?? [] }

    /// Sets a label of a spec.
    mutating func setLabel(_ key: String, to value: String) {
        var labels = self["Labels"] ?? [:]
        labels[key] = .string(value)
        self["Labels"] = labels
    }

    /// An object with only these members.
    func only(_ keys: String...) -> JSONValue {
        .object(keys.compactMap { key in self[key].map { JSONMember(key, $0) } })
    }
}

extension JSONValue? {
    /// The elements of an array; none for any other value, or without one.
    var list: [JSONValue] { self?.arrayValue ?? [] }
}
