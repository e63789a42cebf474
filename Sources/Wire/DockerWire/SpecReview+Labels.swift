import SwarmCore

/// The labels of `ServiceLabel`.
extension SpecReview {
    private static let serviceLabels = [
        ServiceLabel.schedule, ServiceLabel.zone, ServiceLabel.after, ServiceLabel.devices,
        ServiceLabel.volumes, ServiceLabel.image, ServiceLabel.security, ServiceLabel.balance,
        ServiceLabel.ready, ServiceLabel.interfaces, ServiceLabel.drain,
        ContainerLabel.socket, "waggle.rebalance", "waggle.strategy",
    ]
    private static let containerLabels = [ServiceLabel.devices, ContainerLabel.socket]

    /// Checks the labels, and adds the hidden ones that follow from them.
    func settleLabels(of spec: inout ServiceSpec) throws(DockerFault) {
        spec.annotations.labels.removeQuotes()
        let zone = try zone(of: spec)
        spec.annotations.labels[ServiceLabel.zoneRule] = zone?.rule
        spec.annotations.labels[ServiceLabel.zoneChanges] = zone?.changes
        try checkOrder(spec.annotations)
        try checkPorts(of: spec)
        try checkVolumes(of: spec)
        try checkBalance(of: spec)
        try checkDrain(spec.annotations.labels)
        try settleSwap(of: &spec)
        _ = try chooses("started", over: "healthy", in: ServiceLabel.ready, of: spec)
        guard var container = spec.task.container else { return }
        container.labels.removeQuotes()
        container.labels[ServiceLabel.taskDevices] = spec.annotations.labels[ServiceLabel.devices]
        container.labels[ServiceLabel.taskPorts] = try namedPorts(of: spec.annotations)
        container.labels[ServiceLabel.taskSecurity] = try security(of: spec.annotations)
        let isOwn = try chooses("own", over: "all", in: ServiceLabel.interfaces, of: spec)
        container.labels[ServiceLabel.taskInterfaces] = isOwn ? "own" : nil
        spec.task.runtime = .container(container)
        guard let list = container.deviceList else { return }
        if DeviceMapping.all(in: list) == nil {
            throw Self.invalid(
                ServiceLabel.devices,
                "it is not a list of up to 64 devices",
                example: "/dev/dri,/dev/ttyUSB0:/dev/zigbee"
            )
        }
    }

    /// Whether a label with two values has the one that differs from Docker's swarm.
    private func chooses(
        _ wanted: String,
        over usual: String,
        in label: String,
        of spec: ServiceSpec
    ) throws(DockerFault) -> Bool {
        guard let value = spec.annotations.labels[label], value != usual else { return false }
        guard value == wanted else {
            throw Self.invalid(label, "it is not \(wanted) or \(usual)", example: wanted)
        }
        return true
    }

    /// The value of the hidden label; nil without security options.
    private func security(of annotations: Annotations) throws(DockerFault) -> String? {
        guard let text = annotations.labels[ServiceLabel.security] else { return nil }
        guard let options = SecurityOption.all(in: text) else {
            let known = SecurityOption.allCases.map(\.rawValue).joined(separator: ", ")
            throw Self.invalid(
                ServiceLabel.security,
                "it is not a list of some of \(known)",
                example: "no-new-privileges"
            )
        }
        return SecurityOption.text(of: options)
    }

    /// The value of the hidden label; nil without named ports.
    private func namedPorts(of annotations: Annotations) throws(DockerFault) -> String? {
        let entries = annotations.labels.entries.filter {
            $0.key.hasPrefix(ServiceLabel.portPrefix)
        }
        for (count, entry) in entries.enumerated() {
            let name = entry.key.dropFirst(ServiceLabel.portPrefix.count)
            if count < NamedPort.countMax, name != "", NamedPort(name: name, entry.value) != nil {
                continue
            }
            throw DockerFault(
                400,
                "invalid label \(entry.key.prefix(80)): expected up to \(NamedPort.countMax) ports, each with a name of "
                    + "letters, digits and hyphens; for example waggle.port.metrics=9100 or waggle.port.dns=53/udp"
            )
        }
        return entries.isEmpty
            ? nil : entries.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
    }

