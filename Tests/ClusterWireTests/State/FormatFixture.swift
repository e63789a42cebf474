import Base
import ClusterWire
import Foundation
import Raft
import SwarmCore

/// The files of `fixtures/cluster/1`.
enum FormatFixture {
    private static let folder = URL(filePath: #filePath).deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "fixtures/cluster")

    /// Whether the files shall be written again, which only a format that nobody uses yet allows.
    static var isWriting: Bool {
        ProcessInfo.processInfo.environment["WAGGLE_WRITE_FIXTURES"] != nil
    }

    static func snapshot(rules: Int = 1) throws -> [UInt8] {
        [UInt8](try Data(contentsOf: folder.appending(path: "\(rules)/snapshot.bin")))
    }

    static func text(_ name: String, rules: Int = 1) throws -> String {
        String(
            decoding: try Data(contentsOf: folder.appending(path: "\(rules)/\(name)")),
            as: UTF8.self
        )
    }

    /// The entries from index 1 on, one line of hexadecimal digits each.
    static func entries(rules: Int = 1) throws -> [[UInt8]] {
        try text("entries.txt", rules: rules).split(separator: "\n").map { bytes(ofHex: $0) }
    }

    static func bytes(ofHex line: Substring) -> [UInt8] {
        let digits = Array(line.utf8)
        return stride(from: 0, to: digits.count, by: 2).compactMap { place in
            UInt8(
                String(decoding: digits[place..<min(place + 2, digits.count)], as: UTF8.self),
                radix: 16
            )
        }
    }

    /// Applies those entries that the state does not have yet.
    static func apply(_ entries: [[UInt8]], to store: inout ClusterStore) throws {
        for index in Int(store.state.applied.raw)..<entries.count {
            let batch = try CommandBatch.read(entries[index])
            let stamp = Stamp(version: Version(UInt64(index) + 1), time: batch.time)
            _ = try store.apply(batch.commands, of: batch.request, at: stamp)
        }
    }

    /// The top-level fields of a snapshot are its objects.
    static func fieldsOfSnapshot(_ format: FormatFields) throws -> Set<FormatFields.Field> {
        let names = [
            1: "SnapshotHeader", 2: "Cluster", 3: "Network", 4: "Secret", 5: "Config",
            6: "Service", 7: "Node", 8: "TaskTemplate", 9: "TaskRecord", 10: "AllocationMemory",
            11: "RecentRequests.Entry", 12: "SnapshotEnd", 13: "Home", 14: "VolumeRecord",
            15: "VolumeUse", 16: "VolumeTable.Common", 17: "BuildTable",
        ]
        return format.used(
            in: try (1...12).flatMap(snapshot)[...],
            names: names
        )
    }

    static func write(_ story: NewestStory) throws {
        let folder = folder.appending(path: "12")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        try Data(story.snapshot).write(to: folder.appending(path: "snapshot.bin"))
        let lines = story.entries.map { entry in
            entry.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined() + "\n"
        }
        try write(lines.joined(), "entries.txt")
        try write(FormatFields.ofState.lines.map { $0 + "\n" }.joined(), "fields.txt")
        try write(summary(of: story.state), "state.txt")
    }

    private static func write(_ text: String, _ name: String) throws {
        try Data(text.utf8).write(to: folder.appending(path: "12/\(name)"))
    }

    /// What a reader can check, and a digest of all bytes.
    static func summary(of state: ClusterState) -> String {
        var lines: [String] = []
        if let cluster = state.cluster?.value {
            let log = cluster.consensus.map { "\($0.high)-\($0.low), epoch \($0.epoch)" } ?? ""
            lines.append(
                "cluster \(cluster.id): entry \(state.applied.raw), log \(log), "
                    + "\(cluster.addressPools.map(\.description).joined(separator: " "))"
            )
        }
        for node in state.allNodes {
            let raft = node.manager.map { ", raft \($0.raftID.raw) at \($0.address)" } ?? ""
            lines.append("node \(node.id): \(node.role), \(node.status.state)\(raft)")
        }
        for network in state.allNetworks {
            let blocks = (network.subnets ?? []).map { "\($0.block) \($0.gateway) \($0.number)" }
            let end = network.isPendingDelete ? ", to be removed" : ""
            lines.append("network \(network.id): \(blocks.joined(separator: ", "))\(end)")
        }
        for service in state.allServices {
            let addresses = (service.endpoint?.virtualIPs ?? []).map { "\($0.address)" }
            let end = service.isPendingDelete ? ", to be removed" : ""
            lines.append("service \(service.id): \(addresses.joined(separator: " "))\(end)")
        }
        for task in state.allTasks {
            let addresses = task.attachments.flatMap(\.addresses).map { "\($0)" }
            lines.append(
                "task \(task.displayName): \(task.observed.name) \(addresses.joined(separator: " "))"
            )
        }
        for home in state.homes.all {
            let places = ([home.place] + home.others).map { "\($0.kind) on \($0.hostname)" }
            lines.append("home \(state.name(of: home.key)): \(places.joined(separator: ", "))")
        }
        for record in state.volumes.allRecords {
            lines.append("volume \(record.name): \(record.mark.kind) on \(record.node)")
        }
        lines.append("secrets \(state.allSecrets.map(\.id.description).joined(separator: " "))")
        lines.append("configs \(state.allConfigs.map(\.id.description).joined(separator: " "))")
        for request in state.requests.all {
            let why = request.results.refusals.map(\.rejection.message).joined(separator: "; ")
            lines.append("request \(request.id.low) at \(request.results.version.raw): \(why)")
        }
        lines.append("digest \(String(digest(of: StateSnapshot.bytes(of: state)), radix: 16))")
        return lines.map { line in
            var line = line[...]
            while line.last == " " { line.removeLast() }
            return line + "\n"
        }.joined()
    }

    /// FNV-1a.
    private static func digest(of bytes: [UInt8]) -> UInt64 {
        bytes.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01b3 }
    }
}
