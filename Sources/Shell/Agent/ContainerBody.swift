import JSONWire
import SwarmCore

/// The body of `containers/create` for a task, before the node adds the gate.
struct ContainerBody {
    typealias Refusal = TaskRefusal

    let task: SwarmTask
    /// With its templates expanded.
    let spec: ContainerSpec
    private let node: AgentNode

    /// Throws: `Refusal` if the task asks for something that this node cannot do.
    init(_ task: SwarmTask, on node: AgentNode) throws(Refusal) {
        guard let spec = task.template.value.spec.container else {
            throw Refusal(description: "this node runs containers only")
        }
        do {
            self.spec = try node.context(of: task).expand(spec)
        } catch {
            throw Refusal(description: "\(error)")
        }
        self.task = task
        self.node = node
    }

    /// The whole body.
    ///
    /// `mode`: its `NetworkMode`. `files`: mounts beside those of the specification.
    func container(mode: String, _ files: [Mount]) throws(Refusal) -> JSONValue {
        let environment = spec.environment + Self.environment(of: task.genericResources)
        var body: JSONValue = [
            "Image": .string(spec.image),
            "Labels": labels,
            "Env": .strings(environment),
            "Tty": .bool(spec.hasTerminal),
            "OpenStdin": .bool(spec.opensInput),
        ]
        if !spec.command.isEmpty { body["Entrypoint"] = .strings(spec.command) }
        if !spec.arguments.isEmpty { body["Cmd"] = .strings(spec.arguments) }
        if !spec.hostname.isEmpty { body["Hostname"] = .string(spec.hostname) }
        if !spec.user.isEmpty { body["User"] = .string(spec.user) }
        if !spec.directory.isEmpty { body["WorkingDir"] = .string(spec.directory) }
        if !spec.stopSignal.isEmpty { body["StopSignal"] = .string(spec.stopSignal) }
        // For `docker stop`, and for an engine that shuts down.
        if let grace = spec.stopGracePeriod {
            body["StopTimeout"] = .integer(min(max(grace.components.seconds, 0), 1 << 30))
        }
        if let check = spec.healthCheck { body["Healthcheck"] = Self.health(check) }
        body["HostConfig"] = try host(mode, files)
        return body
    }

    /// The same with files that SELinux lets the container read.
    ///
    /// Only `Binds` can ask for that, and a path with a colon cannot be written there.
    func container(mode: String, relabelling files: [Mount]) throws(Refusal) -> JSONValue {
        func hasColon(_ file: Mount) -> Bool { file.target.contains(":") }
        var body = try container(mode: mode, files.filter(hasColon))
        body["HostConfig"]?["Binds"] = .strings(
            files.filter { !hasColon($0) }.map { "\($0.source):\($0.target):ro,z" }
        )
        return body
    }

    /// Tells the task which resources it has, such as `DOCKER_RESOURCE_GPU=UUID1,UUID2`.
    private static func environment(of resources: [GenericResource]) -> [String] {
        var kinds: [String] = []
        var values: [String: [String]] = [:]
        for resource in resources {
            let (kind, value) =
                switch resource {
                case .named(let kind, let value): (kind, value)
                case .discrete(let kind, let value): (kind, "\(value)")
                }
            if values[kind] == nil { kinds.append(kind) }
            values[kind, default: []].append(value)
        }
        return kinds.map { kind in
            "DOCKER_RESOURCE_\(kind.uppercased())="
                + (values[kind] ?? []).joined(separator: ",")
        }
    }

    private var labels: JSONValue {
        var labels = spec.labels
        (labels[ServiceLabel.build], labels[ServiceLabel.taskPorts]) = (nil, nil)
        labels[ServiceLabel.variants] = nil
        labels[ServiceLabel.taskInterfaces] = nil
        labels[ContainerLabel.node] = "\(node.id)"
        labels[ContainerLabel.service] = task.service.map { "\($0)" } ?? ""
        labels[ContainerLabel.serviceName] = task.template.value.serviceAnnotations.name
        labels[ContainerLabel.isTask] = ""
        labels[ContainerLabel.task] = "\(task.containerTask)"
        labels[ContainerLabel.taskName] = task.engineName
        return Self.object(labels)
    }

