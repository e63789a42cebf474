import Base
import HTTPClient
package import JSONWire
package import SwarmCore

/// Containers and images in the terms of a node's tasks.
extension EngineClient {
    /// The container with this name or id; nil if there is none.
    func inspect(_ name: String) async throws(EngineFault) -> ContainerSight? {
        do {
            return try sight(try await get("/containers/\(Percent.encode(name))/json"))
        } catch {
            if error.status == 404 { return nil }
            throw error
        }
    }

    func sight(_ container: JSONValue) throws(EngineFault) -> ContainerSight {
        var sight = try state(of: container)
        if let mode = container["HostConfig"]?["NetworkMode"]?.stringValue,
            mode.hasPrefix("container:")
        {
            sight.pause = String(mode.trimmingPrefix("container:"))
        }
        sight.lastStart = container["State"]?["StartedAt"]?.stringValue ?? ""
        // Both engines give such a volume 64 hexadecimal digits for a name.
        sight.hasOwnVolumes = (container["Mounts"]?.arrayValue ?? []).contains { mount in
            mount["Name"]?.stringValue.map { $0.utf8.count == 64 && $0.allSatisfy(\.isHexDigit) }
                == true
        }
        return sight
    }

    private func state(of container: JSONValue) throws(EngineFault) -> ContainerSight {
        guard let id = container["Id"]?.stringValue, let state = container["State"],
            let status = state["Status"]?.stringValue
        else { throw .unreadable("a container without Id or State") }
        switch status {
        case "created", "initialized": return ContainerSight(id: id, state: .created)
        case "running", "paused", "restarting", "stopping":
            let pid = state["Pid"]?.intValue.flatMap { Int32(exactly: $0) } ?? 0
            exposedPorts.note(container, id: id)
            var shown = Self.health(state["Health"])
            if isPodman, shown == .healthy, Self.keepsFailing(container) {
                shown = .unhealthy(output: Self.lastOutput(of: state["Health"]))
            }
            // After a pause, dockerd shows `unhealthy` until the next check.
            let wasPaused =
                state["Health"]?["Status"] == "unhealthy" && state["Health"]?["FailingStreak"] == 0
            let health =
                status == "paused"
                ? .paused : wasPaused ? .starting : starts.health(of: container, shown: shown)
            return ContainerSight(id: id, state: .running(pid: pid, health))
        default:
            let code = state["ExitCode"]?.intValue.flatMap { Int32(exactly: $0) } ?? -1
            let isOutOfMemory = state["OOMKilled"]?.boolValue ?? false
            let cause = state["Error"]?.stringValue ?? ""
            var sight = ContainerSight(
                id: id,
                state: .exited(code: code, cause: isOutOfMemory ? SwarmTask.outOfMemory : cause)
            )
            sight.predatesEngine =
                state["StartedAt"]?.stringValue.flatMap { RFC3339.nanoseconds($0) }.map {
                    $0 > 0 && $0 < startTime
                } ?? false
            return sight
        }
    }

    /// Whether its last checks have failed; in podman, a success does not end the start period.
    private static func keepsFailing(_ container: JSONValue) -> Bool {
        let retries = container["Config"]?["Healthcheck"]?["Retries"]?.intValue ?? 0
        // It keeps five results.
        let count = min(retries > 0 ? retries : 3, 5)
        let last = (container["State"]?["Health"]?["Log"]?.arrayValue ?? []).suffix(count)
        return last.count == count && last.allSatisfy { $0["ExitCode"] != 0 }
    }

    /// The last line, without the characters that would control a terminal.
    private static func lastOutput(of health: JSONValue?) -> String {
        let output = health?["Log"]?.arrayValue?.last?["Output"]?.stringValue ?? ""
        let line = output.split(whereSeparator: \.isNewline).last ?? ""
        let words = line.unicodeScalars.split { $0.properties.generalCategory == .control }
        return words.map { String($0) }.joined(separator: " ").clipped(to: 200)
    }

