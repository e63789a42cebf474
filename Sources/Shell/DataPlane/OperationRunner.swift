package import Base
import LinuxSystem
package import Overlay
import Synchronization

/// Carries out operations by netlink, `nft` and `iptables`; its calls wait for the kernel.
package struct OperationRunner: Sendable {
    let settings: DataPlaneSettings
    let filters: ContainerFilters
    /// The other nodes with containers, for new rules for tunnels.
    var nodes: [IPAddress] = []

    package init(settings: DataPlaneSettings) {
        self.init(settings: settings, filters: ContainerFilters(settings))
    }

    init(settings: DataPlaneSettings, filters: ContainerFilters) {
        self.settings = settings
        self.filters = filters
    }

    /// Part of a list of operations that one program or call carries out.
    private enum Part: Sendable {
        case program(HelperProgram)
        case namespace(String, isWanted: Bool)
        case setting(KernelSetting)
        case devices([DeviceChange])
        case filter(FilterRole, ContainerFilters, NamespacePath)
        case wireGuard(String, mtu: Int, namespace: String)
        case wait(milliseconds: Int32)
    }

    /// Threads for the containers of one plan; the kernel changes one interface at a time.
    private static let threadsMax = 4

    /// Carries out the first step, and those of other containers after it side by side.
    ///
    /// Returns for each of them why it failed.
    func run(next steps: ArraySlice<OverlayPlan.Step>) -> [Complaint?] {
        let together = Array(
            steps.prefix { step in
                if case .container(let id) = step.subject { id != .mesh } else { false }
            }
        )
        guard together.count > 1 else { return steps.prefix(1).map { run($0.operations) } }
        let next = Atomic(0)
        let outcomes = Mutex([Complaint?](repeating: nil, count: together.count))
        let work = { @Sendable in
            while case let place = next.add(1, ordering: .relaxed).oldValue, place < together.count
            {
                let outcome = run(together[place].operations)
                outcomes.withLock { $0[place] = outcome }
            }
        }
        let helpers = (1..<min(together.count, Self.threadsMax)).compactMap { _ in
            try? PinnedThread(name: "waggle-overlay", body: work)
        }
        work()
        for helper in helpers { helper.join() }
        return outcomes.withLock { $0 }
    }

    /// Carries out the operations in order, up to the first that fails; returns why it did.
    package func run(_ operations: [OverlayOperation]) -> Complaint? {
        var rest = operations[...]
        while let place = rest.first?.place {
            let here = rest.prefix { $0.place == place }
            rest = rest.dropFirst(here.count)
            let parts = parts(here.map(\.action), in: place)
            do throws(SystemError) {
                let complaint = try inNamespace(settings.path(of: place)) { () -> Complaint? in
                    for part in parts {
                        if let complaint = Self.complaint(of: part) { return complaint }
                    }
                    return nil
                }
                if let complaint { return complaint }
            } catch {
                return "\(error)"
            }
        }
        return nil
    }

    private func parts(_ actions: [OverlayAction], in place: OverlayPlace) -> [Part] {
        var parts: [Part] = []
        var changes: [DeviceChange] = []
        func endBatch() {
            if !changes.isEmpty { parts.append(.devices(changes)) }
            changes = []
        }
        for action in actions {
            if let change = action.change(settings) {
                changes.append(change)
            } else {
                endBatch()
                if let part = part(action, in: place) { parts.append(part) }
            }
        }
        endBatch()
        return parts
    }

    private func part(_ action: OverlayAction, in place: OverlayPlace) -> Part? {
        switch action {
        case .addNamespace(let id): .namespace(settings.name(of: id), isWanted: true)
        case .removeNamespace(let id): .namespace(settings.name(of: id), isWanted: false)
        case .set(let setting): .setting(setting)
        case .addWireGuard(let name, let mtu):
            .wireGuard(name, mtu: mtu, namespace: settings.path(of: .network(.wireGuard)))
        case .setWireGuard(let encryption, let end):
            .program(WireGuard.configuring(encryption, at: end))
        case .wait(let milliseconds): .wait(milliseconds: milliseconds)
        case .loadRules(let rules): .program(.nft(settings.text(of: rules, nodes: nodes)))
        case .removeRules(let table): .program(.nft(settings.removal(of: table)))
        case .addForwardRule(let rule, let number):
            .program(.iptables("-I \(rule.chain.rawValue) \(number) \(rule.text)"))
        case .removeForwardRule(let rule):
            .program(.iptables("-D \(rule.chain.rawValue) \(rule.text)"))
        case .ipv6(.addForwardRule(let rule, let number)):
            .program(.iptables("-I \(rule.chain.rawValue) \(number) \(rule.text)", isV6: true))
        case .ipv6(.removeForwardRule(let rule)):
            .program(.iptables("-D \(rule.chain.rawValue) \(rule.text)", isV6: true))
        case .setFirewallZone(let zone): .program(.firewallZone(zone))
        case .loadFilter(let role):
            if case .container(let path) = place { .filter(role, filters, path) } else { nil }
        case .addBridge, .addLeg, .addTunnel, .addAddress, .raise,
            .addRoute, .setAnswerRoute, .join, .isolate, .reflect, .stopLearning, .finish,
            .addDefaultRoute, .remove, .addAnswerRule, .addHostRoute, .setNeighbour, .addStaticRow,
            .ipv6:
            nil
        }
    }

    private static func complaint(of part: Part) -> Complaint? {
        switch part {
        case .program(let program): return complaint(of: program)
        case .filter(let role, let filters, let path): return filters.load(role, in: path)
        case .wireGuard(let name, let mtu, let path): return WireGuard.add(name, mtu: mtu, in: path)
        case .wait(let milliseconds):
            // The plan has chosen this delay, and its thread holds up no peers or backends.
            Clock.sleep(milliseconds: UInt64(milliseconds))
            return nil
        case .devices(let changes):
            do {
                let socket = try NetlinkSocket(.routes)
                for change in changes { try socket.make(change) }
                return nil
            } catch let refusal as NetlinkRefusal where refusal.reason?.contains("VNI") == true {
                // A device in another namespace can hold it too.
                return Complaint(
                    "\(refusal)",
                    fix:
                        "stop the other program that uses this VXLAN id, or create the swarm with another --data-path-port"
                )
            } catch {
                return "\(error)"
            }
        case .namespace(let name, let isWanted):
            do throws(SystemError) {
                if isWanted {
                    try NetworkNamespace.add(name, in: DataPlaneSettings.folder)
                } else {
                    try NetworkNamespace.remove(name, in: DataPlaneSettings.folder)
                }
                return nil
            } catch {
                return "\(error)"
            }
        case .setting(let setting):
            do throws(SystemError) {
                try TextFile.overwrite(path: "/proc/sys/net/\(setting.name)", with: setting.value)
                return nil
            } catch {
                return setting.isTuning || setting.isOptional && error.isNoSuchFile
                    ? nil : "\(error)"
            }
        }
    }

    private static func complaint(of program: HelperProgram) -> Complaint? {
        do throws(Program.Failure) {
            try program.run()
            return nil
        } catch {
            return program.complaint(error)
        }
    }
}
