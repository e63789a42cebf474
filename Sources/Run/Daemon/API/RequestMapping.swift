import Base
import Containers
import HTTPAPI
import LinuxSystem
import Names

/// Converts requests of the API and the configuration file to values of Core, and back.
enum RequestMapping {
    static func freshID() -> String {
        (KernelRandom.uint64() >> 16).hexadecimal(digits: EndpointAddition.generatedIDDigits)
    }

    /// Throws: `SystemError` if a process in the request cannot be inspected.
    static func sandbox(
        _ request: SandboxRequest,
        origin: Origin
    ) throws(SystemError) -> Sandbox {
        let place: Sandbox.Place
        switch request.place {
        case .netns(let path):
            // Pids are reused, so store the process's start time and namespace.
            place =
                if let pid = process(ofNamespace: path) { try process(pid) } else {
                    .namespace(path: path)
                }
        case .pid(let number):
            place = try process(Int32(number))
        case .listen(let endpoint):
            place = .address(endpoint)
        }
        var result = sandbox(request, at: place, origin: origin)
        if result.owner == nil { result.adaptToEngine() }
        return result
    }

    private static func process(_ pid: Int32) throws(SystemError) -> Sandbox.Place {
        .process(
            pid: pid,
            startTime: try ProcessWatch.startTime(pid: pid),
            inode: try FileIdentity(path: "/proc/\(pid)/ns/net").inode
        )
    }

    /// The pid in a path such as `/proc/42/ns/net`.
    private static func process(ofNamespace path: String) -> Int32? {
        let parts = path.split(separator: "/")
        guard parts.count == 4, parts[0] == "proc", parts[2...] == ["ns", "net"] else { return nil }
        return Int32(parts[1])
    }

    static func sandbox(
        _ request: SandboxRequest,
        at place: Sandbox.Place,
        origin: Origin
    ) -> Sandbox {
        var sandbox = Sandbox(
            name: request.name,
            place: place,
            networks: request.networks.map(name)
        )
        sandbox.upstreams = request.upstreams
        sandbox.allow = request.allow
        sandbox.isInternal = request.isInternal
        sandbox.redirect = request.redirect
        sandbox.files = request.files
        sandbox.owner = request.owner
        sandbox.origin = origin
        return sandbox
    }

    /// `id` is used if the request has none.
    static func endpoint(
        _ request: EndpointRequest,
        id: String,
        origin: Origin,
        startTime: UInt64?,
        at now: Moment
    ) throws(SystemError) -> Endpoint {
        var endpoint = Endpoint(
            id: request.id ?? id,
            network: name(request.network),
            name: name(request.name)
        )
        // `db.lab.test` on `lab.test` means `db`; a container's name is taken as it is.
        let network = endpoint.network
        func short(_ text: String) -> DomainName {
            let whole = name(text)
            return whole.relative(to: network).flatMap {
                $0.isRoot || request.isOfContainer ? nil : $0
            } ?? whole
        }
        endpoint.name = short(request.name)
        endpoint.target = request.target.map(name)
        endpoint.ipv4 = request.ip
        endpoint.ipv6 = request.ip6
        endpoint.service = request.service.map {
            ServiceMembership(
                name: short($0),
                id: request.serviceID,
                vip4: request.vip,
                vip6: request.vip6
            )
        }
        endpoint.aliases = request.aliases.map(name)
        endpoint.taskAliases = request.taskAliases.map(name)
        endpoint.containerID = request.containerID
        endpoint.ports = request.ports
        endpoint.check = request.check
        endpoint.origin = origin
        endpoint.addedAt = now
        switch request.tie {
        case .none: endpoint.tie = .static
        case .sandbox(let sandbox): endpoint.tie = .sandbox(sandbox)
        case .pid(let number):
            let pid = Int32(number)
            let started =
                if let startTime { startTime } else {
                    try ProcessWatch.startTime(pid: pid)
                }
            endpoint.tie = .process(pid: pid, startTime: started)
        case .ttl(let seconds):
            endpoint.tie = .timeToLive(
                seconds: UInt32(seconds),
                until: now.advanced(milliseconds: UInt64(seconds) * 1000)
            )
        }
        return endpoint
    }

    static func change(_ attach: NetworkAttach, origin: Origin) -> Change {
        .attach(name(attach.name), subnets: attach.subnets, origin: origin)
    }

    /// Converts a name that the request's reader has validated.
    static func name(_ text: String) -> DomainName {
        guard let name = try? DomainName(text) else {
            preconditionFailure("the request's reader lets only domain names through: \(text)")
        }
        return name
    }

    static func request(_ sandbox: Sandbox) -> SandboxRequest {
        let place: SandboxRequest.Place
        switch sandbox.place {
        case .namespace(let path): place = .netns(path)
        case .process(let pid, _, _): place = .pid(Int(pid))
        case .address(let endpoint): place = .listen(endpoint)
        }
        var request = SandboxRequest(
            name: sandbox.name,
            place: place,
            networks: sandbox.networks.map { "\($0)" }
        )
        request.upstreams = sandbox.upstreams
        request.allow = sandbox.allow
        request.isInternal = sandbox.isInternal
        request.redirect = sandbox.redirect
        request.files = sandbox.files
        request.owner = sandbox.owner
        return request
    }

    static func request(_ endpoint: Endpoint) -> EndpointRequest {
        var request = EndpointRequest(
            network: "\(endpoint.network)",
            name: "\(endpoint.name)"
        )
        request.id = endpoint.id
        request.ip = endpoint.ipv4
        request.ip6 = endpoint.ipv6
        request.findsAddress = !endpoint.leadsSomewhere
        request.target = endpoint.target.map { "\($0)" }
        request.service = endpoint.service.map { "\($0.name)" }
        request.serviceID = endpoint.service?.id
        request.vip = endpoint.service?.vip4
        request.vip6 = endpoint.service?.vip6
        request.aliases = endpoint.aliases.map { "\($0)" }
        request.taskAliases = endpoint.taskAliases.map { "\($0)" }
        request.containerID = endpoint.containerID
        request.ports = endpoint.ports
        request.check = endpoint.check
        switch endpoint.tie {
        case .static: request.tie = .none
        case .sandbox(let name): request.tie = .sandbox(name)
        case .process(let pid, _): request.tie = .pid(Int(pid))
        case .timeToLive(let seconds, _): request.tie = .ttl(Int(seconds))
        }
        return request
    }
}
