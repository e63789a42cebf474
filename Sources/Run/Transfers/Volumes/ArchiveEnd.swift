import Base
package import Agent
package import ClusterPort
import FoundationEssentials
import JSONWire
import LinuxSystem
package import SwarmCore
import Waiting

/// The node's end of `waggle volume export` and `import`, with the two halves of a move.
///
///     export: order -> the size, the archive, true
///     import: order -> true; the archive -> true; true -> the volume with the earlier data
package struct ArchiveEnd: Sendable {
    private static let stagingID = "import"
    /// An import ends before it takes the last space from the node's other programs.
    private static let freeBytesMin: UInt64 = 32 << 20

    private let order: VolumeArchive
    private let engine: EngineClient
    private let volumes: NodeVolumes

    /// Takes the node's engine, and the owner of its locks.
    package init(_ order: VolumeArchive, _ engine: EngineClient, _ volumes: NodeVolumes) {
        (self.order, self.engine, self.volumes) = (order, engine, volumes)
    }

    /// Answers a manager's call.
    package static func serve(
        _ call: IncomingCall,
        _ engine: EngineClient,
        _ volumes: NodeVolumes
    ) async throws {
        try await call.accept()
        let end = ArchiveEnd(try await call.readMessage(), engine, volumes)
        if case .export = end.order.direction {
            let export = try await end.beginExport()
            try await call.writeMessage(export.bytes)
            try await export.send(call.write)
            try await call.finishReply()
            return try await call.writeMessage(true)
        }
        try await end.look()
        try await call.writeMessage(true)
        let aside = try await end.receive(call.read) {
            try await call.writeMessage(true)
            _ = try await call.readMessage() as Bool
        }
        try await call.writeMessage(aside)
    }

    /// The volume, if it exists; throws if the order is refused.
    @discardableResult
    package func look() async throws -> LocalVolume? {
        let local = try await engine.volume(order.name)
        var volume: MoveEnd.Volume?
        if let local {
            let isExport = if case .export = order.direction { true } else { false }
            volume = MoveEnd.Volume(try await onThread { try local.sighting() })
            volume?.isPlain = local.isPlain
            volume?.users = try await engine.users(ofVolume: order.name, writing: isExport)
        }
        try order.check(volume)
        return local
    }

    // MARK: Export

    /// An export that nothing has refused.
    package struct Export: Sendable {
        /// The size of its files.
        package let bytes: UInt64
        /// Passes on the archive; only a whole one gets its checksum.
        package let send: @Sendable (_ write: ([UInt8]) async throws -> Void) async throws -> Void

        /// Takes both.
        package init(
            bytes: UInt64,
            send: @escaping @Sendable (([UInt8]) async throws -> Void) async throws -> Void
        ) { (self.bytes, self.send) = (bytes, send) }
    }

    /// Throws a refusal before the first byte.
    package func beginExport() async throws -> Export {
        guard let volume = try await look() else { throw CallFailure.noAnswer }
        let size = try await onThread { try FileTree(volume.path).measure() }
        let isLive = order.direction == .export(isLive: true)
        return Export(bytes: size.bytes) { write in
            var seal = ArchiveSeal()
            try await write(ArchiveSeal.opening)
            do {
                try await volume.pack { part in
                    seal.add(part[...])
                    try await write(part)
                }
            } catch let failure as Program.Failure {
                // Status 1 says that a file has changed meanwhile.
                if failure.status != 1 { throw CallFailure(failure) }
            }
            if !isLive,
                try await onThread({ try FileTree(volume.path).measure() }).fingerprint
                    != size.fingerprint
            {
                throw CallFailure.refused("the volume \(volume.name) has changed during the export")
            }
            try await write(seal.closing)
        }
    }

    // MARK: Import

    /// Unpacks an archive beside the volume's files, and puts it in their place if `confirm` returns.
    ///
    /// Returns the volumes with the earlier data.
    package func receive(
        _ read: () async throws -> [UInt8]?,
        confirm: () async throws -> Void
    ) async throws -> [String] {
        let key = "\(Self.stagingID) \(order.name)"
        do { try volumes.lock([key]) } catch {
            throw CallFailure.refused("another import of \(order.name) has not ended yet")
        }
        defer { volumes.unlock([key]) }
        let isNew = try await look() == nil
        if isNew { try await engine.createVolume(order.name, labels: [:]) }
        do {
            guard let volume = try await look() else { throw CallFailure.noAnswer }
            await volume.discardStaging(of: Self.stagingID)
            try await unpack(read, beside: volume)
            try await confirm()
            return try await install()
        } catch {
            // In a task of its own, since this one may be cancelled.
            await Task { await undo(removing: isNew) }.value
            throw (error as? Program.Failure).map(CallFailure.init) ?? error
        }
    }

    private func unpack(
        _ read: () async throws -> [UInt8]?,
        beside volume: LocalVolume
    ) async throws {
        var check = ArchiveCheck()
        _ = try await volume.unpack(for: Self.stagingID, mode: 0o755) {
            while let part = try await read() {
                let hadEnded = check.hasEnded
                try check.add(part)
                if hadEnded { continue }
                guard try DiskSpace(of: volume.folder).usable >= Self.freeBytesMin else {
                    throw CallFailure.refused("the disk has no room for the archive")
                }
                return part
            }
            try check.finish()
            return nil
        }
        try await volume.syncStaging(of: Self.stagingID)
    }

    private func install() async throws -> [String] {
        try volumes.lock([order.name])
        defer { volumes.unlock([order.name]) }
        guard let volume = try await look() else {
            throw CallFailure.refused("the volume \(order.name) was removed meanwhile")
        }
        let old = try await onThread { try volume.sighting() }
        let asides =
            old.isEmpty ? [] : [MoveEnd.asideName(of: order.name, id: KernelRandom.uint64())]
        // The manager's call may end now, and the volume must not stay without files.
        try await Task {
            for name in asides { try await engine.setAside(volume, as: name) }
            try await onThread {
                try FileTree.move(volume.staging(of: Self.stagingID), to: volume.path)
                if old.mark?.kind ?? .current != .current { try volume.removeMark() }
            }
        }.value
        return asides
    }

    private func undo(removing isNew: Bool) async {
        guard let volume = try? await engine.volume(order.name) else { return }
        await volume.discardStaging(of: Self.stagingID)
        if isNew, FileTree(volume.path).isEmpty {
            // The engine refuses if a container has taken it meanwhile.
            try? await engine.delete("/volumes/" + Percent.encode(order.name))
        }
    }
}
