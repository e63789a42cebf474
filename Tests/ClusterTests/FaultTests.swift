import Foundation
import Glibc
import Harness
import MemberService
import Testing

/// Full disks, unusable folders and damaged files: the error messages and the consequences.
@Suite("Disk faults of members", .serialized)
struct FaultTests {
    /// Keeps many small segments.
    private static let segments = ["--segment", "16384", "--snapshot", "1000000"]

    @Test("two processes cannot share a folder")
    func inUse() throws {
        try Service.withFolder { folder in
            let cluster = try Service.cluster(folder)
            defer { cluster.killAll() }
            try cluster.startAll()
            #expect(cluster.leader() != nil)
            let other = try MemberCluster(program: Service.path, folder: folder)
            try other.start(1)
            #expect(other.end(1) == 2)
            let reported = other.complaints(1)
            #expect(
                reported.contains(
                    "\(folder)/1: the journal is in use by another process; stop it first"
                )
            )
            #expect(cluster.status(1) != nil)
        }
    }

    @Test("a key that other users can read is rejected with advice")
    func permissions() throws {
        try Service.withFolder { folder in
            let cluster = try Service.cluster(folder)
            defer { cluster.killAll() }
            try cluster.startAll()
            #expect(cluster.leader() != nil)
            cluster.kill(1)
            try Self.setMode(0o644, of: "\(cluster.path(1))/key")
            try cluster.start(1)
            #expect(cluster.end(1) == 2)
            #expect(cluster.complaints(1).contains("key: others may read it (mode 644); chmod 600"))
            try Self.setMode(0o600, of: "\(cluster.path(1))/key")
            try cluster.start(1)
            #expect(Self.eventually { (cluster.status(1)?.leader ?? 0) != 0 })
        }
    }

    @Test(
        "a folder of another user is rejected with advice",
        .enabled(if: getuid() == 0 && Self.has("/usr/bin/setpriv"), "needs root and setpriv")
    )
    func owner() throws {
        try Service.withFolder { folder in
            let cluster = try Service.cluster(folder)
            defer { cluster.killAll() }
            try cluster.startAll()
            #expect(cluster.leader() != nil)
            cluster.kill(1)
            // The user may access the cluster's folder, but not the member's.
            try Self.setMode(0o755, of: folder)
            cluster.wrappers[1] = ["/usr/bin/setpriv", "--reuid", "65534", "--clear-groups", "--"]
            try cluster.start(1)
            #expect(cluster.end(1) == 2)
            let reported = cluster.complaints(1)
            #expect(
                reported.contains("Permission denied; make the daemon's user the owner"),
                "\(reported)"
            )
            #expect(reported.contains("\(folder)/1"))
        }
    }

    @Test(
        "a read-only disk is rejected with advice",
        .enabled(if: PrivateDisk.isPossible, "needs root and mount namespaces")
    )
    func readOnly() throws {
        try Service.withFolder { folder in
            let cluster = try Service.cluster(folder)
            defer { cluster.killAll() }
            let disk = try PrivateDisk(at: cluster.path(1), megabytes: 32)
            cluster.wrappers[1] = disk.entering
            try cluster.startAll()
            #expect(cluster.leader() != nil)
            #expect(Self.eventually { (cluster.status(1)?.leader ?? 0) != 0 })
            cluster.kill(1)
            try disk.remount("ro")
            try cluster.start(1)
            #expect(cluster.end(1) == 2)
            let reported = cluster.complaints(1)
            #expect(reported.contains("\(folder)/1"))
            #expect(reported.contains("Read-only file system; mount it writable"), "\(reported)")
            try disk.remount("rw")
            try cluster.start(1)
            #expect(Self.eventually { (cluster.status(1)?.leader ?? 0) != 0 })
        }
    }

    @Test(
        "a member with a full disk reports it, does not block the others, and catches up later",
        .enabled(if: PrivateDisk.isPossible, "needs root and mount namespaces")
    )
    func full() throws {
        try Service.withFolder { folder in
            let cluster = try Service.cluster(folder, Self.segments + ["--reserve", "32768"])
            let disk = try PrivateDisk(at: cluster.path(1), megabytes: 4)
            cluster.wrappers[1] = disk.entering
            let trial = try Trial(cluster, clients: 4)
            defer { trial.end() }
            #expect(trial.progress(50))
            disk.fill()
            // More than the existing segments can hold.
            #expect(trial.progress(2000), "\(cluster.complaints(1))")
            if cluster.pid(1) == nil {
                #expect(cluster.end(1) == 3)
                let reported = cluster.complaints(1)
                #expect(reported.contains("\(folder)/1: no space for another segment; free some"))
            }
            try disk.free()
            // The member may have hit the full disk only now, and stopped.
            let isBack = Self.eventually {
                if cluster.pid(1) == nil { try? cluster.start(1) }
                return (cluster.status(1)?.leader ?? 0) != 0
            }
            #expect(isBack)
            #expect(trial.progress(50))
            #expect(trial.check() == [])
        }
    }

    enum Damage: String, CaseIterable {
        case cutOff, flipped, swapped, doubled, missing
    }

    @Test(
        "a member with damaged segments recovers, or reports the damaged file",
        arguments: Damage.allCases
    )
    func damaged(_ damage: Damage) throws {
        try Service.withFolder { folder in
            let trial = try Trial(try Service.cluster(folder, Self.segments), clients: 4)
            defer { trial.end() }
            let cluster = trial.cluster
            #expect(trial.progress(500))
            cluster.kill(1)
            try Self.harm(cluster.path(1) + "/wal", damage)
            #expect(trial.progress(50))
            try cluster.start(1)
            let isDecided = Self.eventually {
                cluster.pid(1) == nil || (cluster.status(1)?.leader ?? 0) != 0
            }
            #expect(isDecided)
            if cluster.pid(1) == nil {
                #expect(cluster.end(1) == 2)
                #expect(cluster.complaints(1).contains(".seg"), "\(cluster.complaints(1))")
                return
            }
            #expect(trial.progress(50))
            #expect(trial.check() == [])
            #expect(Self.eventually { cluster.status(1)?.isRepairing == false })
        }
    }

    private static func harm(_ folder: String, _ damage: Damage) throws {
        let files = FileManager.default
        let names = try files.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".seg") }
            .sorted()
        try #require(names.count >= 4, "\(names.count) segments are too few to damage one")
        let first = "\(folder)/\(names[1])"
        let second = "\(folder)/\(names[2])"
        switch damage {
        case .cutOff, .flipped:
            var bytes = try #require(files.contents(atPath: first))
            if damage == .cutOff { bytes = bytes.prefix(6000) } else { bytes[3000] ^= 4 }
            let file = try #require(FileHandle(forWritingAtPath: first))
            try file.truncate(atOffset: UInt64(bytes.count))
            try file.write(contentsOf: bytes)
            try file.close()
        case .swapped:
            try files.moveItem(atPath: first, toPath: "\(folder)/aside")
            try files.moveItem(atPath: second, toPath: first)
            try files.moveItem(atPath: "\(folder)/aside", toPath: second)
        case .doubled:
            try files.removeItem(atPath: second)
            try files.copyItem(atPath: first, toPath: second)
        case .missing: try files.removeItem(atPath: first)
        }
    }

    @Test("a snapshot arrives in the end, even if its receiver is killed during the transfer")
    func cutSnapshot() throws {
        try Service.withFolder { folder in
            let options = ["--snapshot", "1000", "--kept", "10", "--chunk", "4096"]
            let trial = try Trial(try Service.cluster(folder, options), clients: 6, reads: false)
            defer { trial.end() }
            let cluster = trial.cluster
            #expect(trial.progress(200))
            cluster.kill(1)
            #expect(trial.progress(3000))
            var cuts = 0
            for turn in 0..<20 where cuts < 4 {
                try cluster.start(1)
                let isComing = Self.eventually { Self.isReceiving(cluster.path(1)) }
                if isComing {
                    usleep(UInt32(turn) * 500)
                    if Self.isReceiving(cluster.path(1)) { cuts += 1 }
                }
                cluster.kill(1)
                #expect(trial.progress(1050))
            }
            #expect(cuts > 0, "no snapshot was cut off")
            try cluster.start(1)
            #expect(Self.eventually { (cluster.status(1)?.snapshotsReceived ?? 0) > 0 })
            #expect(trial.check() == [])
        }
    }

    private static func isReceiving(_ folder: String) -> Bool {
        let names = try? FileManager.default.contentsOfDirectory(atPath: "\(folder)/snap")
        return names?.contains { $0.hasSuffix(".tmp") } ?? false
    }

    private static func setMode(_ mode: Int, of path: String) throws {
        try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: path)
    }

    private static func has(_ program: String) -> Bool {
        FileManager.default.isExecutableFile(atPath: program)
    }

    private static func eventually(_ holds: () -> Bool) -> Bool {
        let deadline = Date.now.addingTimeInterval(Background.inTheEnd)
        while Date.now < deadline {
            if holds() { return true }
            usleep(10_000)
        }
        return holds()
    }
}
