import Agent
import ClusterPort
import FoundationEssentials
import JSONWire
import LinuxSystem
import SwarmCore
import Waiting

/// Carries out the steps of a `MoveEnd`, for one call of a manager.
struct MoveCall {
    let call: IncomingCall
    let engine: EngineClient
    let volumes: NodeVolumes
    var end = MoveEnd()

    private var id: String { String(end.order?.id ?? 0, radix: 16) }

    /// Answers requests until the manager ends the call.
    mutating func serve() async throws {
        do {
            while true { try await answer(try await call.readMessage()) }
        } catch {
            // In a task of its own, since this one is cancelled with the call.
            await Task { [engine, id, names = end.names] in
                for name in names { try? await engine.volume(name)?.discardStaging(of: id) }
            }.value
            throw (error as? Program.Failure).map(CallFailure.init) ?? error
        }
    }

    private mutating func answer(_ request: MoveEnd.Request) async throws {
        let measures = end.measures(for: request) ? request : nil
        let locked = request == .install ? end.names : []
        try volumes.lock(locked)
        var reply: MoveEnd.Reply
        do {
            defer { volumes.unlock(locked) }
            let plan = try end.plan(request, try await facts(measures: measures))
            reply = plan.reply
            for step in plan.steps { try await perform(step, &reply) }
        }
        try await call.writeMessage(reply)
    }

    /// `measures`: the request for which the volumes are measured.
    private func facts(measures: MoveEnd.Request?) async throws -> MoveEnd.Facts {
        var facts = MoveEnd.Facts()
        let root =
            try await engine.get("/info")["DockerRootDir"]?.stringValue?.split(separator: "/").last
            ?? ""
        if root.split(separator: ".").compactMap({ UInt32($0) }).count == 2 {
            facts.remapping = String(root)
        }
        facts.missingPaths = (end.order?.bindSources ?? []).filter {
            !FileManager.default.fileExists(atPath: engine.settings.root.ownPath(of: $0))
        }
        for name in end.names {
            guard let local = try await engine.volume(name) else { continue }
            var volume = MoveEnd.Volume(try await onThread { try local.sighting() })
            (volume.labels, volume.isPlain, volume.users) = (
                local.labels, local.isPlain, try await engine.users(ofVolume: name)
            )
            if let measures, local.isPlain {
                let size = try await onThread {
                    try FileTree(local.path).measure(isExact: measures != .confirm)
                }
                (volume.bytes, volume.fingerprint) = (size.archiveBytes, size.fingerprint)
            }
            facts.volumes[name] = volume
        }
        return facts
    }

    private func volume(_ name: String) async throws -> LocalVolume {
        guard let volume = try await engine.volume(name), volume.isPlain else {
            throw CallFailure.refused("the volume \(name) was removed")
        }
        return volume
    }

    private mutating func perform(_ step: MoveEnd.Step, _ reply: inout MoveEnd.Reply) async throws {
        switch step {
        case .create(let name, let labels): try await engine.createVolume(name, labels: labels)
        case .discard(let name): try await volume(name).discardStaging()
        case .reserve(let name, let bytes):
            let free = try DiskSpace(of: try await volume(name).folder).usable
            if free < bytes {
                throw CallFailure.refused(
                    "the copy needs \(bytes >> 20) MiB, and \(free >> 20) MiB are free"
                )
            }
        case .pack(let name): reply.digest = try await send(try await volume(name))
        case .unpack(let name): try await receive(try await volume(name), &reply)
        case .mark(let name, let mark):
            let volume = try await volume(name)
            try await onThread { try volume.write(mark) }
        case .setAside(let name, let new):
            try await engine.setAside(try await volume(name), as: new)
        case .install(let name):
            let (volume, id) = (try await volume(name), id)
            // The kernel replaces only empty directories, so no data is overwritten.
            try await onThread { try FileTree.move(volume.staging(of: id), to: volume.path) }
        }
    }

    private func send(_ volume: LocalVolume) async throws -> [UInt8] {
        // The fingerprint at `confirm` shows a change during the copy.
        async let digest = LocalVolume.digest(of: volume.path, for: end.order)
        try await volume.pack(to: call.write)
        try await call.finishReply()
        return try await digest
    }

    private mutating func receive(_ volume: LocalVolume, _ reply: inout MoveEnd.Reply) async throws
    {
        reply.notes = try await volume.unpack(for: id) {
            let part = try await call.read()
            try end.receive(bytes: part?.count ?? 0)
            return part
        }
        let (order, staging) = (end.order, volume.staging(of: id))
        async let digest = LocalVolume.digest(of: staging, for: order)
        try await volume.syncStaging(of: id)
        reply.digest = try await digest
    }
}
