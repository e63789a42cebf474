import Base

/// The filters that a node must pass to run a task, in the order of evaluation.
enum PlacementFilter: UInt8, Sendable, CaseIterable {
    case ready = 1
    case resources
    case plugins
    case constraints
    case platform
    case ports
    case replicas
    case features
    case kernel

    /// Describes how many nodes failed the filter.
    func refusal(of count: Int) -> String {
        let nodes = count == 1 ? "1 node" : "\(count) nodes"
        switch self {
        case .ready: return "\(nodes) not available for new tasks"
        case .resources: return "insufficient resources on \(nodes)"
        case .plugins: return "missing plugin on \(nodes)"
        case .constraints: return "scheduling constraints not satisfied on \(nodes)"
        case .platform: return "unsupported platform on \(nodes)"
        case .ports: return "host-mode port already in use on \(nodes)"
        case .replicas: return "max replicas per node reached on \(nodes)"
        case .features:
            return "a permission, a device, encryption or a newer Waggle is missing on \(nodes)"
        case .kernel: return "the kernel or nft lacks a feature on \(nodes)"
        }
    }
}

/// A task's needs, parsed once and compared with many nodes.
struct NodeFilter: Sendable {
    let needs: PlacementNeeds
    private let constraints: [PlacementConstraint]
    private let platforms: [Platform]

    init(_ needs: PlacementNeeds) {
        self.needs = needs
        // Invalid constraints cannot occur: their specs are rejected.
        constraints = needs.constraints.compactMap { try? PlacementConstraint($0) }
        platforms = needs.platforms.map(\.usual)
    }

    /// Returns the first failed filter of those that do not depend on the node's tasks.
    func fixedRefusal(of node: Node) -> PlacementFilter? {
        if !node.takesTasks { return .ready }
        if missingFeature(on: node) != nil { return .features }
        if networkProblem(on: node) != nil { return .kernel }
        if !needs.plugins.isEmpty, !missingPlugins(on: node).isEmpty { return .plugins }
        if !constraints.allSatisfy({ $0.holds(for: node) }) { return .constraints }
        return fitsPlatform(node) ? nil : .platform
    }

    /// Returns the first filter that the node fails with its current load, without the replicas
    /// filter.
    ///
    /// `fixed`: the result of `fixedRefusal`.
    func refusal(of nodes: NodeTable, at place: Int, fixed: PlacementFilter?) -> PlacementFilter? {
        if fixed == .ready { return .ready }
        let figures = nodes.loads[place].figures
        if needs.nanoCPUs > 0, needs.nanoCPUs > figures.nanoCPUsMax &- figures.nanoCPUs {
            return .resources
        }
        if needs.memoryBytes > 0,
            needs.memoryBytes > figures.memoryBytesMax &- figures.memoryBytes
        {
            return .resources
        }
        if !needs.generic.isEmpty, nodes.loads[place].claim(needs.generic) == nil {
            return .resources
        }
        if let fixed { return fixed }
        if needs.ports.isEmpty { return nil }
        return needs.ports.contains { nodes.loads[place].portCounts[$0] != nil } ? .ports : nil
    }

    func refusal(of nodes: NodeTable, at place: Int) -> PlacementFilter? {
        refusal(of: nodes, at: place, fixed: fixedRefusal(of: nodes.loads[place].node.value))
    }

    private func missingFeature(on node: Node) -> String? {
        if needs.level == .first { return nil }
        if node.level < needs.level { return "its Waggle is too old for this service; upgrade it" }
        if let refusal = needs.access.refusal(by: node.description?.access ?? HostAccess()) {
            return "it \(refusal)"
        }
        guard needs.isEncrypted, node.description?.carriesEncrypted != true else { return nil }
        return "it cannot encrypt: \(node.description?.wireGuardProblem ?? "it has no key yet")"
    }

    private func networkProblem(on node: Node) -> String? {
        guard needs.isOnOverlay, let problem = node.description?.networkProblem else { return nil }
        return needs.isOnMesh || !problem.isOnlyMesh ? problem.reason : nil
    }

    /// An engine that does not report its plugins may have them, as may one that reports no log
    /// plugins.
    private func missingPlugins(on node: Node) -> [NodeDescription.Plugin] {
        guard let plugins = node.description?.engine?.plugins else { return [] }
        return needs.plugins.filter { need in
            if need.kind == "Log", !plugins.contains(where: { $0.kind == "Log" }) { return false }
            return !plugins.contains { plugin in
                plugin.kind == need.kind
                    && (plugin.name == need.name || plugin.name == need.name + ":latest")
            }
        }
    }

