import Base
import DockerWire
import Foundation
import HTTPAPI
import Harness
import JSONWire
import Manager
import Node
import NodeStore
import Raft
import RaftNode
import SwarmCore
import Testing

@testable import NodeRuntime

/// What `Tests/Scripts/record-release` has recorded of each release.
@Suite("The swarms of earlier releases", .serialized, .timeLimit(.minutes(5)))
struct ReleasedSwarmTests {
    private static let folder = Repository.root.appending(path: "fixtures/state/releases").path
    /// Those whose nodes hold a swarm until they are upgraded.
    private static let belowFloor = ["0c62c6ad", "0.1.0", "0.2.0", "0.3.0"]
    private static let releases = belowFloor + ["0.4.0", "0.5.0"]
    private static let volumes = "waggle/v1/swarm/volumes"

    /// The release's own answers, by their routes.
    private func answers(of release: String) async throws -> JSONValue {
        try JSONValue(
            parsing: try await require("gzip", "-dc", "\(Self.folder)/\(release)/answers.json.gz")
                .text
        )
    }

    /// The paths at which `new` lacks a part of `old`; a later release may add keys.
    private func losses(_ old: JSONValue?, _ new: JSONValue?, at path: String) -> [String] {
        if case .object(let members)? = old, new?.objectValue != nil {
            return members.flatMap { losses($0.value, new?[$0.key], at: "\(path).\($0.key)") }
        }
        if case .array(let olds)? = old, let news = new?.arrayValue, news.count == olds.count {
            return olds.indices.flatMap { losses(olds[$0], news[$0], at: "\(path)[\($0)]") }
        }
        return old == new ?? .null ? [] : ["\(path): \(old ?? .null) is now \(new ?? .null)"]
    }

    private func unpack(
        _ release: String,
        _ name: String,
        to node: Harness.Node
    ) async throws -> SwarmFolder {
        let path = node.folder.file(name)
        try await require("mkdir", path)
        try await require("tar", "-xzf", "\(Self.folder)/\(release)/\(name).tar.gz", "-C", path)
        return SwarmFolder(stateDirectory: path)
    }

    /// Opens the log without a port and a leader's work: a daemon would call the recorded addresses.
    private func replay(_ folder: SwarmFolder) async throws -> ClusterState {
        let log = try folder.logIdentity()
        let raft = try RaftNode<ClusterMachine>(
            RaftNodeSettings(
                id: log.raftID,
                cluster: log.consensus,
                listen: nil,
                folder: folder.log,
                founders: [],
                addresses: [:]
            )
        )
        defer { raft.stop() }
        return try #require(await raft.read(withinMilliseconds: 60_000)).store.state
    }

    private func answer(
        _ route: String,
        from state: ClusterState,
        on id: NodeID
    ) throws -> JSONValue? {
        if route == Self.volumes {
            return .array(state.volumes.services.flatMap { state.homes(of: $0) })
        }
        var node = DockerNode()
        (node.membership, node.id) = (.manager, id)
        node.managers = [
            .init(id: id, address: "192.0.2.1:2377", isLeader: true, isReachable: true)
        ]
        node.authority = try state.cluster.map { try NodeDescription.TLS($0.value.rootCA) }
        let http = try #require(APIRequest(method: "GET", target: "/" + route, body: []))
        let request = try DockerRequest(
            method: "GET",
            path: http.path,
            query: http.query.map { ($0.name, $0.value) }
        )
        switch DockerAPI.answer(
            request,
            state: state,
            node: node,
            seed: DockerSeed(id: "", time: .zero)
        ) {
        case .reply(let reply): return reply.json
        case .merge(let merge): return merge.reply(nil, []).json
        default: return nil
        }
    }

