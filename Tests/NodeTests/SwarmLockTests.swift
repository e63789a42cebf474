import Foundation
import Harness
import Testing

/// A manager without a container engine, whose swarm has `--autolock`.
@Suite("A locked swarm", .timeLimit(.minutes(5)))
struct SwarmLockTests {
    /// Its port is at an address of its own, since others of this machine use the same.
    private static func configuration(_ host: String) -> Node.Start {
        .init(
            configuration: """
                {"engine": null, "cluster": {"listen": "\(host):2377", "advertise": "\(host)"}}
                """
        )
    }

    private static func begin(on node: Node, isLocked: Bool, continues: Bool = false) async throws {
        let body = """
            {"ListenAddr": "0.0.0.0:2377", "AutoLockManagers": \(isLocked),
             "ForceNewCluster": \(continues)}
            """
        let reply = try await docker("POST", "swarm/init", body: body, on: node)
        #expect(reply.status == 200, "\(reply)")
    }

    /// The swarm's unlock key; empty if there is none.
    private static func key(_ node: Node) async throws -> String {
        try await docker("swarm/unlockkey", on: node)["UnlockKey"].text
    }

    private static func state(_ node: Node) async throws -> String {
        try await docker("info", on: node)["Swarm"]["LocalNodeState"].text
    }

    private static func unlock(_ node: Node, _ key: String) async throws -> Int {
        let body = #"{"UnlockKey": "\#(key)"}"#
        return try await docker("POST", "swarm/unlock", body: body, on: node).status
    }

    /// Switches `--autolock`, or replaces the key.
    private static func update(
        _ node: Node,
        isLocked: Bool,
        replacesKey: Bool = false
    ) async throws {
        let version = try await docker("swarm", on: node)["Version"]["Index"].number
        let reply = try await docker(
            "POST",
            "swarm/update",
            query: [
                "version": "\(version)", "rotateManagerUnlockKey": "\(replacesKey)",
            ],
            body: #"{"Name": "default", "EncryptionConfig": {"AutoLockManagers": \#(isLocked)}}"#,
            on: node
        )
        #expect(reply.status == 200, "\(reply)")
    }

    @Test("a manager waits for its key after a start, until the swarm is unlocked for good")
    func life() async throws {
        try await withNode(Self.configuration("127.77.0.5")) { node in
            try await Self.begin(on: node, isLocked: true)
            let first = try await Self.key(node)
            #expect(first.hasPrefix("SWMKEY-1-"))
            #expect(try await Self.unlock(node, first) == 409)
            try await node.restart(SIGKILL)
            let info = try await docker("info", on: node)["Swarm"]
            #expect(info["LocalNodeState"].text == "locked")
            #expect(info["NodeAddr"].text == "127.77.0.5")
            let status = try await node.look("status")
            #expect(status["planes"]["names"].text == "serving")
            #expect(status["problems"].list.contains { $0.text.contains("docker swarm unlock") })
            for path in ["nodes", "services", "swarm", "swarm/unlockkey"] {
                let refusal = try await docker("GET", path, on: node)
                #expect(refusal.status == 503)
                #expect(refusal.document["message"].text.hasPrefix("Swarm is encrypted and needs"))
            }
            let wrong = "SWMKEY-1-" + String(repeating: "A", count: 43)
            #expect(try await Self.unlock(node, wrong) == 401)
            #expect(try await Self.unlock(node, first) == 200)
            #expect(try await docker("nodes", on: node).list.count == 1)

            try await Self.update(node, isLocked: true, replacesKey: true)
            let second = try await Self.key(node)
            #expect(second.hasPrefix("SWMKEY-1-") && second != first)
            try await node.restart(SIGKILL)
            #expect(try await Self.unlock(node, first) == 401)
            #expect(try await Self.unlock(node, second) == 200)

            try await Self.update(node, isLocked: false)
            #expect(try await Self.key(node) == "")
            try await node.restart(SIGKILL)
            #expect(try await Self.state(node) == "active")
        }
    }

