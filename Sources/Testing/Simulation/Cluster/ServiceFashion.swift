import Base
import SwarmCore

/// The specs of simulated services beside their names and sizes: all alike, or of many kinds if
/// the seed chooses.
enum ServiceFashion {
    static func dress(
        _ spec: inout ServiceSpec,
        in plan: ClusterPlan,
        _ generator: inout SeededGenerator
    ) {
        var container = ContainerSpec()
        container.image = "app:1"
        if plan.hasVolumes {
            var mount = Mount()
            (mount.kind, mount.source, mount.target) = (
                .volume, "{{.Service.Name}}-{{.Task.Slot}}", "/data"
            )
            container.mounts = [mount]
            let share = generator.below(100)
            spec.annotations.labels[ServiceLabel.volumes] =
                share < 40 ? "pinned" : share < 80 ? "failover" : nil
        }
        spec.task.runtime = .container(container)
        spec.task.networks = [NetworkAttachmentConfig(target: "network-1")]
        reserve(nanoCPUs: 50_000_000, megabytes: 64, &spec)
        guard plan.isWild else {
            // A tenth at a time, so that an update of many tasks finishes.
            var update = UpdateConfig()
            update.parallelism = max(1, UInt64(plan.tasks / max(1, plan.services)) / 10)
            spec.update = update
            return
        }
        chooseMode(&spec, &generator)
        if generator.isLucky(percent: 30) {
            reserve(
                nanoCPUs: Int64(generator.within(0...40)) * 100_000_000,
                megabytes: Int64(generator.within(0...80)) * 100,
                &spec
            )
        }
        place(&spec, &generator)
        publish(&spec, &generator)
        spec.task.restart = restart(&generator)
        if generator.isLucky(percent: 10) { spec.task.networks = [] }
        if spec.mode?.isJob ?? false { return }
        if generator.isLucky(percent: 70) { spec.update = update(&generator) }
        if generator.isLucky(percent: 30) { spec.rollback = update(&generator) }
    }

    /// Makes a change that an update may have beside a new image.
    static func change(_ spec: inout ServiceSpec, _ generator: inout SeededGenerator) {
        switch generator.below(10) {
        case 0:
            spec.task.placement = nil
            place(&spec, &generator)
        case 1:
            spec.endpoint = nil
            publish(&spec, &generator)
        case 2:
            spec.task.networks = spec.task.networks.isEmpty ? [.init(target: "network-1")] : []
        case 3:
            reserve(nanoCPUs: Int64(generator.within(0...30)) * 100_000_000, megabytes: 64, &spec)
        case 4: spec.task.restart = restart(&generator)
        default: break
        }
    }

    static func setImage(_ name: String, _ spec: inout ServiceSpec) {
        guard var container = spec.task.container else { return }
        container.image = name
        spec.task.runtime = .container(container)
    }

    private static func chooseMode(_ spec: inout ServiceSpec, _ generator: inout SeededGenerator) {
        guard case .replicated(let replicas) = spec.mode else { return }
        switch generator.below(100) {
        case ..<15: spec.mode = .global
        case ..<22:
            spec.mode = .replicatedJob(
                concurrentMax: generator.within(1...4),
                completions: replicas
            )
        case ..<26: spec.mode = .globalJob
        default: return
        }
        if spec.mode?.isJob ?? false { setImage("app:exit-3", &spec) }
    }

    private static func reserve(nanoCPUs: Int64, megabytes: Int64, _ spec: inout ServiceSpec) {
        var reservations = Resources()
        reservations.nanoCPUs = nanoCPUs
        reservations.memoryBytes = megabytes << 20
        spec.task.resources = ResourceRequirements()
        spec.task.resources?.reservations = reservations
    }

    private static func place(_ spec: inout ServiceSpec, _ generator: inout SeededGenerator) {
        var placement = Placement()
        if generator.isLucky(percent: 20) {
            let zone = generator.pick(["a", "b", "c"]) ?? "a"
            let sign = generator.isLucky(percent: 50) ? "==" : "!="
            placement.constraints = ["node.labels.zone \(sign) \(zone)"]
        }
        if generator.isLucky(percent: 15), case .replicated = spec.mode {
            placement.replicasMax = generator.within(1...4)
        }
        if generator.isLucky(percent: 15) { placement.spreadOver = ["node.labels.zone"] }
        if placement != Placement() { spec.task.placement = placement }
    }

    private static func publish(_ spec: inout ServiceSpec, _ generator: inout SeededGenerator) {
        var endpoint = EndpointSpec()
        if generator.isLucky(percent: 15) {
            let published = UInt32(generator.within(8000...8003))
            endpoint.ports.append(PortConfig(target: 80, published: published, mode: .host))
        }
        if generator.isLucky(percent: 20) { endpoint.ports.append(PortConfig(target: 443)) }
        if endpoint.ports.isEmpty, generator.isLucky(percent: 20) { endpoint.mode = .dnsrr }
        if endpoint != EndpointSpec() { spec.endpoint = endpoint }
    }

    private static func restart(_ generator: inout SeededGenerator) -> RestartPolicy? {
        guard generator.isLucky(percent: 50) else { return nil }
        var policy = RestartPolicy()
        policy.condition = generator.pick([.any, .any, .onFailure, .none]) ?? .any
        policy.delay = generator.pick([nil, .zero, .seconds(1), .seconds(20)]) ?? nil
        policy.attemptsMax = generator.pick([0, 0, 1, 3]) ?? 0
        policy.window = generator.pick([nil, .seconds(10)]) ?? nil
        return policy
    }

    private static func update(_ generator: inout SeededGenerator) -> UpdateConfig {
        var config = UpdateConfig()
        config.parallelism = generator.within(0...3)
        config.delay = generator.pick([.zero, .zero, .seconds(1), .seconds(10)]) ?? .zero
        config.failureAction = generator.pick([.pause, .proceed, .rollback]) ?? .pause
        config.monitor = generator.pick([nil, .zero, .seconds(2), .seconds(20)]) ?? nil
        config.failureRatioMax = generator.pick([0, 0, 0.3]) ?? 0
        config.order = generator.pick([.stopFirst, .startFirst]) ?? .stopFirst
        return config
    }
}