    private static func health(_ check: HealthConfig) -> JSONValue {
        var body: JSONValue = ["Test": .strings(check.test), "Retries": .integer(check.retries)]
        let times = [
            ("Interval", check.interval), ("Timeout", check.timeout),
            ("StartPeriod", check.startPeriod), ("StartInterval", check.startInterval),
        ]
        for (key, time) in times { if let time { body[key] = .integer(time.wholeNanoseconds) } }
        return body
    }

    private func host(_ mode: String, _ files: [Mount]) throws(Refusal) -> JSONValue {
        var host: JSONValue = [
            "NetworkMode": .string(mode),
            "RestartPolicy": ["Name": "no"],
            "ReadonlyRootfs": .bool(spec.isReadOnly),
            "CapAdd": .strings(spec.capabilitiesAdded),
            "CapDrop": .strings(spec.capabilitiesDropped),
            "GroupAdd": .strings(spec.groups),
            "SecurityOpt": .strings(securityOptions),
            "OomScoreAdj": .integer(spec.outOfMemoryScore),
            "Ulimits": .array(
                spec.limits.map {
                    [
                        "Name": .string($0.name), "Soft": .integer($0.soft),
                        "Hard": .integer($0.hard),
                    ]
                }
            ),
        ]
        if !spec.devices.isEmpty {
            host["Devices"] = .array(
                spec.devices.map { device -> JSONValue in
                    [
                        "PathOnHost": .string(device.source),
                        "PathInContainer": .string(device.target),
                        "CgroupPermissions": .string(device.permissions),
                    ]
                }
            )
        }
        if spec.security.contains(.privileged) { host["Privileged"] = true }
        if let hasInit = spec.hasInit { host["Init"] = .bool(hasInit) }
        if spec.pidsMax > 0 { host["PidsLimit"] = .integer(spec.pidsMax) }
        if let driver = task.template.value.spec.logDriver, !driver.name.isEmpty {
            host["LogConfig"] = [
                "Type": .string(driver.name), "Config": Self.object(driver.options),
            ]
        }
        if !spec.sysctls.entries.isEmpty { host["Sysctls"] = Self.object(spec.sysctls) }
        let lists = [
            ("Dns", spec.dns?.nameservers), ("DnsSearch", spec.dns?.search),
            ("DnsOptions", spec.dns?.options), ("ExtraHosts", spec.extraHosts),
        ]
        for case (let key, let list?) in lists where !list.isEmpty { host[key] = .strings(list) }
        addResources(to: &host)
        var mounts: [JSONValue] = []
        for mount in spec.mounts + files { mounts.append(try body(of: mount)) }
        host["Mounts"] = .array(mounts)
        return host
    }

    private func addResources(to host: inout JSONValue) {
        guard let resources = task.template.value.spec.resources else { return }
        let memory = resources.limits?.memoryBytes ?? 0
        if let cpus = resources.limits?.nanoCPUs, cpus > 0 { host["NanoCpus"] = .integer(cpus) }
        if memory > 0 { host["Memory"] = .integer(memory) }
        if let swap = resources.swapBytes {
            // The engine's number includes the memory; -1 stands for no limit.
            host["MemorySwap"] = .integer(swap < 0 ? -1 : memory.addingSaturating(swap))
        }
        if let swappiness = resources.memorySwappiness {
            host["MemorySwappiness"] = .integer(swappiness)
        }
    }