    @Test("no private key is open on the disk, also after a crash between two files")
    func files() async throws {
        try await withNode(Self.configuration("127.77.0.6")) { node in
            try await Self.begin(on: node, isLocked: false)
            let file = URL(filePath: "\(node.stateDirectory)/cluster/member.json")
            func isOpen() throws -> Bool {
                String(decoding: try Data(contentsOf: file), as: UTF8.self).contains("PRIVATE KEY")
            }
            let open = try Data(contentsOf: file)
            try await Self.update(node, isLocked: true)
            #expect(try !isOpen())
            let sealed = try Data(contentsOf: file)
            let key = try await Self.key(node)

            // The log's keys were locked, and the private key was not sealed yet.
            try await node.end(SIGKILL)
            try open.write(to: file)
            try await node.up()
            #expect(try await Self.state(node) == "locked")
            #expect(try await Self.unlock(node, key) == 200)
            #expect(try await eventually { try !isOpen() })

            // The log's keys were unlocked, and the private key was still sealed.
            try await Self.update(node, isLocked: false)
            #expect(try isOpen())
            try await node.end(SIGKILL)
            try sealed.write(to: file)
            try await node.up()
            #expect(try await Self.state(node) == "active")
            #expect(try await eventually { try isOpen() })
        }
    }

    @Test("old logs follow each key, also those that an earlier version has left behind")
    func oldLogs() async throws {
        try await withNode(Self.configuration("127.77.0.18")) { node in
            let (files, folder) = (FileManager.default, "\(node.stateDirectory)/cluster")
            func logs() throws -> [String] {
                try files.contentsOfDirectory(atPath: folder).filter { $0.hasPrefix("log.") }
            }
            func opens(_ log: String, _ key: String) async throws -> Bool {
                let file = node.folder.file("key")
                try Data(key.utf8).write(to: URL(filePath: file))
                let option = key == "" ? "" : " --unlock-key-file \(file)"
                return try await node.waggle("journal dump \(folder)/\(log) --reveal\(option)")
                    .status == 0
            }
            try await Self.begin(on: node, isLocked: false)
            try await Self.begin(on: node, isLocked: false, continues: true)
            let old = try #require(try logs().first)
            let keyFile = URL(filePath: "\(folder)/\(old)/key")
            var earlier = [try Data(contentsOf: keyFile)]
            #expect(try await opens(old, ""))
            var key = ""
            for replacesKey in [false, true] {
                try await Self.update(node, isLocked: true, replacesKey: replacesKey)
                #expect(try await !opens(old, key))
                key = try await Self.key(node)
                #expect(try await opens(old, key))
                if !replacesKey { earlier.append(try Data(contentsOf: keyFile)) }
            }
            // The file as it was before the lock, and before the new key.
            for bytes in earlier {
                try await node.end(SIGKILL)
                try bytes.write(to: keyFile)
                try await node.up()
                #expect(try await Self.unlock(node, key) == 200)
                #expect(try await eventually { try Data(contentsOf: keyFile) != bytes })
                #expect(try await opens(old, key))
                #expect(try await !opens(old, ""))
            }
            try await Self.update(node, isLocked: false)
            #expect(try await opens(old, ""))

            func isNamed() async throws -> Bool {
                try await node.look("status")["problems"].texts.contains { $0.contains(old) }
            }
            try Data("damaged".utf8).write(to: keyFile)
            try await Self.update(node, isLocked: true)
            #expect(try await isNamed())
            try earlier[0].write(to: keyFile)
            #expect(try await !isNamed())
            #expect(try await !opens(old, ""))
            #expect(try logs() == [old])
        }
    }

    @Test("a locked manager can leave; an unlocked one continues alone and stays locked")
    func ends() async throws {
        try await withNode(Self.configuration("127.77.0.7")) { node in
            try await Self.begin(on: node, isLocked: true)
            let key = try await Self.key(node)
            try await Self.begin(on: node, isLocked: false, continues: true)
            #expect(try await Self.key(node) == key)
            try await node.restart(SIGKILL)
            #expect(try await Self.unlock(node, key) == 200)
            #expect(try await docker("nodes", on: node).list.count == 1)

            try await node.restart(SIGTERM)
            #expect(try await Self.state(node) == "locked")
            #expect(try await docker("POST", "swarm/leave", on: node).status == 503)
            let force = ["force": "true"]
            let left = try await docker("POST", "swarm/leave", query: force, on: node)
            #expect(left.status == 200)
            #expect(try await Self.state(node) == "inactive")
            // The next swarm does not need the old key.
            try await Self.begin(on: node, isLocked: false)
            try await node.restart(SIGKILL)
            #expect(try await Self.state(node) == "active")
        }
    }
}
