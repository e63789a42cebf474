import Base
package import JSONWire
package import Names

/// Documents of the GET routes.
///
/// All keys are stable and always present; missing values are null. docs/reference/api.md shows each
/// document.

/// The document of `GET status`.
package struct StatusReport: Sendable, Hashable {
    /// The state of one part of the daemon.
    package enum Plane: String, Sendable, Hashable {
        case serving, off, failed
    }

    package var version: String
    package var nodeName: String
    package var names = Plane.serving
    package var gossip = Plane.off
    package var cluster = Plane.off
    package var swarm = Swarm()
    package var engine = Engine()
    package var sandboxCount = 0
    package var endpointCount = 0
    /// Endpoints of other nodes on networks that this node is attached to.
    package var remoteEndpointCount = 0
    package var networkCount = 0
    package var nameCount = 0
    package var uptimeSeconds = 0
    package var stateDirectory = ""
    package var socket = ""
    /// `waggle` or `docker`.
    package var profile = ""
    package var upstreams: [String] = []
    /// Increases with every change; for use in `?watch=`.
    package var index: UInt64 = 0
    /// One sentence each; empty without problems.
    package var problems: [String] = []
    /// On a manager, those of services and of nodes that are down.
    package var swarmProblems: [String] = []

    /// The node's part in a swarm.
    package struct Swarm: Sendable, Hashable {
        package struct Manager: Sendable, Hashable {
            package var name: String
            package var address: String
            package var isReachable: Bool

            package init(name: String, address: String, isReachable: Bool) {
                self.name = name
                self.address = address
                self.isReachable = isReachable
            }
        }

        /// `inactive`, `pending`, `active` or `locked`.
        package var state = "inactive"
        /// `manager` or `worker`; nil outside of a swarm.
        package var role: String?
        package var leader: String?
        package var managers: [Manager] = []
        /// Of this node.
        package var runningTasks = 0
        package var startingTasks = 0

        package init() {}

        var json: JSONValue {
            [
                "state": .string(state), "role": .optional(role), "leader": .optional(leader),
                "tasks": ["running": .integer(runningTasks), "starting": .integer(startingTasks)],
                "managers": .array(
                    managers.map { (manager) -> JSONValue in
                        [
                            "name": .string(manager.name), "address": .string(manager.address),
                            "reachable": .bool(manager.isReachable),
                        ]
                    }
                ),
            ]
        }
    }

    /// The container engine that runs this node's tasks.
    package struct Engine: Sendable, Hashable {
        package var socket: String?
        package var version: String?
        /// Why it runs no tasks.
        package var problem: String?

        package init() {}

        var json: JSONValue {
            [
                "socket": .optional(socket), "version": .optional(version),
                "problem": .optional(problem),
            ]
        }
    }

    package init(version: String, nodeName: String) {
        self.version = version
        self.nodeName = nodeName
    }

    package var json: JSONValue {
        [
            "version": .string(version),
            "node": ["name": .string(nodeName)],
            "planes": [
                "names": .string(names.rawValue), "gossip": .string(gossip.rawValue),
                "cluster": .string(cluster.rawValue),
            ],
            "cluster": swarm.json,
            "engine": engine.json,
            "counts": [
                "sandboxes": .integer(sandboxCount), "endpoints": .integer(endpointCount),
                "remoteEndpoints": .integer(remoteEndpointCount),
                "networks": .integer(networkCount), "names": .integer(nameCount),
            ],
            "uptimeSeconds": .integer(uptimeSeconds),
            "stateDirectory": .string(stateDirectory),
            "socket": .string(socket),
            "profile": .string(profile),
            "upstreams": .strings(upstreams),
            "index": .integer(index),
            "problems": .strings(problems), "swarmProblems": .strings(swarmProblems),
        ]
    }
}

