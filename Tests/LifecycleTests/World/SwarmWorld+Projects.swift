import Base
import Node
import SwarmCore

@testable import Simulation

/// A Compose file, and what has become of its deploys.
struct SwarmProject {
    static let folder = "/shop/uploads"

    var version = 1
    /// The versions whose migration fails.
    var broken: Set<Int> = []
    /// The name of the service that writes to the folder.
    var web = "web"
    var scale: UInt64 = 1

    var deploy: SwarmDeploy?
    var isDeployed = false
    /// The machine to deploy from, by the ids that it has had.
    var owners: [String: SwarmMachine] = [:]
    var lastOwner: SwarmMachine?
    /// The versions whose migration was written together with the services that wait for it.
    var guarded: Set<Int> = []
    var migrated = 0
    /// The highest version that a deploy has begun with.
    var attempted = 0
    /// Whether its owners also type `waggle project` and deploy single services.
    var hasCommands = false
    /// Nil unless they also edit the file, and have a restore.
    var edits: ProjectEdits?
    /// The services that a command has reported as stopped.
    var stopped: Set<String> = []
}

/// What the owners of a project type.
enum ProjectOperation: CaseIterable {
    case change, breakMigration, repeatDeploy, rename, scaleInFile, takeOver
    case scale, rollBack, removeStack, move, drain, prune, runContainer, runCompose
}

/// A database and a web service that are tied to the deploying node, a migration, and a cache that may move.
extension SwarmWorld {
    private var projectServices: [Service] {
        state.allServices.filter {
            $0.spec.annotations.isProject && !$0.isPendingDelete && $0.name != ProjectEdits.restore
        }
    }

    var owner: SwarmMachine {
        let id = state.service(named: "shop_db")?.spec.annotations.labels[ServiceLabel.projectNode]
        return id.flatMap { extras.project.owners[$0] } ?? extras.project.lastOwner ?? machines[0]
    }

    private func projectSpecs(on node: NodeID) -> [ServiceSpec] {
        let file = extras.project
        let (folder, keys) = (file.edits?.folder ?? "/shop", file.edits?.volume ?? "keys")
        var all = [
            spec("shop_db", reads: [folder + "/init"], writes: ["data"], isPinned: true),
            spec("shop_\(file.web)", image: "web:\(file.version)", writes: [SwarmProject.folder]),
            spec(
                "shop_media",
                .replicated(replicas: file.scale),
                reads: [folder + "/init"],
                writes: ["media"],
                isPinned: true
            ),
            spec(
                "shop_migrate",
                .replicatedJob(concurrentMax: 1, completions: 1),
                image: "migrate:\(file.version)"
            ),
            spec("shop_cache", writes: [keys], isPinned: true),
        ]
        if let edits = file.edits {
            let mode: ServiceSpec.Mode =
                edits.isRestoreJob
                ? .replicatedJob(concurrentMax: 1, completions: 1) : .replicated(replicas: 1)
            all.append(
                spec(
                    ProjectEdits.restore,
                    mode,
                    reads: [folder + "/dumps"],
                    writes: [keys],
                    isPinned: true
                )
            )
            all[5].annotations.labels[ServiceLabel.projectProfiles] = "tools"
            all[5].task.restart = RestartPolicy()
            all[5].task.restart?.condition = .none
        }
        all[1].annotations.labels[ServiceLabel.after] = "migrate"
        all[2].annotations.labels[ServiceLabel.sharesVolumes] = file.scale > 1 ? "true" : nil
        all[3].annotations.labels[ServiceLabel.after] = "db"
        all[3].task.restart = RestartPolicy()
        all[3].task.restart?.condition = .none
        for index in all.indices {
            if plan.defect == .unorderedStart {
                all[index].annotations.labels[ServiceLabel.after] = nil
            }
            all[index].annotations.labels["com.docker.stack.namespace"] = "shop"
            all[index].annotations.labels[ServiceLabel.projectNode] = "\(node)"
            all[index].annotations.labels[ServiceLabel.projectFolder] = folder
            all[index].task.placement = Placement()
            all[index].task.placement?.constraints =
                index < 3 || index == 5 ? ["node.id==\(node)"] : []
            if var container = all[index].task.container, index != 2,
                index < 4 || file.edits?.isExternal != true
            {
                // The volume media is external.
                for place in container.mounts.indices where container.mounts[place].kind == .volume
                {
                    container.mounts[place].volume = Mount.VolumeOptions()
                    container.mounts[place].volume?.labels[ServiceLabel.stack] = "shop"
                }
                all[index].task.runtime = .container(container)
            }
            guard !all[index].isMigration else { continue }
            all[index].update = UpdateConfig()
            all[index].update?.failureAction = .proceed
        }
        return all
    }

