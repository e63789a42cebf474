import Agent
import JSONWire
import LinuxSystem
import Node
import NodeRuntime
import Synchronization
import Waiting

extension MachineChecks {
    /// The engine reads all files of its volumes for this, so it is kept for some minutes.
    private static let lastContents = Mutex<
        (contents: DiskContents, used: UInt64, until: ContinuousClock.Instant)?
    >(nil)

    /// Adds what takes the space of the engine's disk, if that is filling.
    func explainDisks(of machine: inout MachineState) async {
        guard let engine = swarm.parts?.agent?.engine,
            let total = try? DiskSpace(
                of: engine.settings.root.ownPath(of: engine.settings.dataRoot)
            ).total,
            let place = machine.disks.firstIndex(where: { $0.isFilling && $0.limit == total })
        else { return }
        let used = machine.disks[place].used
        let known = Self.lastContents.withLock { $0 }
        if let known, .now < known.until, max(known.used, used) - min(known.used, used) < total / 50
        {
            return machine.disks[place].contents = known.contents
        }
        let contents = await Self.contents(of: engine)
        Self.lastContents.withLock { $0 = (contents, used, .now + .seconds(300)) }
        machine.disks[place].contents = contents
    }

    private static func contents(of engine: EngineClient) async -> DiskContents {
        func size(_ value: JSONValue?) -> UInt64 { UInt64(clamping: value?.intValue ?? 0) }
        async let usage = try? engine.get("/system/df?type=volume", timeoutMilliseconds: 4_000)
        var contents = DiskContents()
        let containers = (try? await engine.allContainers()) ?? []
        for container in containers {
            let folder =
                "\(engine.settings.dataRoot)/containers/\(container["Id"]?.stringValue ?? "")"
            let name = container["Names"]?.arrayValue?.first?.stringValue?.dropFirst() ?? ""
            let tree = FileTree(engine.settings.root.ownPath(of: folder))
            contents.logs[String(name)] = await onThread { try? tree.measure().bytes }
        }
        for image in (try? await engine.get("/images/json?shared-size=1"))?.arrayValue ?? [] {
            let own = size(image["Size"]) - min(size(image["SharedSize"]), size(image["Size"]))
            let isUsed = containers.contains { $0["ImageID"] == image["Id"] }
            if isUsed { contents.usedImages += own } else { contents.unusedImages += own }
        }
        for volume in await usage?["Volumes"]?.arrayValue ?? [] {
            contents.volumes[volume["Name"]?.stringValue ?? ""] = size(volume["UsageData"]?["Size"])
        }
        return contents.largest
    }
}