    /// Whether the node matches one of the platforms; an empty part matches everything.
    private func fitsPlatform(_ node: Node) -> Bool {
        if let image = needs.image, node.level >= .images,
            !node.admits(image.builds, named: image.name)
        {
            return false
        }
        guard !platforms.isEmpty else { return true }
        let own = (node.description?.platform ?? Platform()).usual
        return platforms.contains { platform in
            (platform.os == "" || platform.os == own.os)
                && (platform.architecture == "" || platform.architecture == own.architecture)
        }
    }

    // MARK: Explanations

    /// Lists everything that the node lacks for a task, as text for users; empty if the node fits.
    func lacks(of load: NodeLoad) -> [String] {
        let node = load.node.value
        var lacks: [String] = []
        if node.status.state != .ready {
            lacks.append("it is not ready")
        } else if node.spec.availability != .active {
            lacks.append(
                node.spec.availability == .drain
                    ? OperatorDecision.drainedNode.rawValue : "it is paused"
            )
        } else if let problem = node.description?.problem {
            lacks.append("it cannot run tasks: \(problem)")
        }
        if let feature = missingFeature(on: node) ?? networkProblem(on: node) {
            lacks.append(feature)
        }
        lacks += missingResources(of: load)
        lacks += missingPlugins(on: node).map { "no \($0.kind) plugin \($0.name)" }
        for (place, constraint) in constraints.enumerated() where !constraint.holds(for: node) {
            lacks.append("not " + needs.constraints[place].clipped(to: 200))
        }
        if !fitsPlatform(node) {
            let own = (node.description?.platform ?? Platform()).usual
            let image = needs.image.map { ", and it has no image \($0.name) of its own" } ?? ""
            lacks.append("its platform is \(own.os)/\(own.architecture)" + image)
        }
        for port in needs.ports where load.portCounts[port] != nil {
            lacks.append("port \(port) is in use")
        }
        return lacks
    }

    /// How far a node is from accepting the task.
    ///
    /// Obstacles that only an operator can remove count more than resources held by other tasks,
    /// and a small shortage counts less than a large one.
    func distance(of load: NodeLoad) -> UInt64 {
        let node = load.node.value
        var distance: UInt64 = 0
        if !node.takesTasks { distance += 1 << 50 }
        if !needs.plugins.isEmpty { distance += UInt64(missingPlugins(on: node).count) << 40 }
        for constraint in constraints where !constraint.holds(for: node) { distance += 1 << 40 }
        // Less than a constraint, so that the node which the user has chosen is the one that is explained.
        if missingFeature(on: node) ?? networkProblem(on: node) != nil { distance += 1 << 39 }
        if !fitsPlatform(node) { distance += 1 << 45 }
        for port in needs.ports where load.portCounts[port] != nil { distance += 1 << 30 }
        let figures = load.figures
        distance += Self.shortage(needs.nanoCPUs, figures.nanoCPUs, of: figures.nanoCPUsMax)
        distance += Self.shortage(
            needs.memoryBytes,
            figures.memoryBytes,
            of: figures.memoryBytesMax
        )
        for need in needs.generic where load.free(need.kind) < need.count { distance += 1 << 25 }
        return distance
    }

    /// The shortage in thousandths of the node's total; a large number if the total is too small.
    private static func shortage(_ need: Int64, _ held: Int64, of whole: Int64) -> UInt64 {
        if need <= 0 || need <= whole &- held { return 0 }
        if need > whole { return 1 << 35 }
        return 1 + UInt64(max(0, need &- (whole &- held)) / max(1, whole / 1000))
    }

    private func missingResources(of load: NodeLoad) -> [String] {
        var missing: [String] = []
        let figures = load.figures
        let cpus = needs.nanoCPUs &- (figures.nanoCPUsMax &- figures.nanoCPUs)
        if needs.nanoCPUs > 0, cpus > 0 {
            missing.append("it needs \(Resources.cpus(cpus)) more CPUs")
        }
        let memory = needs.memoryBytes &- (figures.memoryBytesMax &- figures.memoryBytes)
        if needs.memoryBytes > 0, memory > 0 {
            missing.append("it needs \((memory - 1) >> 20 + 1) MiB more memory")
        }
        for need in needs.generic {
            let count = need.count &- load.free(need.kind)
            if count > 0 { missing.append("\(count) \(need.kind) too few") }
        }
        return missing
    }
}

extension Platform {
    /// The platform with the architecture names that images use.
    var usual: Platform {
        var usual = self
        switch architecture {
        case "x86_64": usual.architecture = "amd64"
        case "aarch64": usual.architecture = "arm64"
        default: break
        }
        return usual
    }
}
