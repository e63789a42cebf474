import SwarmCore

/// Reads specs as clients send them.
///
/// An absent member keeps its default. What differs only in form is made equal here, since the
/// orchestrator compares specs.
extension ServiceSpec {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        annotations = Annotations(
            name: try fields.text("Name"),
            labels: try fields.labels("Labels")
        )
        task = try TaskSpec(fields.fields("TaskTemplate"))
        mode = try Mode(fields.fields("Mode"))
        if let update = try fields.fields("UpdateConfig") { self.update = try UpdateConfig(update) }
        // A job may have none, but `inspect` shows the default.
        if mode?.isJob == true, update == UpdateConfig?.none.withDefaults { update = nil }
        if let rollback = try fields.fields("RollbackConfig") {
            self.rollback = try UpdateConfig(rollback)
        }
        networks = try NetworkAttachmentConfig.list(fields.list("Networks"))
        if let endpoint = try fields.fields("EndpointSpec") {
            self.endpoint = try EndpointSpec(endpoint)
        }
    }
}

extension ServiceSpec.Mode {
    /// A service without a mode has one replica.
    init(_ fields: Fields?) throws(DockerFault) {
        guard let fields else {
            self = .replicated(replicas: 1)
            return
        }
        let names = ["Replicated", "Global", "ReplicatedJob", "GlobalJob"].filter { fields.has($0) }
        if names.count > 1 { throw DockerFault(400, "must specify only one service mode") }
        switch names.first {
        case "Global": self = .global
        case "GlobalJob": self = .globalJob
        case "ReplicatedJob":
            let job = try fields.fields("ReplicatedJob")
            let concurrent = try job?.number("MaxConcurrent", as: UInt64.self) ?? 1
            self = .replicatedJob(
                concurrentMax: concurrent,
                completions: try job?.number("TotalCompletions") ?? concurrent
            )
        default:
            let replicas = try fields.fields("Replicated")?.number("Replicas", as: UInt64.self)
            self = .replicated(replicas: replicas ?? 1)
        }
    }
}

extension UpdateConfig {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        parallelism = try fields.number("Parallelism") ?? 0
        delay = try fields.duration("Delay") ?? .zero
        failureAction = try fields.choice(
            "FailureAction",
            Names.failureAction,
            standard: .pause
        )
        monitor = try fields.duration("Monitor")
        failureRatioMax = Float(try fields.fraction("MaxFailureRatio") ?? 0)
        order = try fields.choice("Order", Names.order, standard: .stopFirst)
    }
}

extension EndpointSpec {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        mode = try fields.choice("Mode", Names.endpointMode, standard: .vip)
        for port in try fields.list("Ports") { ports.append(try PortConfig(port)) }
    }
}

extension PortConfig {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        name = try fields.text("Name")
        transport = try fields.choice("Protocol", Names.transport, standard: .tcp)
        target = try fields.number("TargetPort") ?? 0
        published = try fields.number("PublishedPort") ?? 0
        mode = try fields.choice("PublishMode", Names.publishMode, standard: .ingress)
    }
}

extension NetworkAttachmentConfig {
    static func list(_ list: [Fields]) throws(DockerFault) -> [Self] {
        var configs: [Self] = []
        for fields in list {
            var config = Self(target: try fields.text("Target"))
            config.aliases = try fields.texts("Aliases")
            config.options = try fields.labels("DriverOpts")
            configs.append(config)
        }
        return configs
    }
}

extension Driver {
    init(_ fields: Fields) throws(DockerFault) {
        self.init(name: try fields.text("Name"), options: try fields.labels("Options"))
    }
}

extension NodeSpec {
    /// `old`: keeps what the API does not show.
    init(_ fields: Fields, over old: NodeSpec) throws(DockerFault) {
        self = old
        annotations.name = try fields.text("Name")
        annotations.labels = try fields.labels("Labels")
        desiredRole = try fields.choice("Role", Names.role, standard: .worker)
        availability = try fields.choice("Availability", Names.availability, standard: .active)
    }
}
