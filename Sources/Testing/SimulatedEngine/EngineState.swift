import Base
package import JSONWire
import NIOCore

/// The containers and images of a simulated engine.
package struct EngineState {
    package struct Container: Sendable {
        package enum State: Hashable, Sendable {
            case created
            case running(pid: Int32)
            case exited(code: Int32)
        }

        package let id: String
        package let name: String
        /// The body of `containers/create`.
        package let body: JSONValue
        package var state = State.created
        /// `starting`, `healthy` or `unhealthy`; nil without a health check.
        package var health: String?
        /// The engine's log of health checks.
        var checks: [JSONValue] = []
        package var starts = 0
        /// With the times of the lines, in Unix nanoseconds.
        var log: [(time: Int64, text: String)] = []
        /// What `docker cp` has stored last.
        package var archive: [UInt8] = []

        package var labels: JSONValue { body["Labels"] ?? .object([]) }
        package var image: String { body["Image"]?.stringValue ?? "" }
        package var isRunning: Bool { if case .running = state { true } else { false } }
    }

    /// What happens to the next requests that match.
    package struct Fault: Sendable {
        package enum Effect: Sendable {
            case refused(status: Int, message: String)
            /// The request is carried out, and the connection closes without an answer.
            case unanswered
            /// Nothing happens, and no answer comes.
            case hanging
            /// Nothing happens, and the answer is this text.
            case nonsense(String)
        }

        /// Matches requests whose method and path contain this text.
        package var text: String
        package var effect: Effect
        package var count: Int

        package init(_ text: String, _ effect: Effect, count: Int = 1) {
            self.text = text
            self.effect = effect
            self.count = count
        }
    }

    package private(set) var containers: [String: Container] = [:]
    private var ids: [String: String] = [:]
    /// Images that are on the node.
    package var images: Set<String> = []
    /// Images that a pull finds; nil where the registry does not answer.
    package var registry: Set<String>? = []
    package var faults: [Fault] = []
    /// What `/plugins` lists.
    package var plugins: [JSONValue] = []
    /// Time before each answer.
    package var latencyMilliseconds: Int64 = 0
    /// The state of the engine's own swarm mode.
    package var swarm = "inactive"
    /// The newest version of the API that it serves.
    package var apiVersion = "1.41"
    /// Where it keeps volumes; it has none while this is empty.
    package var volumeFolder = ""
    package var builds = EngineBuilds()
    var sessions = EngineSessions()
    /// The version of a podman, whose refusals the engine then has.
    package var podman: String?
    /// The credentials that came with pulls.
    package var credentials: [String] = []
    /// How many requests came, by method, first and last word of the path: `POST containers start`.
    ///
    /// They are also counted by their versions: `v1.41`.
    package private(set) var requests: [String: Int] = [:]
    /// Streams of events, and all other open connections.
    private var listeners: [ObjectIdentifier: EventStream] = [:]
    private var connections: [ObjectIdentifier: any Channel] = [:]
    private var events: [EventStream.Event] = []
    private var count = 0

    package init() {}

    /// Sends no more events to the open streams, as dockerd does for a slow reader.
    package mutating func dropEvents() { listeners = [:] }

    /// The container with this name, id or beginning of an id.
    package func find(_ name: String) -> Container? { containers[ids[name] ?? name] }

    // MARK: Requests

    mutating func count(_ request: String) { requests[request, default: 0] += 1 }

    mutating func takeFault(_ request: String) -> Fault.Effect? {
        guard let index = faults.firstIndex(where: { request.contains($0.text) }) else {
            return nil
        }
        faults[index].count -= 1
        let effect = faults[index].effect
        if faults[index].count <= 0 { faults.remove(at: index) }
        return effect
    }

    mutating func connect(_ channel: any Channel) {
        connections[ObjectIdentifier(channel)] = channel
    }

    mutating func disconnect(_ channel: any Channel) {
        connections[ObjectIdentifier(channel)] = nil
        listeners[ObjectIdentifier(channel)] = nil
        sessions.followers[ObjectIdentifier(channel)] = nil
    }

    mutating func disconnectAll() -> [any Channel] {
        defer {
            connections = [:]
            listeners = [:]
            events = []
        }
        return Array(connections.values)
    }

    mutating func listen(_ stream: EventStream) {
        listeners[ObjectIdentifier(stream.channel)] = stream
    }

    mutating func takeEvents() -> [EventStream.Event] {
        defer { events = [] }
        return events
    }

    // MARK: Containers

    /// Creates a container, and returns its id.
    @discardableResult
    package mutating func create(_ name: String, _ body: JSONValue) -> String {
        count += 1
        let id = count.hexadecimal(digits: 64)
        var container = Container(id: id, name: name.isEmpty ? "c\(count)" : name, body: body)
        if body["Healthcheck"] != nil { container.health = "starting" }
        containers[id] = container
        container.volumes.forEach(createVolume)
        ids[container.name] = id
        tell(container, "create")
        return id
    }

    /// Starts the container with this id.
    package mutating func start(_ id: String) {
        count += 1
        containers[id]?.state = .running(pid: Int32(truncatingIfNeeded: 1_000 + count))
        containers[id]?.starts += 1
        guard let container = containers[id] else { return }
        tell(container, "start")
        let words = container.body["Cmd"]?.arrayValue?.compactMap(\.stringValue) ?? []
        if words.first == "exit" {
            end(id, code: words.dropFirst().first.flatMap { Int32($0) } ?? 0)
        }
    }

    /// Ends a running container.
    package mutating func end(_ name: String, code: Int32) {
        guard let container = find(name), container.isRunning else { return }
        containers[container.id]?.state = .exited(code: code)
        send(nil, toFollowersOf: container)
        tell(container, "die", ["exitCode": .string(String(code))])
    }

    package mutating func endAll(code: Int32) {
        for id in containers.keys.sorted() { end(id, code: code) }
    }

    package mutating func remove(_ name: String) {
        guard let container = find(name) else { return }
        end(container.id, code: 137)
        containers[container.id] = nil
        ids[container.name] = nil
        tell(container, podman == nil ? "destroy" : "remove")
    }

    /// Sets the result of a container's health check, which began at `time`, by default after any start.
    package mutating func setHealth(
        _ name: String,
        _ health: String,
        time: String = "2200-01-01T00:00:00Z",
        output: String = ""
    ) {
        guard let container = find(name) else { return }
        containers[container.id]?.checks.append([
            "Start": .string(time), "ExitCode": health == "healthy" ? 0 : 1,
            "Output": .string(output),
        ])
        containers[container.id]?.health = health
        tell(container, "health_status: \(health)")
    }

    /// Adds a line to a container's log.
    package mutating func write(_ line: String, to name: String, at time: Int64 = 1_000_000_002) {
        guard let container = find(name) else { return }
        containers[container.id]?.log.append((time, line))
        send(container.logBytes((time, line), hasTime: true), toFollowersOf: container)
    }

    mutating func store(_ archive: [UInt8], in id: String) { containers[id]?.archive = archive }

    private mutating func send(_ line: [UInt8]?, toFollowersOf container: Container) {
        for (key, follower) in sessions.followers where follower.container == container.id {
            events.append(EventStream.Event(channel: follower.channel, line: line))
            if line == nil { sessions.followers[key] = nil }
        }
    }

    private mutating func tell(
        _ container: Container,
        _ action: String,
        _ details: JSONValue = .object([])
    ) {
        let streams = listeners.values.filter { $0.wants(container) }
        if streams.isEmpty { return }
        let attributes =
            (container.labels.objectValue ?? []) + (details.objectValue ?? [])
            + [
                JSONMember("image", .string(container.image)),
                JSONMember("name", .string(container.name)),
            ]
        let event: JSONValue = [
            "Type": "container", "Action": .string(action),
            "Actor": ["ID": .string(container.id), "Attributes": .object(attributes)],
            "scope": "local",
        ]
        let line = event.bytes + [0x0a]
        events += streams.map { EventStream.Event(channel: $0.channel, line: line) }
    }
}

/// A connection that gets events about containers with a label.
struct EventStream {
    struct Event {
        let channel: any Channel
        /// Nil ends the answer.
        let line: [UInt8]?

        func send() { EngineConnection.write(line, to: channel) }
    }

    let channel: any Channel
    let labels: [String]

    func wants(_ container: EngineState.Container) -> Bool { container.has(labels) }
}

extension EngineState.Container {
    /// Whether it has each of the labels, given as `key` or `key=value`.
    func has(_ wanted: [String]) -> Bool {
        wanted.allSatisfy { label in
            let parts = label.split(separator: "=", maxSplits: 1).map { String($0) }
            guard let value = labels[parts.first ?? ""]?.stringValue else { return false }
            return parts.count < 2 || value == parts[1]
        }
    }
}
