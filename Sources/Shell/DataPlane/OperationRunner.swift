import LinuxSystem
package import Overlay
import Synchronization

/// Carries out operations by netlink, `ip`, `nft` and `iptables`; its calls wait for the kernel.
package struct OperationRunner: Sendable {
    let settings: DataPlaneSettings
    let filters: ContainerFilters

    package init(settings: DataPlaneSettings) {
        self.init(settings: settings, filters: ContainerFilters(settings))
    }

    init(settings: DataPlaneSettings, filters: ContainerFilters) {
        self.settings = settings
        self.filters = filters
    }

    /// Part of a list of operations that one program or call carries out.
    private enum Part: Sendable {
        /// A complaint with the words of `harmless` counts as success.
        case program(HelperProgram, harmless: String? = nil)
        case setting(KernelSetting)
        case devices([DeviceChange])
        case balance(Balance, ContainerFilters, NamespacePath)
        case rows([TunnelRow], tunnel: String)
        case wireGuard(String, mtu: Int, namespace: String)
        case wait(milliseconds: Int32)
    }

    /// Threads for the containers of one plan; the kernel changes one interface at a time.
    private static let threadsMax = 4

    /// Carries out the first step, and those of other containers after it side by side.
    ///
    /// Returns for each of them why it failed.
    func run(next steps: ArraySlice<OverlayPlan.Step>) -> [String?] {
        // A change of backends alone takes less time than the start of a thread.
        let together = Array(
            steps.prefix { step in
                guard case .container(let id) = step.subject, id != .mesh else { return false }
                return !step.operations.allSatisfy(\.action.isChangeOfBalance)
            }
        )
        guard together.count > 1 else { return steps.prefix(1).map { run($0.operations) } }
        let next = Atomic(0)
        let outcomes = Mutex([String?](repeating: nil, count: together.count))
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
    package func run(_ operations: [OverlayOperation]) -> String? {
        var rest = operations[...]
        while let place = rest.first?.place {
            if case .container(let path) = place,
                case .changeBalance(let change, let new) = rest.first?.action
            {
                let operation = rest.removeFirst()
                if filters.change(change, to: new, in: path) { continue }
                // Another program has changed the container's packet filter.
                let loading = OverlayOperation(place: operation.place, action: .loadBalance(new))
                rest = [loading] + rest
            }
            let here =
                rest.prefix(1)
                + rest.dropFirst().prefix { $0.place == place && !$0.action.isChangeOfBalance }
            rest = rest.dropFirst(here.count)
            let parts = parts(here.map(\.action), in: place)
            do throws(SystemError) {
                let complaint = try inNamespace(settings.path(of: place)) { () -> String? in
                    for part in parts {
                        if let complaint = Self.complaint(of: part) { return complaint }
                    }
                    return nil
                }
                if let complaint { return complaint }
            } catch {
                return error.description
            }
        }
        return nil
    }

    private func parts(_ actions: [OverlayAction], in place: OverlayPlace) -> [Part] {
        var parts: [Part] = []
        var changes: [DeviceChange] = []
        var rows: [TunnelRow] = []
        var tunnel = ""
        func endBatch() {
            if !changes.isEmpty { parts.append(.devices(changes)) }
            if !rows.isEmpty { parts.append(.rows(rows, tunnel: tunnel)) }
            changes = []
            rows = []
        }
        for action in actions {
            if let change = action.change(settings) {
                if !rows.isEmpty { endBatch() }
                changes.append(change)
            } else if let next = action.row {
                if next.tunnel != tunnel || rows.isEmpty { endBatch() }
                tunnel = next.tunnel
                rows.append(next.row)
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
        case .addNamespace(let id): namespace("add", id)
        case .removeNamespace(let id): namespace("delete", id)
        case .set(let setting): .setting(setting)
        case .removeEarlierAnswerRule:
            Self.ip(
                "rule delete pref \(OverlayAction.answers) not fwmark 0/0xffffffff",
                harmless: "No such file"
            )
        case .addWireGuard(let name, let mtu):
            .wireGuard(name, mtu: mtu, namespace: settings.path(of: .network(.wireGuard)))
        case .setWireGuard(let encryption, let end):
            .program(WireGuard.configuring(encryption, at: end))
        case .wait(let milliseconds): .wait(milliseconds: milliseconds)
        case .loadRules(let rules): .program(.nft(settings.text(of: rules)))
        case .removeRules(let table): .program(.nft(settings.removal(of: table)))
        case .addForwardRule(let rule, let number):
            .program(.iptables("-I \(rule.chain.rawValue) \(number) \(rule.text)"))
        case .removeForwardRule(let rule):
            .program(.iptables("-D \(rule.chain.rawValue) \(rule.text)"))
        case .setFirewallZone(let zone): .program(.firewallZone(zone))
        case .loadBalance(let balance):
            if case .container(let path) = place { .balance(balance, filters, path) } else { nil }
        case .addBridge, .addLeg, .addTunnel, .setNode, .setNeighbour, .addAddress, .raise,
            .addRoute, .setAnswerRoute, .join, .isolate, .reflect, .stopLearning, .finish,
            .changeBalance, .addDefaultRoute, .remove, .addAnswerRule:
            nil
        }
    }

    private static func ip(_ arguments: String, harmless: String) -> Part {
        let words = arguments.split(separator: " ").map { String($0) }
        return .program(HelperProgram(name: "ip", arguments: words), harmless: harmless)
    }

    private func namespace(_ verb: String, _ id: OverlayID) -> Part {
        let arguments = ["netns", verb, settings.name(of: id)]
        return .program(HelperProgram(name: "ip", arguments: arguments))
    }

    private static func complaint(of part: Part) -> String? {
        switch part {
        case .program(let program, let harmless):
            let complaint = complaint(of: program)
            guard let complaint, let harmless, complaint.contains(harmless) else {
                return complaint
            }
            return nil
        case .balance(let balance, let filters, let path): return filters.load(balance, in: path)
        case .wireGuard(let name, let mtu, let path): return WireGuard.add(name, mtu: mtu, in: path)
        case .wait(let milliseconds):
            // A poller without descriptors only sleeps. Runs have a thread that may block.
            var events: [Poller.Event] = []
            try? Poller().wait(milliseconds: milliseconds, into: &events)
            return nil
        case .devices(let changes):
            do {
                let socket = try NetlinkSocket(.routes)
                for change in changes { try socket.make(change) }
                return nil
            } catch let refusal as NetlinkRefusal where refusal.reason?.contains("VNI") == true {
                // A device in another namespace can hold it too.
                return "\(refusal); stop the other program that uses this VXLAN id,"
                    + " or create the swarm with another --data-path-port"
            } catch {
                return "\(error)"
            }
        case .rows(let rows, let tunnel):
            do {
                try NetlinkSocket(.routes).set(rows, of: tunnel)
                return nil
            } catch {
                return "\(error)"
            }
        case .setting(let setting):
            do throws(SystemError) {
                try TextFile.overwrite(path: "/proc/sys/net/\(setting.name)", with: setting.value)
                return nil
            } catch {
                return setting.isOptional && error.isNoSuchFile ? nil : error.description
            }
        }
    }

    private static func complaint(of program: HelperProgram) -> String? {
        do throws(Program.Failure) {
            try program.run()
            return nil
        } catch {
            return program.complaint(error)
        }
    }
}

extension OverlayAction {
    fileprivate var isChangeOfBalance: Bool {
        if case .changeBalance = self { true } else { false }
    }
}
