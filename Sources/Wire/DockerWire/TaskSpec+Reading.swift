import JSONWire
import SwarmCore

extension TaskSpec {
    /// Throws: `DockerFault` if the members do not fit the kind of task.
    init(_ fields: Fields?) throws(DockerFault) {
        self.init()
        let mismatch = DockerFault(400, "mismatched Runtime and *Spec fields")
        guard let fields, let container = try fields.fields("ContainerSpec") else { throw mismatch }
        let runtime = try fields.text("Runtime")
        guard runtime == "" || runtime == "container", !fields.has("PluginSpec"),
            !fields.has("NetworkAttachmentSpec")
        else { throw mismatch }
        var spec = try ContainerSpec(container)
        if let resources = try fields.fields("Resources") {
            self.resources = try ResourceRequirements(resources)
            let limits = try resources.fields("Limits")
            spec.pidsMax = try limits?.number("Pids") ?? 0
        }
        self.runtime = .container(spec)
        if let policy = try fields.fields("RestartPolicy") { restart = try RestartPolicy(policy) }
        if let placement = try fields.fields("Placement") {
            self.placement = try Placement(placement)
        }
        networks = try NetworkAttachmentConfig.list(fields.list("Networks"))
        if let driver = try fields.fields("LogDriver") { logDriver = try Driver(driver) }
        forceUpdate = try fields.number("ForceUpdate") ?? 0
    }
}

extension ResourceRequirements {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        if let limits = try fields.fields("Limits") { self.limits = try Resources(limits) }
        if let reservations = try fields.fields("Reservations") {
            self.reservations = try Resources(reservations)
        }
        swapBytes = try fields.number("SwapBytes")
        memorySwappiness = try fields.number("MemorySwappiness")
    }
}

extension Resources {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        nanoCPUs = try fields.number("NanoCPUs") ?? 0
        memoryBytes = try fields.number("MemoryBytes") ?? 0
        for resource in try fields.list("GenericResources") {
            if let named = try resource.fields("NamedResourceSpec") {
                generic.append(
                    .named(kind: try named.text("Kind"), value: try named.text("Value"))
                )
            } else if let discrete = try resource.fields("DiscreteResourceSpec") {
                generic.append(
                    .discrete(
                        kind: try discrete.text("Kind"),
                        value: try discrete.number("Value") ?? 0
                    )
                )
            }
        }
    }
}

extension RestartPolicy {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        condition = try fields.choice("Condition", Names.restart, standard: .any)
        delay = try fields.duration("Delay")
        attemptsMax = try fields.number("MaxAttempts") ?? 0
        window = try fields.duration("Window")
    }
}

extension Placement {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        constraints = try fields.texts("Constraints")
        for preference in try fields.list("Preferences") {
            guard let spread = try preference.fields("Spread") else { continue }
            spreadOver.append(try spread.text("SpreadDescriptor"))
        }
        replicasMax = try fields.number("MaxReplicas") ?? 0
        for fields in try fields.list("Platforms") {
            var platform = Platform()
            platform.architecture = try fields.text("Architecture")
            platform.os = try fields.text("OS")
            platforms.append(platform)
        }
    }
}

extension ContainerSpec {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        image = try fields.text("Image")
        labels = try fields.labels("Labels")
        command = try fields.texts("Command")
        arguments = try fields.texts("Args")
        hostname = try fields.text("Hostname")
        environment = try fields.texts("Env")
        directory = try fields.text("Dir")
        user = try fields.text("User")
        groups = try fields.texts("Groups")
        if let privileges = try fields.fields("Privileges") {
            self.privileges = try Privileges(privileges)
        }
        hasInit = try fields.optionalFlag("Init")
        stopSignal = try fields.text("StopSignal")
        hasTerminal = try fields.flag("TTY")
        opensInput = try fields.flag("OpenStdin")
        isReadOnly = try fields.flag("ReadOnly")
        for mount in try fields.list("Mounts") { mounts.append(try Mount(mount)) }
        stopGracePeriod = try fields.duration("StopGracePeriod")
        if let check = try fields.fields("Healthcheck") { healthCheck = try HealthConfig(check) }
        hosts = try fields.texts("Hosts")
        if let dns = try fields.fields("DNSConfig") { self.dns = try DNSConfig(dns) }
        try readFiles(fields)
        isolation = try fields.choice("Isolation", Names.isolation, standard: 0)
        sysctls = try fields.labels("Sysctls")
        capabilitiesAdded = try fields.texts("CapabilityAdd")
        capabilitiesDropped = try fields.texts("CapabilityDrop")
        for fields in try fields.list("Ulimits") {
            var limit = ResourceLimit()
            limit.name = try fields.text("Name")
            limit.hard = try fields.number("Hard") ?? 0
            limit.soft = try fields.number("Soft") ?? 0
            limits.append(limit)
        }
        outOfMemoryScore = try fields.number("OomScoreAdj") ?? 0
    }

    /// Reads the references to secrets and configs.
    private mutating func readFiles(_ fields: Fields) throws(DockerFault) {
        for fields in try fields.list("Secrets") {
            var secret = SecretReference()
            secret.id = try fields.text("SecretID")
            secret.name = try fields.text("SecretName")
            if let file = try fields.fields("File") { secret.file = try FileTarget(file) }
            secrets.append(secret)
        }
        for fields in try fields.list("Configs") {
            var config = ConfigReference()
            config.id = try fields.text("ConfigID")
            config.name = try fields.text("ConfigName")
            if let file = try fields.fields("File") { config.file = try FileTarget(file) }
            config.isForRuntime = fields.has("Runtime")
            configs.append(config)
        }
    }
}