    private var securityOptions: [String] {
        var options = spec.security.filter { $0 != .privileged }.map(\.rawValue)
        guard let privileges = spec.privileges else { return options }
        if let context = privileges.selinux {
            if context.isDisabled { options.append("label=disable") }
            let parts = [
                ("user", context.user), ("role", context.role), ("type", context.type),
                ("level", context.level),
            ]
            options += parts.filter { !$0.1.isEmpty }.map { "label=\($0.0):\($0.1)" }
        }
        // 0 is the engine's default, 1 none.
        switch privileges.seccomp?.mode {
        case 1: options.append("seccomp=unconfined")
        case 2:
            let profile = privileges.seccomp?.profile ?? []
            options.append("seccomp=" + String(decoding: profile, as: UTF8.self))
        default: break
        }
        if privileges.appArmor?.mode == 1 { options.append("apparmor=unconfined") }
        if privileges.forbidsNewPrivileges { options.append("no-new-privileges=true") }
        return options
    }

    // MARK: Mounts

    private func body(of mount: Mount) throws(Refusal) -> JSONValue {
        var body: JSONValue = [
            "Type": .string(try kind(of: mount)),
            "Target": .string(mount.target),
            "ReadOnly": .bool(mount.isReadOnly),
        ]
        if !mount.source.isEmpty { body["Source"] = .string(mount.source) }
        if let options = mount.bind, mount.kind == .bind {
            body["BindOptions"] = Self.bind(options)
        }
        if let options = mount.volume, mount.kind == .volume {
            body["VolumeOptions"] = Self.volume(options)
        }
        if let options = mount.tmpfs, mount.kind == .tmpfs {
            body["TmpfsOptions"] = [
                "SizeBytes": .integer(options.bytes), "Mode": .integer(options.mode),
            ]
            body["TmpfsOptions"]?["Options"] = try? JSONValue(parsing: options.options)
        }
        return body
    }

    private func kind(of mount: Mount) throws(Refusal) -> String {
        switch mount.kind {
        case .bind: "bind"
        case .volume: "volume"
        case .tmpfs: "tmpfs"
        case .npipe, .cluster:
            throw Refusal(description: "the mount at \(mount.target) has a type for other nodes")
        }
    }

    private static func bind(_ options: Mount.BindOptions) -> JSONValue {
        let propagations = ["rprivate", "private", "rshared", "shared", "rslave", "slave"]
        var body: JSONValue = ["NonRecursive": .bool(options.isFlat)]
        if Int(options.propagation) < propagations.count, options.propagation > 0 {
            body["Propagation"] = .string(propagations[Int(options.propagation)])
        }
        if options.makesSource { body["CreateMountpoint"] = true }
        if options.isReadOnlyFlat { body["ReadOnlyNonRecursive"] = true }
        if options.forcesReadOnly { body["ReadOnlyForceRecursive"] = true }
        return body
    }

    private static func volume(_ options: Mount.VolumeOptions) -> JSONValue {
        var body: JSONValue = [
            "NoCopy": .bool(options.copiesNothing), "Labels": object(options.labels),
        ]
        if let driver = options.driver {
            body["DriverConfig"] = [
                "Name": .string(driver.name), "Options": object(driver.options),
            ]
        }
        if !options.subpath.isEmpty { body["Subpath"] = .string(options.subpath) }
        return body
    }

    static func object(_ labels: Labels) -> JSONValue {
        .object(labels.entries.map { JSONMember($0.key, .string($0.value)) })
    }
}

extension Duration {
    /// Saturates at the largest number that the engine takes.
    fileprivate var wholeNanoseconds: Int64 {
        let (seconds, attoseconds) = components
        let (whole, isTooLong) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        return isTooLong ? .max : whole.addingSaturating(attoseconds / 1_000_000_000)
    }
}

extension Int64 {
    fileprivate func addingSaturating(_ other: Int64) -> Int64 {
        let (sum, isTooLarge) = addingReportingOverflow(other)
        return isTooLarge ? .max : sum
    }
}
