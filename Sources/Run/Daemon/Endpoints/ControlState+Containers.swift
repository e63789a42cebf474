import Base
import Containers
import LinuxSystem
import Logging
import Names

/// Compares endpoints and sandboxes with the containers that they were added for.
extension ControlState {
    /// Marks the new endpoints that have an address of the container that they are tied to.
    func markContainers(among endpoints: inout [Endpoint]) {
        var known: [Tie: [IPAddress]] = [:]
        for index in endpoints.indices {
            let tie = endpoints[index].tie
            let own = known[tie] ?? containerAddresses(of: tie) ?? []
            known[tie] = own
            endpoints[index].isContainer =
                !own.isEmpty && endpoints[index].addresses.allSatisfy(own.contains)
        }
    }

    /// Reads a subject again, and follows what has changed.
    mutating func review(_ subject: ReviewSchedule.Subject) {
        switch subject {
        case .endpoint(let id): followAddresses(of: id)
        case .overlay(let name): reviewOverlay(name)
        case .machine:
            guard let all = try? NetworkInterfaces.addresses().map(\.address),
                all != publication.machineAddresses
            else { return }
            publication.machineAddresses = all
            let listeners = registry.sandboxes.values.filter(\.place.isExposed).map(\.name)
            publication.publish(viewsOf: listeners, of: registry, keeper, to: server)
        case .files(let name):
            guard let digest = registry.sandboxes[name].flatMap(SandboxFiles.digest),
                digest != upkeep.digests[name]
            else { return }
            keeper.handle(.filesChanged(name), at: Clock.now())
            runKeeper()
        }
    }

    private mutating func followAddresses(of id: String) {
        guard let endpoint = registry.endpoints[id], endpoint.isContainer,
            let current = containerAddresses(of: endpoint.tie),
            let moved = endpoint.following(
                current,
                blocks: registry.networks[endpoint.network]?.subnets ?? []
            )
        else { return }
        logger.info(
            "a container's addresses have changed",
            metadata: ["name": "\(moved.name)", "addresses": "\(moved.addresses)"]
        )
        // A change that is stored later cannot fail.
        try? save([.removeEndpoint(id), .addEndpoints([moved])], .eventual)
    }

    /// Nil if the tie is to no container, or if its addresses cannot be read.
    private func containerAddresses(of tie: Tie) -> [IPAddress]? {
        let path: String
        switch tie {
        case .sandbox(let name): path = registry.sandboxes[name]?.place.namespacePath ?? ""
        case .process(let pid, _): path = "/proc/\(pid)/ns/net"
        case .static, .timeToLive: return nil
        }
        guard let identity = try? FileIdentity(path: path),
            identity != (try? FileIdentity(path: "/proc/self/ns/net"))
        else { return nil }
        return try? NetworkNamespace.inside(path: path) { () throws(SystemError) in
            try NetworkInterfaces.addresses().map(\.address)
        }
    }
}