/// One element of `GET sandboxes`.
package struct SandboxReport: Sendable, Hashable {
    package enum State: String, Sendable, Hashable {
        case serving, waiting, failed
    }

    package var request: SandboxRequest
    package var origin: Origin
    package var state: State
    /// Why the sandbox is not served.
    package var error: String?
    /// The address of its resolver, `127.0.0.11:53` in a namespace.
    package var address: String?
    /// The servers in its resolv.conf before the rewrite.
    package var foundUpstreams: [UpstreamChoice]
    /// The names of the endpoints that end with it, by which `--from` finds it.
    package var names: [String] = []

    package init(
        request: SandboxRequest,
        origin: Origin,
        state: State,
        error: String? = nil,
        address: String? = nil,
        foundUpstreams: [UpstreamChoice] = []
    ) {
        self.request = request
        self.origin = origin
        self.state = state
        self.error = error
        self.address = address
        self.foundUpstreams = foundUpstreams
    }

    package var json: JSONValue {
        var kind: JSONValue
        var netns = JSONValue.null
        var pid = JSONValue.null
        var listen = JSONValue.null
        switch request.place {
        case .netns(let path): (kind, netns) = ("netns", .string(path))
        case .pid(let id): (kind, pid) = ("pid", .integer(id))
        case .listen(let socket): (kind, listen) = ("listen", .string(socket.description))
        }
        var report: JSONValue = [
            "name": .string(request.name), "kind": kind, "netns": netns, "pid": pid,
            "listen": listen, "networks": .strings(request.networks),
            "upstreams": .array(request.upstreams.map { $0.json }),
            "allow": .strings(request.allow.map { $0.description }),
            "internal": .bool(request.isInternal), "redirect": .bool(request.redirect),
            "origin": .string(origin.rawValue), "state": .string(state.rawValue),
            "error": .optional(error), "address": .optional(address),
            "resolvConfUpstreams": .array(foundUpstreams.map { $0.json }),
        ]
        request.files.report(in: &report)
        return report
    }
}

/// One element of `GET endpoints`.
package struct EndpointReport: Sendable, Hashable {
    package var id: String
    package var request: EndpointRequest
    package var origin: Origin
    package var isDrained: Bool
    package var ageSeconds: Int
    /// Remaining seconds of an endpoint with a TTL.
    package var secondsLeft: Int?
    package var health: CheckResult?

    package init(
        id: String,
        request: EndpointRequest,
        origin: Origin,
        isDrained: Bool,
        ageSeconds: Int,
        secondsLeft: Int? = nil
    ) {
        self.id = id
        self.request = request
        self.origin = origin
        self.isDrained = isDrained
        self.ageSeconds = ageSeconds
        self.secondsLeft = secondsLeft
    }

    package var json: JSONValue {
        [
            "id": .string(id), "network": .string(request.network), "name": .string(request.name),
            "ip": .optional(request.ip?.description), "ip6": .optional(request.ip6?.description),
            "service": .optional(request.service), "serviceId": .optional(request.serviceID),
            "vip": .optional(request.vip?.description),
            "vip6": .optional(request.vip6?.description),
            "aliases": .strings(request.aliases), "taskAliases": .strings(request.taskAliases),
            "containerId": .optional(request.containerID),
            "ports": .strings(request.ports.map { $0.description }), "tie": tie,
            "target": .optional(request.target), "checkHost": .optional(request.check?.host),
            "check": .optional(request.check?.description),
            "checkInterval": request.check.map { .integer($0.intervalSeconds) } ?? .null,
            "failing": .bool(health?.isFailing ?? false), "lastCheck": .optional(health?.output),
            "drained": .bool(isDrained), "origin": .string(origin.rawValue),
            "ageSeconds": .integer(ageSeconds),
        ]
    }

    private var tie: JSONValue {
        switch request.tie {
        case .none: ["kind": "static"]
        case .sandbox(let name): ["kind": "sandbox", "sandbox": .string(name)]
        case .pid(let pid): ["kind": "pid", "pid": .integer(pid)]
        case .ttl(let seconds):
            [
                "kind": "ttl", "ttl": .integer(seconds),
                "secondsLeft": secondsLeft.map { .integer($0) } ?? .null,
            ]
        }
    }
}

/// One element of `GET networks`.
package struct NetworkReport: Sendable, Hashable {
    package var name: String
    package var isAttached: Bool
    package var subnets: [String]
    package var endpointCount: Int
    /// Endpoints of other nodes on this network.
    package var remoteEndpointCount: Int
    package var sandboxCount: Int
    package var nameCount: Int

    package init(
        name: String,
        isAttached: Bool,
        subnets: [String],
        endpointCount: Int,
        remoteEndpointCount: Int = 0,
        sandboxCount: Int,
        nameCount: Int
    ) {
        self.name = name
        self.isAttached = isAttached
        self.subnets = subnets
        self.endpointCount = endpointCount
        self.remoteEndpointCount = remoteEndpointCount
        self.sandboxCount = sandboxCount
        self.nameCount = nameCount
    }

    package var json: JSONValue {
        [
            "name": .string(name), "attached": .bool(isAttached), "subnets": .strings(subnets),
            "endpoints": .integer(endpointCount),
            "remoteEndpoints": .integer(remoteEndpointCount),
            "sandboxes": .integer(sandboxCount), "names": .integer(nameCount),
        ]
    }
}

