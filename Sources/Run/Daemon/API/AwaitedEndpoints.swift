import Base
import HTTPAPI
import LinuxSystem
import Logging
import Names

/// Endpoints that are added once their containers have an address.
extension ControlState {
    /// Adds endpoints and returns their ids; those without an address are added once their
    /// containers have one.
    mutating func addOrAwait(
        _ requests: [EndpointRequest],
        mayReplace: Bool
    ) throws(Failure) -> [String] {
        guard requests.contains(where: \.findsAddress) else {
            return try add(requests, mayReplace: mayReplace)
        }
        var named = requests
        for index in named.indices where named[index].id == nil && named[index].findsAddress {
            named[index].id = RequestMapping.freshID()
        }
        let late = named.filter(\.findsAddress)
        for request in late {
            if case .sandbox(let name) = request.tie, registry.sandboxes[name] == nil {
                throw .refused(.noSandbox(name))
            }
        }
        let limit = AwaitedAddresses<EndpointRequest>.itemsMax
        guard upkeep.awaited.count + late.count <= limit else {
            throw .refused(.tooManyEndpoints(limit: limit))
        }
        let ready = named.indices.filter { !named[$0].findsAddress }
        for (index, id) in zip(ready, try add(ready.map { named[$0] }, mayReplace: mayReplace)) {
            named[index].id = id
        }
        for request in late {
            // A second call of the hook replaces its first request.
            _ = upkeep.awaited.remove {
                $0.tie == request.tie && $0.network == request.network && $0.name == request.name
            }
            upkeep.awaited.add([request], at: Clock.now())
        }
        return named.compactMap(\.id)
    }

    /// Looks into the namespaces of the containers.
    mutating func lookForAddresses(at now: Moment) {
        let places = registry.sandboxes
        let outcomes = upkeep.awaited.look(at: now) { request in
            switch request.tie {
            case .sandbox(let name): places[name].map { addresses(in: $0.place.namespacePath) }
            case .pid(let pid): addresses(in: "/proc/\(pid)/ns/net")
            case .none, .ttl: nil
            }
        }
        for outcome in outcomes {
            switch outcome {
            case .found(let request, let found): give(found, to: request)
            case .givenUp(let request):
                logger.error(
                    "a container got no address, and its name is not answered",
                    metadata: ["name": "\(request.name)"]
                )
            }
        }
    }

    private mutating func give(_ addresses: [IPAddress], to request: EndpointRequest) {
        var request = request
        request.findsAddress = false
        let blocks = registry.networks[RequestMapping.name(request.network)]?.subnets ?? []
        do {
            let v4 = try ContainerAddress.pick(addresses.filter { !$0.isV6 }, blocks: blocks)
            let v6 = try ContainerAddress.pick(addresses.filter(\.isV6), blocks: blocks)
            if case .v4(let address)? = v4 { request.ip = address }
            if case .v6(let address)? = v6 { request.ip6 = address }
            _ = try add([request])
        } catch {
            let why = (error as? Failure)?.message ?? "it has several addresses"
            logger.error(
                "a container's name is not answered",
                metadata: ["name": "\(request.name)", "error": "\(why)"]
            )
        }
    }
}

/// The IP addresses in a network namespace; empty if the namespace no longer exists.
private func addresses(in path: String) -> [IPAddress] {
    let found = try? NetworkNamespace.inside(path: path) { () throws(SystemError) in
        try NetworkInterfaces.addresses().map(\.address)
    }
    return found ?? []
}