    @Test(
        "the files after kill -9 have every object, task, container and name",
        arguments: releases
    )
    func files(release: String) async throws {
        let answers = try await answers(of: release)
        try await withNode(isUp: false) { node in
            let (manager, worker) = (
                try await unpack(release, "node1", to: node),
                try await unpack(release, "node2", to: node)
            )
            let state = try await replay(manager)
            let own = try #require(try manager.member()).id
            for route in answers.objectValue ?? []
            where route.key.hasPrefix("v1") || route.key == Self.volumes {
                let now = try answer(route.key, from: state, on: own)
                let lost = losses(route.value, now, at: route.key)
                #expect(lost == [])
            }
            for folder in [manager, worker] {
                let id = try #require(try folder.member()).id
                let stored = try #require(StoredOrders(in: folder).orders.assignment).allTasks
                let running = state.tasks(on: id).filter { $0.observed == .running }
                #expect(running.count > 1)
                #expect(
                    Set(stored.filter { $0.observed == .running }.map(\.id))
                        == Set(running.map(\.id))
                )
            }
            #expect(try worker.standaloneContainers().map(\.setup.name) == ["box"])

            try await require("mkdir", node.stateDirectory)
            try await require("cp", manager.stateDirectory + "/names.log", node.stateDirectory)
            try await node.up()
            let endpoints = try await get("waggle/v1/endpoints", from: node)
            let printers = [answers["waggle/v1/endpoints"], endpoints].map {
                $0?.arrayValue?.first { $0["name"] == "printer" }
            }
            var printer = try #require(printers[0])
            printer["ageSeconds"] = nil
            #expect(losses(printer, printers[1], at: "printer") == [])
        }
    }

    private func get(_ route: String, from node: Harness.Node) async throws -> JSONValue {
        let request = try #require(APIRequest(method: "GET", target: "/" + route, body: []))
        return try JSONValue(
            parsing: try await APIClient(socketPath: node.socket).send(request).body
        )
    }

    @Test(
        "a backup has them too, and its swarm is held until the old worker is gone",
        arguments: releases
    )
    func backup(release: String) async throws {
        var answers = try await answers(of: release)
        // A restore gives the manager this machine's description.
        answers["v1.44/nodes"] = .array(
            (answers["v1.44/nodes"]?.arrayValue ?? []).map {
                ["ID": $0["ID"] ?? .null, "Spec": $0["Spec"] ?? .null]
            }
        )
        // The new rules add homes and pins, and end none.
        let homes = answers[Self.volumes]?.arrayValue ?? []
        // Its leader goes on with the tasks, for which this machine has no engine.
        let tasks = answers["v1.44/tasks"]?.arrayValue ?? []
        answers["v1.44/tasks"] = nil
        for key in ["UpdatedAt", "Version"] { answers["v1.44/swarm"]?[key] = nil }
        let configuration =
            #"{"engine": null, "cluster": {"listen": "127.77.41.1:2377", "advertise": "127.77.41.1"}}"#
        try await withNode(
            .init(configuration: configuration, environment: ["WAGGLE_NODE_NAME": "node1"])
        ) { node in
            let key = try node.folder.write("key", String(repeating: "\u{7}", count: 32))
            let restored = try await node.waggle([
                "restore", "\(Self.folder)/\(release)/backup", "--key-file", key,
            ])
            try #require(restored.status == 0, "\(restored)")
            for route in answers.objectValue ?? [] where route.key.hasPrefix("v1") {
                let lost = losses(route.value, try await get(route.key, from: node), at: route.key)
                #expect(lost == [])
            }
            let restoredHomes = try await get(Self.volumes, from: node).arrayValue ?? []
            for var home in homes {
                if home["pinned"] == false { home["pinned"] = nil }
                let lost = losses(
                    home,
                    restoredHomes.first { $0["task"] == home["task"] },
                    at: "home"
                )
                #expect(lost == [])
            }

            let restoredTasks = try await get("v1.44/tasks", from: node).arrayValue ?? []
            for var task in tasks {
                for key in ["Status", "DesiredState", "UpdatedAt", "Version"] { task[key] = nil }
                let lost = losses(task, restoredTasks.first { $0["ID"] == task["ID"] }, at: "task")
                #expect(lost == [])
            }

            func write() async throws -> (status: Int, document: JSON) {
                try await docker(
                    "POST",
                    "configs/create",
                    body: #"{"Name": "new", "Data": "eA=="}"#,
                    on: node
                )
            }
            if Self.belowFloor.contains(release) {
                let refused = try await write()
                #expect(
                    refused.status == 409
                        && refused.document["message"].text.hasSuffix("upgrade Waggle on node2")
                )
                #expect(
                    try await docker("DELETE", "nodes/node2", query: ["force": "1"], on: node)
                        .status == 200
                )
            }
            #expect(try await write().status == 201)
        }
    }
}
