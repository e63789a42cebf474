package import Base
import LinuxSystem
import Overlay

/// Tries what tasks need of the kernel and of `nft`, in network namespaces of its own.
///
/// Versions do not tell: distributions add features to old kernels, and leave out modules.
package enum MachineFeatures {
    /// A kind of task that this machine cannot run.
    package struct Missing: Hashable, Sendable {
        /// Whether tasks on overlay networks run, unless they have ports of the routing mesh.
        package let isOnlyMesh: Bool
        /// The cause, and what to do.
        package let reason: Complaint

        package var complaint: Complaint {
            let tasks = isOnlyMesh ? "with ports of the routing mesh" : "on overlay networks"
            return "this node cannot run tasks \(tasks): \(reason)"
        }
    }

    /// Blocks for about a tenth of a second; `isRemapped`: whether the engine has `userns-remap`.
    ///
    /// `resolver` loads the rules of a resolver in the calling thread's namespace.
    ///
    /// Throws: if the trial itself is not possible, as without root or without `nft`, or is too slow.
    package static func missing(
        isRemapped: Bool,
        resolver: @escaping @Sendable () -> Complaint?
    ) throws -> Missing? {
        let start = Clock.now()
        let result = Result { try firstMissing(isRemapped: isRemapped, resolver: resolver) }
        // A program may have timed out, which says nothing about the kernel.
        if Clock.now().milliseconds(since: start) >= Program.defaultSeconds * 1000 {
            throw Complaint("it timed out", fix: "try again when the machine is less busy")
        }
        return try result.get()
    }

    private static func firstMissing(
        isRemapped: Bool,
        resolver: @escaping @Sendable () -> Complaint?
    ) throws -> Missing? {
        try HelperProgram("nft --version").run()
        let node = try Scratch(isRemapped: false)
        // An operator's own unit may forbid user namespaces; most of the trial does not depend on one.
        let task = try (try? Scratch(isRemapped: isRemapped)) ?? Scratch(isRemapped: false)
        let (nodePath, taskPath) = (node.path, task.path)
        defer { withExtendedLifetime((node, task)) {} }
        let filters = ContainerFilters(DataPlaneSettings())
        filters.follow(meshes: [OverlayTrial.mesh])
        let runner = OperationRunner(settings: DataPlaneSettings(), filters: filters)
        func run(_ actions: [OverlayAction], in path: String) -> Complaint? {
            guard let place = NamespacePath(path).map(OverlayPlace.container) else {
                preconditionFailure("\(path) is a path")
            }
            return runner.run(actions.map { OverlayOperation(place: place, action: $0) })
        }
        if let reason = try connect(nodePath, to: taskPath)
            ?? NetworkNamespace.inside(path: nodePath, { refusalOfServices() })
        {
            return Missing(isOnlyMesh: false, reason: reason)
        }
        let modules = "the kernel's modules for nftables and connection tracking"
        if let reason = try run(OverlayTrial.task, in: taskPath)
            ?? NetworkNamespace.inside(path: taskPath, { resolver() })
        {
            return Missing(isOnlyMesh: false, reason: Complaint(reason, fix: "load \(modules)"))
        }
        return
            (run(OverlayTrial.publishingTask, in: taskPath)
            ?? run(OverlayTrial.routingMesh, in: nodePath)).map {
                Missing(
                    isOnlyMesh: true,
                    reason: Complaint(
                        $0,
                        fix: "publish the ports with mode=host, or load \(modules)"
                    )
                )
            }
    }

    /// A namespace that ends with this object.
    private final class Scratch {
        private let namespace: Descriptor

        init(isRemapped: Bool) throws(SystemError) {
            namespace = try NetworkNamespace.scratch(isRemapped: isRemapped)
        }

        var path: String { "/proc/self/fd/\(namespace.raw)" }
    }

    /// Creates an interface of each kind, and returns why the kernel refuses one.
    private static func connect(_ node: String, to task: String) throws -> Complaint? {
        let (outer, inner) = try (socket(in: node), socket(in: task))
        let hardware = HardwareAddress(of: OverlayTrial.mesh).bytes
        let kinds: [(name: String, change: DeviceChange)] = [
            (
                "VXLAN",
                .addTunnel(
                    "tunnel",
                    number: 1,
                    port: 4789,
                    local: .v4(IPv4Address(0)),
                    mtu: 1450,
                    namespace: node
                )
            ),
            ("bridge", .addBridge("bridge", hardware: hardware)),
            (
                "veth",
                .addPair(
                    RoutingMesh.entry,
                    index: 0,
                    hardware: hardware,
                    mtu: 1450,
                    peer: RoutingMesh.exit,
                    namespace: task
                )
            ),
        ]
        for (name, change) in kinds {
            do throws(NetlinkRefusal) { try outer.make(change) } catch {
                guard error.isUnsupported || error.error.isNotPermitted else { throw error }
                return Complaint(
                    "the kernel cannot create \(name) interfaces",
                    fix: "install its module \(name.lowercased())"
                )
            }
        }
        for (socket, name, address) in [
            (outer, RoutingMesh.entry, OverlayTrial.mesh),
            (inner, RoutingMesh.exit, IPv4Address(OverlayTrial.mesh.value + 1)),
        ] {
            try socket.make(.addAddress(.v4(address), prefixBits: 24, device: name))
            try socket.make(.raise(name, alias: nil))
        }
        return nil
    }

    private static func socket(in path: String) throws(SystemError) -> NetlinkSocket {
        try NetworkNamespace.inside(path: path) { () throws(SystemError) in
            try NetlinkSocket(.routes)
        }
    }

    private static func refusalOfServices() -> Complaint? {
        let draw = "chain draw { meta priority set numgen random mod 2; }"
        return refusal(of: .nft("table ip probe {\n\(FilterRole.container().text)\(draw)\n}\n")).map
        {
            Complaint(
                "nft refuses the rules for services (\($0))",
                fix: "install nftables 1.0.2 or newer"
            )
        }
    }

    /// The program's own error; a missing program is another problem.
    private static func refusal(of program: HelperProgram) -> String? {
        do {
            try program.run()
            return nil
        } catch {
            let line = error.message.split(separator: "\n").first {
                $0.contains("Error: ")
            }
            return line.map {
                String($0.split(separator: "Error: ").last ?? $0)
            }
        }
    }
}
