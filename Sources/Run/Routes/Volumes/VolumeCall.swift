import Agent
import ClusterPort
import FoundationEssentials
import JSONWire
import LinuxSystem
import SwarmCore
import Waiting

/// A node's end of `waggle volume move`; the manager passes the data from one to the other.
///
///     source                          target
///     Order -> Offer                  Order with the Offer -> Offer       the task still runs
///     go -> archive, digest           archive -> digest                   for each volume
///     go -> [] (still unused)         go -> the volumes set aside         the copies take their places
struct VolumeCall: Sendable {
    struct Order: Codable {
        let move: String
        let volumes: [String]
        /// The slot's own tasks, which are stopped before the copy.
        let tasks: [String]
        /// The paths that the task mounts.
        let bindSources: [String]
        /// The volumes whose data on the target may be set aside.
        let replaceable: [String]
        /// Nil for the source.
        var offer: Offer?
    }

    struct Offer: Codable {
        var labels: [String: [String: String]] = [:]
        var bytes: UInt64 = 0
        /// The ids of a container's root under `userns-remap`, such as `200000.200000`.
        let remapping: String
    }

    /// The manager's message that the next step may begin.
    static let go: [UInt8] = [1]
    private static let partBytes = 1 << 20

    private let engine: EngineClient
    private let call: IncomingCall
    private let order: Order

    static func serve(_ call: IncomingCall, with engine: EngineClient?) async throws {
        guard let engine else { throw CallFailure.refused("its container engine does not answer") }
        try await call.accept()
        let end = VolumeCall(
            engine: engine,
            call: call,
            order: try Order(callBytes: try await call.receive())
        )
        guard UInt64(end.order.move, radix: 16) != nil else {
            throw CallFailure.refused("invalid request")
        }
        do {
            if let offer = end.order.offer {
                try await end.receive(offer)
            } else {
                try await end.send()
            }
        } catch let failure as Program.Failure {
            throw CallFailure.refused(
                failure.isMissing
                    ? "install \(failure.program)"
                    : "\(failure.program) has failed: \(failure.message.prefix { !$0.isNewline })"
            )
        }
    }

    private func remapping() async throws -> String {
        let last =
            try await engine.get("/info")["DockerRootDir"]?.stringValue?.split(separator: "/").last
            ?? ""
        return last.split(separator: ".").compactMap { UInt32($0) }.count == 2 ? String(last) : ""
    }

    // MARK: The source

    private func send() async throws {
        var (volumes, offer) = ([LocalVolume](), Offer(remapping: try await remapping()))
        for name in order.volumes {
            let volume = try await LocalVolume(name, of: engine)
            try await volume.checkUnused(by: engine, besides: order.tasks)
            offer.bytes += try await onThread { try FileTree(volume.path).size() }
            offer.labels[name] = volume.labels
            volumes.append(volume)
        }
        try await call.send(offer.callBytes)
        for volume in volumes {
            _ = try await call.receive()
            try await volume.checkUnused(by: engine)
            let tar = try volume.pack()
            while case let part = await onThread({ tar.read(Self.partBytes) }), !part.isEmpty {
                try await call.write(part)
            }
            try await onThread { try tar.finish() }
            try await call.finishReply()
            // Afterwards, so that it also shows a change during the copy.
            try await call.send(try await LocalVolume.digest(of: volume.path).callBytes)
        }
        _ = try await call.receive()
        for volume in volumes { try await volume.checkUnused(by: engine) }
        try await call.send([String]().callBytes)
    }

    // MARK: The target

    private func receive(_ offer: Offer) async throws {
        let volumes = try await prepare(for: offer)
        try await call.send(offer.callBytes)
        do {
            for volume in volumes { try await call.send(try await copy(to: volume).callBytes) }
            _ = try await call.receive()
            for volume in volumes { try await check(volume) }
            var setAside: [String] = []
            for volume in volumes {
                if let name = try await install(volume) { setAside.append(name) }
            }
            try await call.send(setAside.callBytes)
        } catch {
            for volume in volumes { await volume.discardStaging(of: order.move) }
            throw error
        }
    }

    private func prepare(for offer: Offer) async throws -> [LocalVolume] {
        guard try await remapping() == offer.remapping else {
            throw CallFailure.refused(
                "its engine has another userns-remap than the source's, so the owners would be wrong"
            )
        }
        for path in order.bindSources
        where !FileManager.default.fileExists(atPath: engine.settings.root.ownPath(of: path)) {
            throw CallFailure.refused(
                "the task mounts \(path), which is missing there; bind mounts are not copied"
            )
        }
        var volumes: [LocalVolume] = []
        for name in order.volumes {
            let volume = try await LocalVolume(
                name,
                of: engine,
                creatingWith: offer.labels[name] ?? [:]
            )
            try await check(volume)
            await volume.discardStaging()
            volumes.append(volume)
        }
        if let free = try volumes.first.map({ try DiskSpace(of: $0.folder).usable }),
            free < offer.bytes
        {
            throw CallFailure.refused(
                "the copy needs \(offer.bytes >> 20) MiB, and \(free >> 20) MiB are free"
            )
        }
        return volumes
    }

    private func check(_ volume: LocalVolume) async throws {
        try await volume.checkUnused(by: engine)
        guard try volume.hasData, !order.replaceable.contains(volume.name) else { return }
        throw CallFailure.refused(
            "the volume \(volume.name) has data there; --replace sets it aside, and --no-copy starts the task on it"
        )
    }

    /// Returns the digest of the copy, once that is on the disk.
    private func copy(to volume: LocalVolume) async throws -> [UInt8] {
        let (tar, staging) = (try volume.unpack(for: order.move), volume.staging(of: order.move))
        defer { tar.stop() }
        while let part = try await call.read() { try await onThread { try tar.write(part) } }
        try await onThread { try tar.finish() }
        async let digest = LocalVolume.digest(of: staging)
        _ = try await onThread {
            try Program.output(of: "sync", ["--file-system", staging], seconds: 3_600)
        }
        return try await digest
    }

    /// Returns the name of the volume that has the earlier data, if there was any.
    private func install(_ volume: LocalVolume) async throws -> String? {
        let aside =
            try volume.hasData
            ? try await LocalVolume(
                "\(volume.name).replaced-\(order.move.prefix(8))",
                of: engine,
                creatingWith: [:]
            ) : nil
        let staging = volume.staging(of: order.move)
        try await onThread { () throws in
            // A later move has discarded it if this one was cancelled.
            _ = try FileIdentity(path: staging)
            // The kernel replaces only empty directories, so no data is overwritten.
            if let aside { try FileTree.move(volume.path, to: aside.path) }
            try FileTree.move(staging, to: volume.path)
        }
        return aside?.name
    }
}