/// One element of `GET records`: a name with one of its values.
package struct RecordReport: Sendable, Hashable {
    package var network: String
    package var name: String
    /// The mnemonic of the record type.
    package var type: String
    /// In presentation form.
    package var value: String
    package var ttlSeconds: Int
    /// The way a record reached this node.
    package enum Path: String, Sendable, Hashable {
        /// The record belongs to this node.
        case own
        /// A datagram, a stream with many entries, or an exchange of tables.
        case gossip, push, sync
    }

    /// The name of the node that owns the endpoint.
    package var owner: String
    package var path: Path
    /// Whether the record is not answered, because the service keeps other virtual addresses.
    package var isOverruled = false
    package var health: CheckResult?
    package var ageSeconds: Int
    package var isDrained: Bool
    /// Whether the endpoint depends on no sandbox, process or TTL.
    package var isStatic: Bool
    /// The id of the endpoint that provides the record; nil for a record of a zone file.
    package var endpoint: String?

    package init(
        network: String,
        name: String,
        type: String,
        value: String,
        ttlSeconds: Int,
        owner: String,
        path: Path = .own,
        ageSeconds: Int,
        isDrained: Bool,
        isStatic: Bool,
        endpoint: String?
    ) {
        self.network = network
        self.name = name
        self.type = type
        self.value = value
        self.ttlSeconds = ttlSeconds
        self.owner = owner
        self.path = path
        self.ageSeconds = ageSeconds
        self.isDrained = isDrained
        self.isStatic = isStatic
        self.endpoint = endpoint
    }

    package var json: JSONValue {
        [
            "network": .string(network), "name": .string(name), "type": .string(type),
            "value": .string(value), "ttl": .integer(ttlSeconds), "owner": .string(owner),
            "path": .string(path.rawValue),
            "ageSeconds": .integer(ageSeconds), "drained": .bool(isDrained),
            "static": .bool(isStatic), "overruled": .bool(isOverruled),
            "failing": .bool(health?.isFailing ?? false), "lastCheck": .optional(health?.output),
            "endpoint": .optional(endpoint),
        ]
    }
}

/// The document of `GET explain`: how a query is answered, step by step.
package struct ExplainReport: Sendable, Hashable {
    /// One step of the search and its result.
    package struct Step: Sendable, Hashable {
        package var what: String
        package var detail: String

        package init(_ what: String, _ detail: String) {
            self.what = what
            self.detail = detail
        }
    }

    /// The final decision.
    package enum Verdict: String, Sendable, Hashable {
        case answer
        /// An alias, whose target is looked up next.
        case alias
        case noData
        case nxDomain
        case refused
        case forward
        /// The query should be forwarded, but there is no upstream.
        case noUpstream

        /// The verdict in words.
        var words: String {
            switch self {
            case .answer, .alias, .refused, .forward: rawValue
            case .noData: "no data"
            case .nxDomain: "no such name"
            case .noUpstream: "no upstream"
            }
        }
    }

    package var name: String
    package var type: String
    package var sandbox: String
    package var steps: [Step]
    package var verdict: Verdict
    package var rcode: String
    /// Records in presentation form.
    package var answers: [String]

    package init(
        name: String,
        type: String,
        sandbox: String,
        steps: [Step],
        verdict: Verdict,
        rcode: String,
        answers: [String]
    ) {
        self.name = name
        self.type = type
        self.sandbox = sandbox
        self.steps = steps
        self.verdict = verdict
        self.rcode = rcode
        self.answers = answers
    }

    /// The report as text, one line per step.
    package var text: String {
        let width = steps.map { $0.what.count }.max() ?? 0
        var lines = ["\(name) \(type) in \(sandbox)"]
        for step in steps {
            let gap = String(repeating: " ", count: width - step.what.count + 2)
            lines.append("  \(step.what)\(gap)\(step.detail)")
        }
        lines.append("\(verdict.words), \(rcode)")
        lines += answers.map { "  \($0)" }
        return lines.joined(separator: "\n")
    }

    package var json: JSONValue {
        [
            "question": ["name": .string(name), "type": .string(type)],
            "sandbox": .string(sandbox),
            "steps": .array(
                steps.map { ["what": .string($0.what), "detail": .string($0.detail)] }
            ),
            "verdict": .string(verdict.rawValue), "rcode": .string(rcode),
            "answers": .strings(answers),
            "text": .string(text),
        ]
    }
}
