package import JSONWire
package import SwarmCore

/// What to do to answer a request.
package enum DockerAnswer: Sendable {
    case reply(DockerReply)
    /// Propose these commands in one entry; the outcomes give the reply.
    case propose([Command], reply: @Sendable ([Outcome]) -> DockerReply)
    /// Create, join, change or leave the swarm.
    case order(SwarmOrder)
    case logs(LogRequest)
    /// Send the swarm's events with the container engine's.
    case events(EventRequest)
    /// Send the request on to the container engine.
    case engine
    /// Send the request on, and join the engine's reply with the swarm's part.
    case merge(EngineMerge)
}

/// A request that the container engine and the swarm answer together.
package struct EngineMerge: Sendable {
    /// How long to wait for the engine.
    package var patience: Duration
    /// Commands to propose at the same time.
    package var commands: [Command]
    /// `engine` is nil if the engine is absent or too slow.
    package var reply: @Sendable (_ engine: DockerReply?, _ outcomes: [Outcome]) -> DockerReply
}

/// A complete response of the API.
package struct DockerReply: Hashable, Sendable {
    package enum Body: Hashable, Sendable {
        case none
        case json(JSONValue)
        case text(String)
    }

    package struct Header: Hashable, Sendable {
        package let name: String
        package let value: String

        package init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }

    package var status: Int
    package var headers: [Header] = []
    package var body: Body

    package init(status: Int = 200, _ body: Body = .none) {
        self.status = status
        self.body = body
    }

    package static func json(_ value: JSONValue, status: Int = 200) -> DockerReply {
        DockerReply(status: status, .json(value))
    }

    package static func failure(_ fault: DockerFault) -> DockerReply {
        json(["message": .string(fault.message)], status: fault.status)
    }

    package static let noAnswer = failure(DockerFault(503, "the container engine gave no answer"))

    /// Empty if there is no body.
    ///
    /// The `docker` command shows an error's message only with exactly `application/json`.
    package var contentType: String {
        switch body {
        case .none: ""
        case .json: "application/json"
        case .text: "text/plain; charset=utf-8"
        }
    }

    /// The body's bytes; JSON ends with a line feed.
    package var bytes: [UInt8] {
        switch body {
        case .none: []
        case .json(let value): value.bytes + [0x0a]
        case .text(let text): Array(text.utf8)
        }
    }

    /// The JSON in the body, if there is any.
    package var json: JSONValue? {
        guard case .json(let value) = body else { return nil }
        return value
    }
}

/// New values for one request, which a pure function cannot make.
package struct DockerSeed: Sendable {
    /// The id of an object that the request creates.
    package var id: String
    package var time: Timestamp

    /// `id`: 25 random digits of base 36, as `IDGenerator` makes them.
    package init(id: String, time: Timestamp) {
        self.id = id
        self.time = time
    }
}