extension FileTarget {
    init(_ fields: Fields) throws(DockerFault) {
        self.init(name: try fields.text("Name"))
        user = try fields.text("UID")
        group = try fields.text("GID")
        mode = try fields.number("Mode") ?? 0
    }
}

extension DNSConfig {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        nameservers = try fields.texts("Nameservers")
        search = try fields.texts("Search")
        options = try fields.texts("Options")
    }
}

extension HealthConfig {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        test = try fields.texts("Test")
        interval = try fields.duration("Interval")
        timeout = try fields.duration("Timeout")
        retries = try fields.number("Retries") ?? 0
        startPeriod = try fields.duration("StartPeriod")
        startInterval = try fields.duration("StartInterval")
    }
}

extension Mount {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        kind = try fields.choice("Type", Names.mount, standard: .bind)
        source = try fields.text("Source")
        target = try fields.text("Target")
        isReadOnly = try fields.flag("ReadOnly")
        consistency = try fields.choice("Consistency", Names.consistency, standard: 0)
        if let fields = try fields.fields("BindOptions") {
            var options = BindOptions()
            options.propagation = try fields.choice("Propagation", Names.propagation, standard: 0)
            options.isFlat = try fields.flag("NonRecursive")
            options.makesSource = try fields.flag("CreateMountpoint")
            options.isReadOnlyFlat = try fields.flag("ReadOnlyNonRecursive")
            options.forcesReadOnly = try fields.flag("ReadOnlyForceRecursive")
            bind = options
        }
        if let fields = try fields.fields("VolumeOptions") {
            var options = VolumeOptions()
            options.copiesNothing = try fields.flag("NoCopy")
            options.labels = try fields.labels("Labels")
            if let driver = try fields.fields("DriverConfig") {
                options.driver = try Driver(driver)
            }
            options.subpath = try fields.text("Subpath")
            volume = options
        }
        if let fields = try fields.fields("TmpfsOptions") {
            var options = TmpfsOptions()
            options.bytes = try fields.number("SizeBytes") ?? 0
            options.mode = try fields.number("Mode") ?? 0
            options.options =
                try fields.textLists("Options").map { lists in
                    "\(JSONValue.array(lists.map { .strings($0) }))"
                } ?? ""
            tmpfs = options
        }
    }
}

extension Privileges {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        if let spec = try fields.fields("CredentialSpec") {
            let (config, file) = (try spec.text("Config"), try spec.text("File"))
            let registry = try spec.text("Registry")
            if registry != "" { credentialSpec = .registry(registry) }
            if file != "" { credentialSpec = .file(file) }
            if config != "" { credentialSpec = .config(config) }
        }
        if let fields = try fields.fields("SELinuxContext") {
            var context = SELinuxContext()
            context.isDisabled = try fields.flag("Disable")
            context.user = try fields.text("User")
            context.role = try fields.text("Role")
            context.type = try fields.text("Type")
            context.level = try fields.text("Level")
            selinux = context
        }
        if let fields = try fields.fields("Seccomp") {
            var seccomp = Seccomp()
            seccomp.mode = try fields.choice("Mode", Names.seccomp, standard: 0)
            seccomp.profile = try fields.bytes("Profile")
            self.seccomp = seccomp
        }
        if let fields = try fields.fields("AppArmor") {
            var appArmor = AppArmor()
            appArmor.mode = try fields.choice("Mode", Names.appArmor, standard: 0)
            self.appArmor = appArmor
        }
        forbidsNewPrivileges = try fields.flag("NoNewPrivileges")
    }
}
