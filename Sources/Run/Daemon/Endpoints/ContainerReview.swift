import Base
import Containers
import LinuxSystem
import Logging
import Names

/// Compares endpoints and sandboxes with the containers that they were added for.
enum ContainerReview {
    /// Marks the new endpoints that have an address of the container that they are tied to.
    static func markContainers(among endpoints: inout [Endpoint], _ state: borrowing ControlState) {
        var known: [Tie: [IPAddress]] = [:]
        for index in endpoints.indices where endpoints[index].target == nil {
            let tie = endpoints[index].tie
            let own = known[tie] ?? containerAddresses(of: tie, state) ?? []
            known[tie] = own
            endpoints[index].isContainer =
                !own.isEmpty && endpoints[index].addresses.allSatisfy(own.contains)
        }
    }

    /// Reads a subject again, and follows what has changed.
    static func review(_ subject: ReviewSchedule.Subject, _ state: inout ControlState) {
        switch subject {
        case .endpoint(let id): followAddresses(of: id, &state)
        case .overlay(let name): HandmadeOverlays.reviewOverlay(name, &state)
        case .machine:
            guard let all = try? NetworkInterfaces.addresses().map(\.address),
                all != state.publication.machineAddresses
            else { return }
            state.publication.machineAddresses = all
            let listeners = state.registry.sandboxes.values.filter(\.place.isExposed).map(\.name)
            state.publication.publish(
                viewsOf: listeners,
                of: state.registry,
                state.keeper,
                to: state.server
            )
        case .files(let name):
            guard let digest = state.registry.sandboxes[name].flatMap(SandboxFiles.digest),
                digest != state.upkeep.digests[name]
            else { return }
            state.keeper.handle(.filesChanged(name), at: Clock.now())
            state.runKeeper()
        }
    }

    private static func followAddresses(of id: String, _ state: inout ControlState) {
        guard let endpoint = state.registry.endpoints[id], endpoint.isContainer,
            let current = containerAddresses(of: endpoint.tie, state),
            let moved = endpoint.following(
                current,
                blocks: state.registry.networks[endpoint.network]?.subnets ?? []
            )
        else { return }
        state.logger.info(
            "a container's addresses have changed",
            metadata: ["name": "\(moved.name)", "addresses": "\(moved.addresses)"]
        )
        // A change that is stored later cannot fail.
        try? state.save([.removeEndpoint(id), .addEndpoints([moved])], .eventual)
    }

    /// Nil if the tie is to no container, or if its addresses cannot be read.
    private static func containerAddresses(
        of tie: Tie,
        _ state: borrowing ControlState
    ) -> [IPAddress]? {
        let path: String
        switch tie {
        case .sandbox(let name): path = state.registry.sandboxes[name]?.place.namespacePath ?? ""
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
