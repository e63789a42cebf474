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
        ingress =
            lists[.networks].list.first { $0["Ingress"] == true }.map(SwarmSpecs.network) ?? .null
        let own = nodes.list.first { $0["ID"] == info["Swarm"]?["NodeID"] }
        var swarm = shown.only("ID", "DefaultAddrPool", "SubnetSize", "DataPathPort")
        swarm["Spec"] = shown["Spec"]?.only("Labels", "Orchestration", "Raft", "Dispatcher")
        for label in shown["Spec"]?["Labels"]?.objectValue ?? []
        where label.key.hasPrefix(AddedPlacement.labelPrefix) {
            swarm["Spec"]?["Labels"]?[label.key] = nil
        }
        swarm["Spec"]?["CAConfig"] = shown["Spec"]?["CAConfig"]?.only("NodeCertExpiry")
        (swarm["NodeID"], swarm["Addr"]) = (own?["ID"], own?["ManagerStatus"]?["Addr"])
        self.swarm = swarm
        let all = nodes.list.map(Self.node)
        // A machine that has left and joined again has a second record.
        self.nodes = all.filter { node in
            node["State"] == "ready"
                || !all.contains { $0["State"] == "ready" && $0["Hostname"] == node["Hostname"] }
        }
        let networks = names.merging(
            lists[.networks].list.map {
                ($0["Id"]?.stringValue ?? "", $0["Name"]?.stringValue ?? "")
            }
        ) { $1 }
        let byService = Dictionary(grouping: tasks.list) { $0["ServiceID"] }
        history = .object(
            lists[.services].list.map { service in
                let name = service["Spec"].flatMap(SwarmSpecs.name) ?? ""
                var history = Self.history(of: service, byService[service["ID"]] ?? [])
                history["PreviousSpec"] = service["PreviousSpec"].map {
                    SwarmSpecs.naming(networks, in: $0)
                }
                let ready = self.nodes.filter { $0["State"] == "ready" }.map { $0["ID"] }
                let running =
                    byService[service["ID"]]?.count {
                        $0.state == "running" && $0["DesiredState"] == "running"
                            && ready.contains($0["NodeID"])
                    } ?? 0
                if running > 0 { history["Running"] = .integer(running) }
                return JSONMember(name, history)
            }
        )
    }

    private static func node(_ shown: JSONValue) -> JSONValue {
        var node = shown["Spec"]?.only("Labels", "Role", "Availability") ?? [:]
        (node["ID"], node["Hostname"]) = (shown["ID"], shown["Description"]?["Hostname"])
        if node["Labels"]?[DockerFreeze.label] != nil {
            node["Labels"]?[DockerFreeze.label] = nil
            node["Availability"] = "active"
        }
        node["State"] = shown["Status"]?["State"]
        // The leader's own status may have no address.
        let advertised = shown["ManagerStatus"]?["Addr"]?.stringValue.map { address in
            address.prefix(upTo: address.lastIndex(of: ":") ?? address.endIndex)
                .filter { !"[]".contains($0) }
        }
        node["Addr"] = advertised.map { .string($0) } ?? shown["Status"]?["Addr"]
        return node
    }

    /// One task for each slot or node that has data or has ended.
    private static func history(of service: JSONValue, _ tasks: [JSONValue]) -> JSONValue {
        let mode = service["Spec"]?["Mode"]
        let isByNode = mode?["Global"] != nil || mode?["GlobalJob"] != nil
        let hasData = !isByNode && !(service["Spec"]?.mounts ?? []).isEmpty
        let tasks = tasks.filter { $0["DesiredState"] != "remove" }
        var places = Dictionary(grouping: tasks) { isByNode ? $0["NodeID"] : $0["Slot"] }
        // After a scale-down, the history still has slots that must not take the place of live ones.
        let live = places.filter {
            $0.value.contains { ["ready", "running"].contains($0["DesiredState"]) }
        }
        if !live.isEmpty, live.count >= mode?["Replicated"]?["Replicas"]?.intValue ?? .max {
            places = live
        }
        let kept = places.values.compactMap { tasks -> JSONValue? in
            let tasks = tasks.sorted { $0.creation < $1.creation }
            // A successor that is only prepared may be on another node.
            let started = tasks.filter {
                $0["Status"]?["ContainerStatus"]?["ContainerID"]?.stringValue ?? "" != ""
                    && ["starting", "running", "complete", "failed", "shutdown"].contains($0.state)
            }
            guard let last = started.last(where: { $0.state == "running" }) ?? started.last else {
                return nil
            }
            let hasEnded =
                last == tasks.last && ["complete", "failed"].contains(last.state)
                && last["JobIteration"] == service["JobStatus"]?["JobIteration"]
            guard hasEnded || hasData else { return nil }
            var task = last.only("ID", "NodeID", "Slot")
            task["State"] = hasEnded ? .string(last.state) : nil
            return task
        }
        return [
            "Tasks": .array(
                kept.sorted { $0["ID"]?.stringValue ?? "" < $1["ID"]?.stringValue ?? "" }
            ),
            "Ports": service["Endpoint"]?["Ports"] ?? [],
        ]
    }

    /// Adds what only the manager's files have, and a note for everything that is in doubt.
    mutating func takeCredentials(
        of lists: [SwarmSpecs.Kind: JSONValue],
        from directory: DockerSwarmDirectory,
        unlockKey: String
    ) {
        var versions: [String: UInt64] = [:]
        for object in lists[.secrets].list + lists[.services].list {
            let version = object["Version"]?["Index"]?.intValue.map { UInt64(clamping: $0) }
            versions[object["ID"]?.stringValue ?? ""] = version
        }
        var found: SwarmKitSecrets?
        do {
            found = try directory.secrets(versions: versions, unlockKey: unlockKey)
        } catch {
            notes.append("secrets and registry passwords cannot be read: \(error)")
        }
        var (values, auths): (JSONValue, JSONValue) = ([:], [:])
        for (id, name) in lists[.secrets].list.map(\.idAndName) {
            values[name] = found?.secrets[id].map { .string(Base64.encode($0)) }
        }
        for (id, name) in lists[.services].list.map(\.idAndName) {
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

    /// The volumes and bind mounts of a service's spec.
    var mounts: [JSONValue] {
        self["TaskTemplate"]?["ContainerSpec"]?["Mounts"].list.filter { $0["Type"] != "tmpfs" }
            ?? []
    }

    /// An object with only these members.
    func only(_ keys: String...) -> JSONValue {
        .object(keys.compactMap { key in self[key].map { JSONMember(key, $0) } })
    }

    fileprivate var idAndName: (String, String) {
        (self["ID"]?.stringValue ?? "", self["Spec"].flatMap(SwarmSpecs.name) ?? "")
    }

    fileprivate var state: String { self["Status"]?["State"]?.stringValue ?? "" }

    /// Sorts like the time; Docker writes it in UTC, without zeros at the end.
    fileprivate var creation: Substring { (self["CreatedAt"]?.stringValue ?? "").dropLast() }
}

extension JSONValue? {
    /// The elements of an array; none for any other value, or without one.
    var list: [JSONValue] { self?.arrayValue ?? [] }
}