    static func health(_ shown: JSONValue?) -> ContainerSight.Health {
        switch shown?["Status"]?.stringValue {
        case "starting": .starting
        case "healthy": .healthy
        case "unhealthy": .unhealthy(output: lastOutput(of: shown))
        default: .unchecked
        }
    }

    /// All containers with this node's label, also those that have ended.
    func containers(of node: NodeID) async throws(EngineFault) -> [Work.ListedContainer] {
        let filters: JSONValue = ["label": [.string("\(ContainerLabel.node)=\(node)")]]
        let list = try await allContainers("&filters=" + Percent.encode(filters.description))
        return try Self.survey(list, of: node, isFiltered: true).own
    }

    /// The engine's list of the containers that the query's filter admits.
    package func allContainers(_ filter: String = "") async throws(EngineFault) -> [JSONValue] {
        let answer = try await get("/containers/json?all=1" + filter)
        guard let list = answer.arrayValue else { throw .unreadable("the list of containers") }
        return list
    }

    /// `isFiltered`: whether the list has only containers with this node's label.
    static func survey(
        _ list: [JSONValue],
        of node: NodeID,
        isFiltered: Bool = false
    ) throws(EngineFault) -> ContainerSurvey {
        let label = JSONValue.string("\(node)")
        var survey = ContainerSurvey()
        for container in list {
            // A list that leaves one out would end its task.
            guard let id = container["Id"]?.stringValue else {
                throw .unreadable("a listed container without Id")
            }
            survey.conditions[id] = Self.condition(container)
            guard let labels = container["Labels"] else {
                if !isFiltered { continue }
                throw .unreadable("a listed container without Labels")
            }
            let names = container["Names"]?.arrayValue?.compactMap(\.stringValue) ?? []
            if labels[ContainerLabel.node] == label, let listed = Self.listed(id, labels),
                names.contains(where: listed.isNamed)
            {
                survey.own.append(listed)
            }
        }
        return survey
    }

    private static func condition(_ listed: JSONValue) -> ContainerSurvey.Condition {
        // `docker inspect` shows all of these as running.
        guard ["running", "paused", "restarting"].contains(listed["State"]?.stringValue) else {
            return .stopped
        }
        if listed["State"] == "paused" { return .paused }
        let isUnhealthy = listed["Status"]?.stringValue?.hasSuffix("(unhealthy)") == true
        return isUnhealthy ? .unhealthy : .running
    }

    /// A container by its labels; nil if these are not a task's.
    static func listed(_ id: String, _ labels: JSONValue) -> Work.ListedContainer? {
        guard let task = labels[ContainerLabel.task]?.stringValue.flatMap({ TaskID($0) }) else {
            return nil
        }
        return Work.ListedContainer(task: task, id: id)
    }

    /// Creates a container, or finds the one of this task that has the name already.
    func create(
        _ name: String,
        _ body: JSONValue,
        for task: TaskID
    ) async throws(EngineFault) -> ContainerSight {
        do throws(EngineFault) {
            let answer = try await post("/containers/create?name=" + Percent.encode(name), body)
            guard let id = answer["Id"]?.stringValue else { throw .unreadable("no Id") }
            return ContainerSight(id: id, state: .created)
        } catch {
            guard error.isNameTaken else { throw error }
            let container = try await get("/containers/\(Percent.encode(name))/json")
            let labels = container["Config"]?["Labels"] ?? .null
            let id = container["Id"]?.stringValue ?? ""
            guard Self.listed(id, labels)?.task == task else { throw error }
            return try sight(container)
        }
    }

    /// Returns the state after the start.
    func start(_ id: String) async throws(EngineFault) -> ContainerSight? {
        _ = try await post("/containers/\(id)/start")
        return try await inspect(id)
    }

