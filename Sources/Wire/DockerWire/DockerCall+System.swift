import JSONWire
import SwarmCore

/// `/_ping`, `/version` and `/info`.
extension DockerCall {
    func ping() -> DockerAnswer {
        var reply = DockerReply(.text("OK"))
        reply.headers = [
            .init("Cache-Control", "no-cache, no-store, must-revalidate"),
            .init("Pragma", "no-cache"), .init("Swarm", pingState),
        ]
        reply.headers += node.machine.engineHeaders
        return .reply(reply)
    }

    private var pingState: String {
        switch node.membership {
        case .inactive: "inactive"
        case .pending: "pending"
        case .worker: "active/worker"
        case .manager: "active/manager"
        case .locked: "locked"
        }
    }

    /// The engine's answer, with this node's range of API versions and its own component.
    func version() -> DockerAnswer {
        let machine = node.machine
        return .merge(
            EngineMerge(patience: .seconds(3), commands: []) { engine, _ in
                var version =
                    engine.flatMap { $0.status == 200 ? $0.json : nil } ?? machine.versions
                var components = version["Components"]?.arrayValue ?? []
                for (key, value) in [
                    ("ApiVersion", machine.apiVersion), ("MinAPIVersion", .oldest),
                ] {
                    version[key] = .string("\(value)")
                    if let place = components.firstIndex(where: { $0["Name"] == "Engine" }) {
                        components[place]["Details"]?[key] = .string("\(value)")
                    }
                }
                let own = [
                    ("Container engine", machine.engineVersion), ("Waggle", machine.version),
                ]
                for (name, number) in own where number != "" {
                    components.append([
                        "Name": .string(name), "Version": .string(number), "Details": [:],
                    ])
                }
                version["Components"] = .array(components)
                version["Platform"] = ["Name": "Waggle"]
                return .json(version)
            }
        )
    }

    /// The engine's answer with this node's swarm; never an error, since clients ask it first.
    func info() -> DockerAnswer {
        let swarm = swarmInfo
        let machine = node.machine
        let warnings = warnings
        let time = seed.time
        return .merge(
            EngineMerge(patience: .seconds(3), commands: []) { engine, _ in
                var info =
                    engine?.status == 200
                    ? engine?.json ?? machine.json(at: time) : machine.json(at: time)
                info["Swarm"] = swarm
                let others = info["Warnings"]?.arrayValue ?? []
                let all = warnings.map { JSONValue.string($0) } + others
                info["Warnings"] = all.isEmpty ? .null : .array(all)
                return .json(info)
            }
        )
    }

    private var swarmInfo: JSONValue {
        var out = ObjectWriter()
        out.add("NodeID", .string(node.id?.description ?? ""))
        out.add("NodeAddr", .string(node.address))
        out.add("LocalNodeState", .string(localState))
        out.add("ControlAvailable", .bool(node.membership == .manager))
        out.add("Error", .string(problem))
        out.add(
            "RemoteManagers",
            node.managers.isEmpty
                ? .null
                : .array(
                    node.managers.map { (manager) -> JSONValue in
                        ["NodeID": .string("\(manager.id)"), "Addr": .string(manager.address)]
                    }
                )
        )
        guard node.membership == .manager, let cluster = state.cluster?.value else {
            return out.value
        }
        let nodes = state.allNodes
        out.add("Nodes", .integer(nodes.count))
        out.add("Managers", .integer(nodes.count { $0.spec.desiredRole == .manager }))
        var inner = ObjectWriter()
        cluster.writeInfo(to: &inner, authority: node.authority)
        out.add("Cluster", inner.value)
        out.add(ifAny: "Warnings", managerWarnings.map { .string($0) })
        return out.value
    }

    private var localState: String {
        switch node.membership {
        case .inactive: "inactive"
        case .pending: "pending"
        case .worker, .manager: "active"
        case .locked: "locked"
        }
    }

    private var problem: String {
        switch node.membership {
        case .pending(let text): text
        case .locked: DockerNode.lockedText
        case .manager where !node.hasLeader && node.problem == "": DockerFault.noLeader.message
        default: node.problem
        }
    }

    private var warnings: [String] {
        let problem = node.taskProblem == "" ? node.machine.engineProblem : node.taskProblem
        return (problem == "" ? [] : ["WARNING: This node runs no tasks: \(problem)"])
            + node.problems.map { "WARNING: \($0)" } + managerWarnings
    }

    private var managerWarnings: [String] {
        guard node.membership == .manager else { return [] }
        let (count, reachable) = (node.managers.count, node.reachableCount)
        if count == 2 {
            return [
                "WARNING: Running Swarm in a two-manager configuration. This configuration "
                    + "provides\n         no fault tolerance, and poses a high risk to lose "
                    + "control over the cluster."
            ]
        }
        if count > 2, reachable == count / 2 + 1 {
            return [
                "WARNING: Only \(reachable) of \(count) managers can be reached. If another one "
                    + "fails,\n         the swarm cannot be changed until one is back."
            ]
        }
        return []
    }
}

extension DockerNode.Machine {
    /// What `docker version` shows without a container engine.
    fileprivate var versions: JSONValue {
        let details: JSONValue = [
            "Arch": .string(architecture), "Experimental": "false",
            "KernelVersion": .string(kernel), "Os": "linux",
        ]
        return [
            "Components": [["Name": "Engine", "Version": .string(version), "Details": details]],
            "Version": .string(version), "Os": "linux", "Arch": .string(architecture),
            "KernelVersion": .string(kernel),
        ]
    }

    /// What `docker info` shows without a container engine.
    fileprivate func json(at time: Timestamp) -> JSONValue {
        [
            "Containers": 0, "ContainersRunning": 0, "ContainersPaused": 0,
            "ContainersStopped": 0, "Images": 0, "SystemTime": .time(nanoseconds: time.nanoseconds),
            "KernelVersion": .string(kernel), "OperatingSystem": .string(operatingSystem),
            "OSType": "linux", "Architecture": .string(architecture),
            "NCPU": .integer(cpuCount), "MemTotal": .integer(memoryBytes), "Name": .string(name),
            "ServerVersion": .string(version),
        ]
    }
}
