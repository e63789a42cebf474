import Agent
import Base
import DockerWire
import JSONWire
import SwarmCore

/// Reads what `VolumeWriter` has to know of a node's containers.
extension EngineClient {
    /// The containers that keep new tasks of these services from starting.
    func rivals(of writers: [VolumeWriter]) async throws(EngineFault) -> [RivalContainer] {
        if writers.isEmpty { return [] }
        let sources = Set(writers.flatMap(\.sources))
        var containers: [WritingContainer] = []
        for listed in try await get("/containers/json").arrayValue ?? []
        where listed["Labels"]?[ContainerLabel.task] == nil
            && !sources.isDisjoint(with: Self.written(by: listed))
        {
            if let container = try await writingContainer(listed) { containers.append(container) }
        }
        var found: [RivalContainer] = []
        for writer in writers where writer.rival(among: containers, taskRuns: []) != nil {
            let runs = try await taskRuns(of: writer)
            if let rival = writer.rival(among: containers, taskRuns: runs) { found.append(rival) }
        }
        return found
    }

    private func writingContainer(
        _ listed: JSONValue
    ) async throws(EngineFault) -> WritingContainer? {
        guard let json = try await details("containers", listed["Id"])?.restored else { return nil }
        let config = json["Config"]
        let defaults = try await details("images", json["Image"])?["Config"]
        var container = WritingContainer()
        container.name = String(json["Name"]?.stringValue?.drop { $0 == "/" } ?? "")
        for label in config?["Labels"]?.objectValue ?? [] {
            container.labels[label.key] = label.value.stringValue
        }
        container.sources = Self.written(by: json)
        container.image = config?["Image"]?.stringValue ?? ""
        container.command = (config?["Entrypoint"]).texts + (config?["Cmd"]).texts
        container.imageEntrypoint = (defaults?["Entrypoint"]).texts
        container.imageArguments = (defaults?["Cmd"]).texts
        container.created = Self.time(json["Created"])
        container.started = Self.time(json["State"]?["StartedAt"])
        container.lastEnd = Self.time(json["State"]?["FinishedAt"])
        return container
    }

    /// Ended tasks keep their containers for their logs.
    private func taskRuns(
        of writer: VolumeWriter
    ) async throws(EngineFault) -> [ClosedRange<Timestamp>] {
        let filters: JSONValue = [
            "label": [.string("\(ContainerLabel.serviceName)=\(writer.service)")]
        ]
        var runs: [ClosedRange<Timestamp>] = []
        for listed in try await get(
            "/containers/json?all=1&filters=" + Percent.encode("\(filters)")
        )
        .arrayValue ?? []
        where Self.written(by: listed).contains(where: writer.sources.contains) {
            let state = try await details("containers", listed["Id"])?["State"]
            let start = Self.time(state?["StartedAt"])
            let end =
                state?["Running"] == true
                ? Timestamp(nanoseconds: .max) : Self.time(state?["FinishedAt"])
            if start > .zero, start <= end { runs.append(start...end) }
        }
        return runs
    }

    /// Nil for an object that was removed meanwhile.
    private func details(_ kind: String, _ id: JSONValue?) async throws(EngineFault) -> JSONValue? {
        do { return try await get("/\(kind)/\(Self.escapePath(id?.stringValue ?? ""))/json") } catch
        {
            if error.status == 404 { return .none }
            throw error
        }
    }

    static func written(by container: JSONValue) -> [String] {
        (container["Mounts"]?.arrayValue ?? []).filter { $0["RW"] != false }.compactMap {
            $0[$0["Type"] == "volume" ? "Name" : "Source"]?.stringValue
        }
    }

    private static func time(_ json: JSONValue?) -> Timestamp {
        Timestamp(nanoseconds: max(json?.stringValue.flatMap(RFC3339.nanoseconds) ?? 0, 0))
    }
}