    /// Returns the state after the stop, which may take as long as the grace period.
    func stop(_ id: String, graceSeconds: Int64?) async throws(EngineFault) -> ContainerSight? {
        // Older versions of podman would kill it at once.
        let grace = graceSeconds ?? (isPodman ? Work.Rules().graceSeconds : nil)
        do {
            _ = try await post(
                "/containers/\(id)/stop" + (grace.map { "?t=\($0)" } ?? ""),
                timeoutMilliseconds: 120_000 + min(grace ?? 0, 1 << 32) * 1_000
            )
        } catch {
            if error.status != 404 { throw error }
        }
        return try await inspect(id)
    }

    /// Whether a signal asks a container to end, unlike one for a reload or a progress report.
    package func stops(_ id: String, by signal: ContainerSignal) async -> Bool {
        if signal.isStop { return true }
        // An engine that shuts down no longer answers, and sends only stop signals.
        guard let container = try? await get("/containers/\(id)/json") else { return true }
        return signal.isStopSignal(of: container)
    }

    /// Kills a container and removes it with its unnamed volumes.
    func remove(_ id: String) async throws(EngineFault) {
        do {
            try await delete("/containers/\(id)?force=1&v=1")
        } catch {
            if error.status != 404 { throw error }
        }
    }

    // MARK: Images

    func hasImage(_ image: String) async throws(EngineFault) -> Bool {
        do {
            _ = try await get("/images/\(Self.escapePath(image))/json")
            return true
        } catch {
            if error.status == 404 { return false }
            throw error
        }
    }

    /// An image's `Config`, with its command and ports.
    package func configuration(of image: String) async throws(EngineFault) -> JSONValue {
        try await get("/images/\(Self.escapePath(image))/json")["Config"] ?? [:]
    }

    /// Pulls an image and waits for its last layer.
    ///
    /// Throws: `.lost(.timeout)` if no registry answers in time.
    func pull(
        _ image: String,
        auth: String?,
        answerMilliseconds: Int64
    ) async throws(EngineFault) {
        let (name, tag) = Self.parts(of: image)
        let query = "?fromImage=\(Percent.encode(name))&tag=\(Percent.encode(tag))"
        let (_, call) = try await open(
            "POST",
            "/images/create" + query,
            headers: auth.map { [HTTPHeader("X-Registry-Auth", $0)] } ?? [],
            timeoutMilliseconds: answerMilliseconds
        )
        try await Self.finish(call)
    }

    /// Reads progress to its end; an error is its last line.
    private static func finish(_ call: HTTPCall) async throws(EngineFault) {
        var lines = JSONLines(call)
        while let line = try await lines.next() {
            if let message = (line["errorDetail"]?["message"] ?? line["error"])?.stringValue {
                throw .refused(status: 500, message: message)
            }
        }
    }

    /// Splits a reference as the engine wants it; without a tag it would pull all of them.
    static func parts(of image: String) -> (name: String, tag: String) {
        let halves = image.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
        let path = halves[0]
        let file = path.lastIndex(of: "/").map { path.index(after: $0) } ?? path.startIndex
        let colon = path[file...].lastIndex(of: ":")
        let name = String(path[..<(colon ?? path.endIndex)])
        if halves.count == 2 { return (name, String(halves[1])) }
        return (name, colon.map { String(path[path.index(after: $0)...]) } ?? "latest")
    }

    /// Escapes all characters but those that references have.
    package static func escapePath(_ image: String) -> String {
        image.split(separator: "/", omittingEmptySubsequences: false)
            .map {
                Percent.encode(String($0)).replacing("%3A", with: ":").replacing("%40", with: "@")
            }
            .joined(separator: "/")
    }
}

extension ContainerSignal {
    /// Whether it is the stop signal of an inspected container.
    package func isStopSignal(of container: JSONValue) -> Bool {
        // podman has a number here.
        let own = container["Config"]?["StopSignal"]
        return isStopSignal(own?.stringValue ?? own?.intValue.map { "\($0)" } ?? "")
    }
}

extension Work.ListedContainer {
    /// Whether the name is one that this node gives to the task's containers.
    ///
    /// Labels alone prove nothing: `docker commit` copies them to an image and its containers.
    func isNamed(_ name: String) -> Bool {
        name.hasSuffix(".\(task)")
    }
}