    func deployProject(from other: SwarmMachine? = nil, only: String? = nil) {
        let machine = other ?? owner
        guard let node = machine.node, let manager = generator.pick(current.filter(\.isUp)) else {
            return
        }
        let specs = projectSpecs(on: node)
        let orphans = projectServices.map(\.name).filter {
            !specs.map(\.annotations.name).contains($0)
        }
        var options = Deploy.Options()
        options.recreated = only.map { [$0] } ?? []
        let chosen = specs.filter { spec in
            only.map { $0 == spec.annotations.name }
                ?? (spec.annotations.name != ProjectEdits.restore)
        }
        extras.project.stopped.subtract(chosen.map(\.annotations.name))
        let deploy = SwarmDeploy(
            chosen,
            orphans: only == nil ? orphans : [],
            options: options,
            on: machine,
            by: manager,
            at: now
        )
        note("the operator: version \(extras.project.version) is deployed from \(machine.name)")
        extras.project.owners["\(node)"] = machine
        extras.project.deploy = deploy
        extras.project.isDeployed = false
        run(deploy)
    }

    func noteWrite(of spec: ServiceSpec, by deploy: SwarmDeploy) {
        let version = spec.task.version
        // Managers wait for 5 s for the rest of a deploy.
        if spec.isMigration, spec.annotations.name != ProjectEdits.restore,
            version > extras.project.attempted,
            now.milliseconds(since: deploy.start) < 4_000
        {
            extras.project.guarded.insert(version)
        }
    }

    /// Does something, and something else later; in the end, it deploys a version that works.
    func operateProject() {
        later(generator.within(1_000...5_000)) { $0.operateProject() }
        let isWaiting =
            extras.project.deploy.map {
                now.milliseconds(since: $0.start) < (checks.isQuiet ? 90_000 : 20_000)
            } ?? false
        if isWaiting || !state.volumes.common.moves.isEmpty { return }
        extras.project.lastOwner = owner
        extras.project.attempted = extras.project.version
        extras.project.deploy = nil
        if checks.isQuiet || generator.isLucky(percent: 30) {
            for node in state.allNodes where node.spec.availability != .active {
                set(.active, of: node)
            }
        }
        noteRestore()
        guard checks.isQuiet else {
            if extras.project.edits != nil, generator.isLucky(percent: 55) { return editProject() }
            if extras.project.hasCommands, generator.isLucky(percent: 60) {
                return commandProject()
            }
            guard
                let operation = generator.pick(
                    ProjectOperation.allCases + [.takeOver, .takeOver, .change]
                )
            else { return }
            extras.project.isDeployed = false
            return perform(operation, on: Int(generator.below(UInt32(plan.nodes))))
        }
        if !extras.project.isDeployed || missing != nil { perform(ProjectOperation.change, on: 0) }
    }