    static func invalid(_ label: String, _ why: String, example: String) -> DockerFault {
        DockerFault(
            400,
            "invalid label \(label.prefix(64)): \(why); for example \(label.prefix(64))=\(example)"
        )
    }

    private func zone(of spec: ServiceSpec) throws(DockerFault) -> (rule: String, changes: String?)?
    {
        let (labels, example) = (spec.annotations.labels, "\"0 3 * * *\"")
        guard let text = labels[ServiceLabel.schedule] else { return nil }
        guard spec.mode?.isJob == true else {
            throw DockerFault(
                400,
                "the label \(ServiceLabel.schedule) needs a job; add --mode replicated-job, or deploy: {mode: replicated-job}"
            )
        }
        do {
            _ = try Schedule(text)
        } catch {
            throw Self.invalid(ServiceLabel.schedule, "\(error)", example: example)
        }
        guard let zone = labels[ServiceLabel.zone], zone.uppercased() != "UTC" else { return nil }
        // The last line of the file is its rule for the future.
        let file = node.zoneFile(zone) ?? []
        let last = String(decoding: file.split(separator: 0x0a).last ?? [], as: UTF8.self)
        guard let rule = TimeZoneRule(last) else {
            throw Self.invalid(
                ServiceLabel.zone,
                "this manager's tzdata has no such zone",
                example: "Europe/Berlin"
            )
        }
        let changes = "\(ZoneChanges(file: file, beside: rule))"
        return (last, changes == "" ? nil : changes)
    }

    private func checkBalance(of spec: ServiceSpec) throws(DockerFault) {
        let label = ServiceLabel.balance
        guard let value = spec.annotations.labels[label], value != "all" else { return }
        guard value == "local" else {
            throw Self.invalid(label, "it is not local or all", example: "local")
        }
        if spec.endpoint?.mode == .dnsrr {
            throw DockerFault(
                400,
                "the label \(label) needs a virtual IP; remove it, or the endpoint mode dnsrr"
            )
        }
    }

    private func checkDrain(_ labels: Labels) throws(DockerFault) {
        guard let text = labels[ServiceLabel.drain] else { return }
        guard TaskDrain.milliseconds(in: text) != nil else {
            throw Self.invalid(
                ServiceLabel.drain,
                "it is not a duration of up to an hour",
                example: "30s"
            )
        }
    }

    /// `docker stack deploy` has no key for a project's `memswap_limit`, which includes the memory.
    private func settleSwap(of spec: inout ServiceSpec) throws(DockerFault) {
        guard let limit = spec.annotations.labels[ServiceLabel.projectSwap].flatMap({ Int64($0) })
        else { return }
        let memory = spec.task.resources?.limits?.memoryBytes ?? 0
        guard memory > 0 ? limit < 0 || limit >= memory : limit < 0 else {
            throw DockerFault(
                400,
                "memswap_limit needs a memory limit that is not larger; set mem_limit"
            )
        }
        if memory > 0 { spec.task.resources?.swapBytes = limit < 0 ? -1 : limit - memory }
    }

    private func checkVolumes(of spec: ServiceSpec) throws(DockerFault) {
        let label = ServiceLabel.volumes
        if spec.task.container?.labels[label] != nil {
            throw Self.invalid(
                label,
                "it is on the container; put it under deploy: labels",
                example: "pinned"
            )
        }
        guard let value = spec.annotations.labels[label] else { return }
        guard ["pinned", "shared", "failover", "anywhere"].contains(value) else {
            throw Self.invalid(
                label,
                "it is not pinned, shared, failover or anywhere",
                example: "pinned"
            )
        }
    }

