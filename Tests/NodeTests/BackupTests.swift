import Foundation
import Harness
import Testing

/// The manual's backups, each restored until the swarm survives the loss of the restored manager.
@Suite("Backup and restore of a swarm", .timeLimit(.minutes(5)))
struct BackupTests {
    /// Writes a key file and returns the arguments for a backup with it.
    private func arguments(_ node: Node, key: UInt8 = 7) throws -> [String] {
        let path = node.folder.file("key-\(key)")
        try #require(
            FileManager.default.createFile(
                atPath: path,
                contents: Data(repeating: key, count: 32),
                attributes: [.posixPermissions: 0o600]
            )
        )
        return [node.folder.file("backup"), "--key-file", path]
    }

    private func state(of id: String, on manager: Node) async throws -> String {
        try await docker("nodes/\(id)", on: manager)["Status"]["State"].text
    }

    @Test(
        "a swarm, locked or not, is restored at another address, and its worker finds it",
        arguments: [false, true]
    )
    func restore(isLocked: Bool) async throws {
        try await LoopbackSwarm.with(5, on: isLocked ? "127.77.10" : "127.77.9") { swarm in
            let (one, two, worker, new, third) = (
                swarm.nodes[0], swarm.nodes[1], swarm.nodes[2], swarm.nodes[3], swarm.nodes[4]
            )
            try await swarm.start(managers: [one, two], #""AutoLockManagers": \#(isLocked),"#)
            try await worker.up()
            try await swarm.join(worker, as: "Worker", at: one)
            let (id, file) = (try await swarm.id(of: worker), try arguments(two))
            let key = try await docker("swarm/unlockkey", on: one)["UnlockKey"].text
            #expect(
                try await worker.waggle(["backup"] + file).error.contains("not a swarm manager")
            )
            // On a follower.
            let backup = try await two.waggle(["backup"] + file)
            try #require(backup.status == 0, "\(backup)")
            #expect(try await two.waggle(["backup"] + file).error.contains("already exists"))
            #expect(
                try await one.waggle(["restore"] + file).error.contains("already part of a swarm")
            )
            try await swarm.write("lost", on: one)
            for node in [one, two] { try await node.end(SIGKILL) }

            try await new.up()
            #expect(try await new.waggle(["restore"] + arguments(two, key: 8)).status != 0)
            #expect(try await docker("info", on: new)["Swarm"]["LocalNodeState"].text == "inactive")
            let restore = try await new.waggle(["restore"] + file)
            try #require(restore.status == 0, "\(restore)")
            let printed = try #require(restore.lines.first { $0.contains("waggle reconnect") })
            try await worker.require(String(printed.split(separator: "waggle ")[1]))
            #expect(try await eventually { try await state(of: id, on: new) == "ready" })

            try await new.restart(SIGKILL)
            #expect(
                try await (docker("info", on: new)["Swarm"]["LocalNodeState"].text == "locked")
                    == isLocked
            )
            if isLocked {
                try await swarm.post("swarm/unlock", #"{"UnlockKey": "\#(key)"}"#, on: new)
            }
            try await swarm.setRole("manager", of: id, by: new)
            try await third.up()
            try await swarm.join(third, as: "Manager", at: new)
            try await swarm.expectSurvival(of: [new, worker, third], configs: ["before"])
        }
    }

    @Test("a series keeps its newest backups, and deletes no file that it cannot check")
    func series() async throws {
        try await LoopbackSwarm.with(2, on: "127.77.91") { swarm in
            let (node, files) = (swarm.nodes[0], FileManager.default)
            try await swarm.start(managers: [node])
            let (folder, key) = (try arguments(node)[0], try arguments(node)[2])
            try files.createDirectory(atPath: folder, withIntermediateDirectories: false)
            try await node.require(
                "backup \(folder) --keep 2 --key-file \(try arguments(node, key: 8)[2])"
            )
            let stem = try #require(files.contentsOfDirectory(atPath: folder).first).dropLast(
                "1.backup".count
            )
            try await node.require("backup \(folder)/mine --key-file \(key)")
            for name in ["a", "b", "c"] {
                try await swarm.write(name, on: node)
                let outcome = try await node.waggle(
                    words("backup \(folder) --keep 2 --key-file \(key)")
                )
                #expect(
                    outcome.status == 0 && outcome.error.contains("has another key"),
                    "\(outcome)"
                )
            }
            let kept = [1, 3, 4].map { "\(stem)\($0).backup" }
            #expect(Set(try files.contentsOfDirectory(atPath: folder)) == Set(kept + ["mine"]))
            try await node.end()
            try await swarm.nodes[1].up()
            try await swarm.nodes[1].require("restore \(folder)/\(kept[2]) --key-file \(key)")
            #expect(try await swarm.configs(on: swarm.nodes[1]).contains("c"))
        }
    }

    @Test("a backup of the first format is restored")
    func earlier() async throws {
        try await LoopbackSwarm.with(1, on: "127.77.11") { swarm in
            let (node, folder) = (
                swarm.nodes[0], Repository.root.appending(path: "fixtures/state/9").path
            )
            try await node.up()
            try await node.require("restore \(folder)/backup --key-file \(try arguments(node)[2])")
            try await swarm.write("after", on: node)
            #expect(try await swarm.configs(on: node) == ["before", "after"])
        }
    }

    @Test(
        "after waggle journal restore or recover, two new managers get the whole state",
        arguments: [false, true]
    )
    func journal(isRestored: Bool) async throws {
        try await LoopbackSwarm.with(4, on: isRestored ? "127.77.12" : "127.77.13") { swarm in
            let (one, two) = (swarm.nodes[0], swarm.nodes[1])
            try await swarm.start(managers: [one, two])
            let (log, file) = (one.stateDirectory + "/cluster/log", try arguments(one))
            if isRestored {
                try await one.require("journal backup \(log) \(file.joined(separator: " "))")
            }
            try await two.end(SIGKILL)
            try await one.end()
            if isRestored {
                try FileManager.default.removeItem(atPath: log)
                try await one.require("journal restore \(file[0]) \(log) --key-file \(file[2])")
            } else {
                try await one.require("journal recover \(log) --force-new-cluster")
            }
            try await one.up()
            try await swarm.write("after", on: one)
            for node in swarm.nodes[2...] {
                try await node.up()
                try await swarm.join(node, as: "Manager", at: one)
            }
            try await swarm.expectSurvival(
                of: [one] + swarm.nodes[2...],
                configs: ["before", "after"]
            )
        }
    }
}