    func perform(_ operation: ProjectOperation, on index: Int) {
        let machine = machines[index]
        note("the operator: \(operation), \(machine.name)")
        switch operation {
        case .change, .breakMigration:
            extras.project.version += 1
            if operation == .breakMigration { extras.project.broken.insert(extras.project.version) }
        case .repeatDeploy: break
        case .rename: extras.project.web = extras.project.web == "web" ? "site" : "web"
        case .scaleInFile: extras.project.scale = 3 - extras.project.scale
        case .takeOver:
            if generator.isLucky(percent: 70) { copyFolder(to: machine) }
            return takeOver(from: machine)
        case .scale:
            return scale(
                generator.pick(projectServices.filter { !$0.spec.isMigration }),
                to: generator.within(0...2)
            )
        case .rollBack:
            return submit(
                projectServices.filter { $0.spec.task.container?.image.hasPrefix("web") == true }
                    .map { .rollBackService($0.id, $0.meta.version) }
            )
        case .removeStack:
            submit(removals(of: projectServices.map(\.name) + [ProjectEdits.restore]))
            return later(200) { $0.deployProject() }
        case .move: return move(ServiceSlot(service: "shop_cache", slot: 1), to: index)
        case .drain: return machine.node.flatMap(state.node).map { set(.drain, of: $0) } ?? ()
        case .prune: return deleteVolumes(on: machine)
        case .runContainer: return machines.forEach(checkNewContainers)
        case .runCompose: return runCompose()
        }
        deployProject()
    }

    /// Only the managers of a whole project know where its folder is.
    private func takeOver(from machine: SwarmMachine) {
        let nodes = projectServices.map { $0.spec.annotations.labels[ServiceLabel.projectNode] }
        guard nodes.count == 5, let node = owner.node, !owner.faults.contains(.remove),
            state.node(node) != nil,
            state.service(named: "shop_db")?.spec.annotations.labels[ServiceLabel.projectNode]
                == "\(node)"
        else { return }
        deployProject(from: machine)
    }

    private func copyFolder(to machine: SwarmMachine) {
        machine.engine.volumes.all[SwarmProject.folder] =
            owner.engine.volumes.all[SwarmProject.folder]
    }

    private func scale(_ service: Service?, to count: UInt64) {
        guard let service else { return }
        var spec = service.spec
        spec.mode = .replicated(replicas: count)
        guard spec.scalingRefusal(after: service) == nil || plan.defect == .uncheckedScale else {
            return figures["refused scalings", default: 0] += 1
        }
        submit([.updateService(service.id, service.meta.version, spec)])
    }

    /// Compose's database gets the data while no task has it.
    private func runCompose() {
        scale(state.service(named: "shop_db"), to: 0)
        later(4_000) { world in
            let machine = world.owner
            guard machine.users(of: "data").isEmpty, world.extras.project.deploy == nil,
                !world.checks.isQuiet
            else { return }
            var container = WritingContainer()
            container.name = "shop-db-1"
            container.sources = ["data"]
            for (key, value) in ["project": "shop", "service": "db", "oneoff": "False"] {
                container.labels["com.docker.compose.\(key)"] = value
            }
            machine.engine.volumes.containers = [container]
            world.scale(world.state.service(named: "shop_db"), to: 1)
        }
    }

    /// Does what the deploy's end advises.
    func follow(_ outcome: Deploy.Outcome, of deploy: SwarmDeploy) {
        switch outcome {
        case .deployed where deploy.specs.count == 1:
            figures["deploys of one service", default: 0] += 1
        case .deployed:
            figures["deploys", default: 0] += 1
            extras.project.isDeployed = true
            if extras.project.migrated < deploy.specs[3].task.version {
                fail("a deploy succeeds without its migration")
            }
        case .failed: figures["failed deploys", default: 0] += 1
        case .refused(let reasons):
            note("deploy: \(reasons)")
            for machine in machines
            where reasons.contains(where: { $0.contains("shop-db-1 on \(machine.name)") }) {
                figures["second writers", default: 0] += 1
                machine.engine.volumes.containers = []
            }
            if reasons.contains(where: { $0.contains("differs") }) {
                figures["different folders", default: 0] += 1
            }
        default: note("deploy: \(outcome)")
        }
    }
}

extension ServiceSpec {
    fileprivate var isMigration: Bool { mode?.isJob == true }
}

extension TaskSpec {
    var version: Int { container?.image.split(separator: ":").last.flatMap { Int($0) } ?? 0 }
}
