import Base
import JournalWire
import LinuxSystem
package import Node
package import NodeStore
import RaftNode
package import SwarmCore

/// A backup of a swarm: a manager's identity and its log, not encrypted yet.
package enum SwarmBackup {
    /// The most bytes of a backup, which the daemon and the command hold in memory.
    package static let bytesMax = 1 << 30
    /// A running manager may delete files while they are copied.
    private static let attemptsMax = 5

    /// `version`: the log has to reach this far; a follower applies entries before it stores them.
    package static func bytes(
        of member: Member,
        in folder: SwarmFolder,
        through version: Version
    ) throws -> [UInt8] {
        let first = BackupFile.Record.member(SwarmFolder.bytes(of: member))
        var fault: any Error = NodeFault(
            .unavailable,
            "this manager's disk is behind the swarm; try again"
        )
        for _ in 0..<attemptsMax {
            var bytes: [UInt8] = []
            do {
                let plan = try JournalBackup.write(
                    folder.log,
                    unlockKey: folder.unlockKey.value,
                    first: [first]
                ) {
                    bytes += $0
                    if bytes.count > bytesMax {
                        throw NodeFault(
                            .failed,
                            "the state is larger than 1 GiB; use 'waggle journal backup'"
                        )
                    }
                }
                if plan.lastIndex >= version.raw { return bytes }
            } catch { fault = error }
        }
        throw fault
    }

    /// Fills the empty folder of a node.
    static func restore(_ bytes: [UInt8], _ new: NewSwarm, _ settings: NodeSettings) throws {
        func read(_ each: (BackupFile.Record) throws -> Void) throws {
            var rest = bytes[...]
            try JournalBackup.read(
                next: { count in
                    defer { rest = rest.dropFirst(count) }
                    return Array(rest.prefix(count))
                },
                each: each
            )
        }
        var old: Member?
        try read { if case .member(let bytes) = $0 { old = SwarmFolder.member(from: bytes) } }
        guard let old, old.isManager, !old.isLocked else {
            throw NodeFault(
                .invalid,
                "the file has only a manager's log; restore it with 'waggle journal restore'"
            )
        }
        let own = ((try? NetworkInterfaces.addresses()) ?? []).map(\.address)
        // Other nodes find the manager by themselves at its old address.
        let isHere = old.host.map { own.contains($0) } ?? false
        let standard = settings.advertise ?? (isHere ? SocketEndpoint(old.address) : nil)
        var member = try SwarmAddress(new, configured: standard).member(old.identity)
        if member.address == old.address {
            member.listen = member.listen ?? old.listen
            member.dataPath =
                member.dataPath ?? old.dataPath.flatMap { own.contains($0) ? $0 : nil }
        }
        do {
            try settings.folder.create()
            _ = try JournalBackup.restore(to: settings.folder.log, from: read)
            try settings.folder.write(member)
        } catch {
            try settings.folder.remove()
            throw error
        }
    }
}