    private func checkOrder(_ annotations: Annotations) throws(DockerFault) {
        guard annotations.labels[ServiceLabel.after] != nil else { return }
        let names = annotations.dependencies
        let isValid = names.allSatisfy { name in
            (1...63).contains(name.utf8.count)
                && name.allSatisfy {
                    $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0))
                }
        }
        guard isValid, (1...64).contains(names.count) else {
            throw Self.invalid(
                ServiceLabel.after,
                "it is not a list of up to 64 services",
                example: "db,migrate"
            )
        }
        if let cycle = state.cycle(through: annotations) {
            let why = "the service would wait for itself (\(cycle.joined(separator: " after ")))"
            throw Self.invalid(ServiceLabel.after, why, example: "db,migrate")
        }
    }

    /// A label that is meant to close a port must never be ignored.
    private func checkPorts(of spec: ServiceSpec) throws(DockerFault) {
        let example = "waggle.publish.5432=127.0.0.1,10.9.0.0/16"
        if let key = spec.task.container?.labels.entries.map(\.key).first(
            where: Self.resemblesPublish
        ) {
            throw DockerFault(
                400,
                "the label \(key.prefix(64)) is on the container; put it under deploy: labels, for example \(example)"
            )
        }
        for entry in spec.annotations.labels.entries where Self.resemblesPublish(entry.key) {
            func invalid(_ why: String) -> DockerFault {
                DockerFault(
                    400,
                    "invalid label \(entry.key.prefix(64)): \(why); for example \(example)"
                )
            }
            let named = spec.ports.filter {
                entry.key == ServiceLabel.publishPrefix + "\($0.published)" && $0.published != 0
            }
            guard !named.isEmpty else { throw invalid("it names no published port of the service") }
            guard PortLimit.blocks(in: entry.value) != nil else {
                throw invalid("it is not a list of up to 64 addresses and subnets")
            }
            if named.contains(where: { $0.mode == .host }),
                spec.attachments.contains(where: { network(of: $0)?.spec.isOverlay == false })
            {
                throw invalid("the engine opens this port; use only overlay networks")
            }
        }
    }

    private static func resemblesPublish(_ key: String) -> Bool {
        let stem = String(
            key.lowercased().prefix { !$0.isNumber }.dropLast(
                key.contains(where: \.isNumber) ? 1 : 0
            )
        )
        return key.lowercased().hasPrefix("waggle.publish")
            || stem == "waggle.publish"
            || Spelling.nearest(to: stem, among: ["waggle.publish"]) != nil
    }

    /// Warnings about labels that look like Waggle's and have no effect.
    func unknownLabels(in spec: ServiceSpec) -> [String] {
        let own = spec.annotations.labels
        let hidden = [
            ServiceLabel.zoneRule, ServiceLabel.zoneChanges, ServiceLabel.taskDevices,
            ServiceLabel.build, ServiceLabel.taskPorts, ServiceLabel.taskSecurity,
            ServiceLabel.taskInterfaces,
        ]
        let misplaced = (spec.task.container?.labels ?? Labels()).unknown(
            besides: Self.containerLabels + hidden
        )
        let isAlone = own[ServiceLabel.zone] != nil && own[ServiceLabel.schedule] == nil
        return own.unknown(besides: Self.serviceLabels + hidden).filter {
            !$0.hasPrefix(ServiceLabel.publishPrefix) && !$0.hasPrefix(ServiceLabel.portPrefix)
        }
        .map { Self.warning(for: $0, among: Self.serviceLabels) }
            + misplaced.map { key in
                Self.serviceLabels.contains(key) || key.hasPrefix(ServiceLabel.portPrefix)
                    ? "the label \(key) has no effect on a container; put it under deploy: labels"
                    : Self.warning(for: key, among: Self.serviceLabels)
            }
            + (isAlone
                ? ["the label \(ServiceLabel.zone) has no effect without \(ServiceLabel.schedule)"]
                : [])
    }

    static func warning(for key: String, among known: [String]) -> String {
        let near =
            Spelling.nearest(to: key, among: known)
            ?? known.max { $0.commonPrefixCount(key) < $1.commonPrefixCount(key) }
        return
            "the label \(key.prefix(64)) is not known and has no effect; the nearest is \(near ?? "none")"
    }
}

extension Labels {
    fileprivate func unknown(besides known: [String]) -> [String] {
        entries.map(\.key).filter { key in
            let isMeant =
                key.hasPrefix("waggle.") || known.contains(key.lowercased())
                || key.count < 32 && Spelling.nearest(to: key, among: known) != nil
            return isMeant && !known.contains(key) && !key.hasPrefix(ServiceLabel.projectPrefix)
        }
    }
}

extension String {
    fileprivate func commonPrefixCount(_ other: String) -> Int {
        Array(zip(self, other).prefix { $0 == $1 }).count
    }
}
