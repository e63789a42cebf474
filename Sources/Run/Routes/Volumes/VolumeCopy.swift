import ClusterPort
import DockerWire
import SwarmCore

/// The manager's calls to both ends of a move; `VolumeCall` answers them.
struct VolumeCopy: Sendable {
    /// One end, whose errors name its node.
    private struct End {
        let call: NodeCall
        let name: String

        func run<Value>(_ body: (NodeCall) async throws -> Value) async throws -> Value {
            do {
                return try await body(call)
            } catch let failure as CallFailure {
                throw DockerFault(409, "\(name): \(failure)")
            }
        }

        func reply<Message: Decodable>(to message: [UInt8]? = nil) async throws -> Message {
            try await run { call in
                if let message { call.send(message) }
                guard let bytes = try await call.read() else { throw CallFailure.noAnswer }
                return try Message(callBytes: bytes)
            }
        }
    }

    /// The size of all volumes.
    let bytes: UInt64
    private let source: End
    private let target: End
    private let volumes: [String]

    /// Lets both nodes check the move, while the task still runs.
    init(_ order: VolumeCall.Order, from: Node, to: Node, by port: ManagerPort) async throws {
        func open(_ node: Node) async throws -> End {
            if node.level < .volumes {
                throw DockerFault(409, "upgrade Waggle on \(node.hostname) first")
            }
            let end = End(call: port.call(node.id, for: .volumes), name: node.hostname)
            try await end.run { try await $0.waitUntilAccepted() }
            return end
        }
        source = try await open(from)
        target = try await open(to)
        volumes = order.volumes
        var order = order
        order.offer = try await source.reply(to: order.callBytes) as VolumeCall.Offer
        bytes = (try await target.reply(to: order.callBytes) as VolumeCall.Offer).bytes
    }

    /// Copies the volumes to the target's staging places, and compares them.
    func run(progress: (String) async throws -> Void) async throws {
        var (copied, next) = (UInt64(0), ContinuousClock.now)
        for volume in volumes {
            source.call.send(VolumeCall.go)
            while let part = try await source.run({ try await $0.read() }) {
                try await target.run { try await $0.write(part) }
                copied += UInt64(part.count)
                if .now < next { continue }
                next = .now + .seconds(1)
                try await progress(
                    "copying \(volume): \(min(copied, bytes) >> 20) of \(bytes >> 20) MiB"
                )
            }
            target.call.finishBody()
            try await progress("checking the copy of \(volume)")
            let digests: [[UInt8]] = [try await source.reply(), try await target.reply()]
            guard digests[0] == digests[1] else {
                throw DockerFault(500, "the copy of \(volume) differs from its source")
            }
        }
        _ = try await source.reply(to: VolumeCall.go) as [String]
    }

    /// Puts the copies in place, and returns the volumes that have the target's earlier data.
    func install() async throws -> [String] { try await target.reply(to: VolumeCall.go) }
}
