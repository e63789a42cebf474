import JSONWire
package import SwarmCore

/// Which lines of a service's or task's containers a client wants.
package struct LogRequest: Hashable, Sendable {
    package enum Source: Hashable, Sendable {
        case service(ServiceID)
        case task(TaskID)
    }

    package let source: Source
    /// Whether the containers have a terminal; their output is then sent without frames.
    package let hasTerminal: Bool
    /// Whether each line begins with the ids of its node, service and task.
    package var hasDetails = false
    package var hasTimestamps = false
    package var follows = false
    package var hasOutput = false
    package var hasErrors = false
    package var since: Timestamp?
    package var until: Timestamp?
    /// How many of each container's last lines; nil for all.
    package var tail: UInt64?

    init(of service: Service, _ request: DockerRequest) throws(DockerFault) {
        source = .service(service.id)
        hasTerminal = service.spec.task.container?.hasTerminal ?? false
        try read(request)
    }

    init(of task: SwarmTask, _ request: DockerRequest) throws(DockerFault) {
        source = .task(task.id)
        hasTerminal = task.template.value.spec.container?.hasTerminal ?? false
        try read(request)
    }

    private mutating func read(_ request: DockerRequest) throws(DockerFault) {
        hasDetails = request.flag("details")
        hasTimestamps = request.flag("timestamps")
        follows = request.flag("follow")
        hasOutput = request.flag("stdout")
        hasErrors = request.flag("stderr")
        if !hasOutput, !hasErrors {
            throw DockerFault(500, "Bad parameters: you must choose at least one stream")
        }
        since = try request.time("since")
        until = try request.time("until")
        let text = request.parameter("tail") ?? ""
        if text == "" || text == "all" { return }
        guard let count = UInt64(text) else {
            throw DockerFault(500, "tail value must be a positive integer or \"all\"")
        }
        tail = count
    }

    package var contentType: String {
        hasTerminal
            ? "application/vnd.docker.raw-stream" : "application/vnd.docker.multiplexed-stream"
    }
}

/// One line of a container's output, with its origin.
package struct LogLine: Sendable {
    package enum Stream: UInt8, Sendable {
        case output = 1
        case errors = 2
    }

    package var stream: Stream
    package var time: Timestamp
    package var origin: Origin?
    /// With the line feed at its end.
    package var text: [UInt8]

    package struct Origin: Sendable {
        /// The beginning of the text for clients that want details.
        fileprivate let details: [UInt8]

        package init(node: NodeID, service: ServiceID, task: TaskID) {
            let prefix = "com.docker.swarm"
            let text =
                "\(prefix).node.id=\(node),\(prefix).service.id=\(service),\(prefix).task.id=\(task) "
            details = Array(text.utf8)
        }
    }

    package init(_ stream: Stream, _ text: [UInt8], time: Timestamp, origin: Origin? = nil) {
        self.stream = stream
        self.time = time
        self.origin = origin
        self.text = text
    }

    /// Appends the bytes for a client.
    ///
    /// Without a terminal each line is a frame: the stream, three zeros, and the length in four
    /// bytes.
    package func write(for request: LogRequest, to line: inout [UInt8]) {
        let start = line.count
        // The length is written at the end.
        if !request.hasTerminal { line += [stream.rawValue, 0, 0, 0, 0, 0, 0, 0] }
        if request.hasTimestamps {
            line += RFC3339.text(nanoseconds: time.nanoseconds, isFixed: true).utf8
            line.append(32)
        }
        if request.hasDetails, let origin { line += origin.details }
        line += text
        if request.hasTerminal { return }
        let count = UInt32(clamping: line.count - start - 8)
        for place in 0..<4 {
            line[start + 4 + place] = UInt8(truncatingIfNeeded: count >> (24 - 8 * place))
        }
    }
}
