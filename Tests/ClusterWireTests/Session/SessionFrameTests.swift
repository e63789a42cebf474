import Base
@testable import ClusterWire
import Foundation
import SwarmCore
import Testing

@Suite("Frames between nodes and managers")
struct SessionFrameTests {
    /// Reads one frame as a peer that is known.
    private func read<Message: FrameMessage>(
        _ frame: [UInt8],
        isPeerKnown: Bool = true
    ) throws(WireFault) -> Message? {
        var reader = FrameReader<Message>(isPeerKnown: isPeerKnown)
        reader.append(frame)
        return try reader.next()
    }

    @Test("every message arrives as it was sent, in pieces of any size")
    func roundTrip() throws {
        try check(try SessionSamples.node())
        try check(try SessionSamples.manager())
    }

    private func check<Message: FrameMessage & Hashable>(_ messages: [Message]) throws {
        let stream = messages.flatMap(\.frame)
        for size in [1, 7, 4096, stream.count] {
            var reader = FrameReader<Message>(isPeerKnown: true)
            var seen: [Message] = []
            for start in stride(from: 0, to: stream.count, by: size) {
                reader.append(Array(stream[start..<min(start + size, stream.count)]))
                while let message = try reader.next() { seen.append(message) }
            }
            #expect(seen == messages)
            #expect(reader.count == 0)
        }
    }

    @Test("no property of a message is lost")
    func complete() throws {
        var walk = PropertyWalk()
        for message in try SessionSamples.node() {
            walk.visit(try #require(try read(message.frame) as NodeMessage?))
        }
        for message in try SessionSamples.manager() {
            walk.visit(try #require(try read(message.frame) as DispatchMessage?))
        }
        // What a node has no use for.
        let ofManagers: Set = [
            "Config.meta", "Meta.createdAt", "Meta.updatedAt", "Meta.version",
            "Network.isPendingDelete", "Secret.meta",
            "Network.meta", "Network.reason", "SwarmTask.cause", "SwarmTask.desiredAt",
            "SwarmTask.isRepeated", "SwarmTask.jobIteration", "SwarmTask.meta", "SwarmTask.reason",
            "SwarmTask.restarts",
            "SwarmTask.specVersion", "SwarmTask.times", "TaskSpec.forceUpdate",
            "TaskSpec.placement", "TaskSpec.resourceReferences", "TaskSpec.restart",
        ]
        #expect(walk.properties.count > 150)
        #expect(walk.unset.filter { !ofManagers.contains($0) } == [])
    }

    @Test("a frame that ends early is not complete, and one with too few fields is no crash")
    func truncated() throws {
        for frame in try SessionSamples.node().map(\.frame) { try cut(frame, NodeMessage.self) }
        for frame in try SessionSamples.manager().map(\.frame) {
            try cut(frame, DispatchMessage.self)
        }
    }

    private func cut<Message: FrameMessage>(_ frame: [UInt8], _: Message.Type) throws {
        for count in 0..<frame.count {
            #expect(try read(Array(frame[..<count])) as Message? == nil)
            if count < 5 { continue }
            let length = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: (count - 5) >> $0) }
            do throws(WireFault) {
                let message = try read(length + frame[4..<count]) as Message?
                #expect(message != nil)
            } catch {}
        }
    }

    @Test("a changed byte gives a fault or another message, which is written as it is read")
    func changed() throws {
        for frame in try SessionSamples.node().map(\.frame) { try change(frame, NodeMessage.self) }
        for frame in try SessionSamples.manager().map(\.frame) {
            try change(frame, DispatchMessage.self)
        }
    }

    private func change<Message: FrameMessage>(_ frame: [UInt8], _: Message.Type) throws {
        for place in 5..<max(5, frame.count) {
            for bits in [1, 0x80, 0xff] as [UInt8] {
                var changed = frame
                changed[place] ^= bits
                guard let message = try? read(changed) as Message? else { continue }
                let again: Message? = try read(message.frame)
                #expect(again?.frame == message.frame)
            }
        }
    }

    @Test("an unknown kind and a frame that is too long are faults before their fields arrive")
    func limits() throws {
        #expect(throws: WireFault.kind(200, offset: 4)) {
            try read([0, 0, 0, 0, 200]) as NodeMessage?
        }
        // A manager's message to a manager.
        #expect(throws: WireFault.kind(72, offset: 4)) {
            try read(DispatchMessage.beat.frame) as NodeMessage?
        }
        #expect(throws: WireFault.self) { try read([0xff, 0xff, 0xff, 0xff, 6]) as NodeMessage? }
        let long = NodeMessage.callFrame(CallFrame(.output, [UInt8](repeating: 1, count: 100_000)))
        #expect(try read(long.frame) == long)
        #expect(throws: WireFault.tooMany(limit: 32 << 10, offset: 0)) {
            try read(long.frame, isPeerKnown: false) as NodeMessage?
        }
    }

    @Test("fields of a newer version are skipped")
    func newer() throws {
        let beat = DispatchMessage.reported(7).frame
        // Field 15 with the number 1.
        let frame: [UInt8] = [0, 0, 0, 4] + beat[4...] + [0x78, 1]
        let longer: DispatchMessage? = try read(frame)
        #expect(longer == .reported(7))
    }

    @Test("a task goes to a node without what only managers use, and with one shared template")
    func lean() throws {
        var change = try SessionSamples.change()
        // A node keeps an unhealthy task once its restarts are used up.
        for place in change.tasks.indices { change.tasks[place].restarts = 7 }
        let expected = change
        var full = TaskTemplate(Full.serviceSpec("web"))
        full.endpoint = expected.tasks[0].template.value.endpoint
        let template = Shared(full)
        for place in change.tasks.indices {
            change.tasks[place].template = template
            change.tasks[place].desiredAt = SessionSamples.time
            change.tasks[place].status.appliedAt = SessionSamples.time
            change.tasks[place].reason = Reason(.unknown, "why", since: SessionSamples.time)
        }
        let message: DispatchMessage? = try read(DispatchMessage.assign(change).frame)
        #expect(message == DispatchMessage.assign(expected))
        guard case .assign(let got) = message else { return }
        #expect(got.tasks[0].template === got.tasks[1].template)
    }

    @Test("frames of the first build are still read")
    func recorded() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
            .appending(path: "fixtures/cluster/frames.txt")
        let (node, manager) = (try SessionSamples.node(), try SessionSamples.manager())
        if FormatFixture.isWriting {
            let frames = node.map(\.frame) + manager.map(\.frame)
            let lines = frames.map { frame in
                frame.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
            }
            try Data((lines.joined(separator: "\n") + "\n").utf8).write(to: file)
        }
        let text = String(decoding: try Data(contentsOf: file), as: UTF8.self)
        let frames = text.split(separator: "\n").map { FormatFixture.bytes(ofHex: $0) }
        #expect(frames.count >= node.count + manager.count)
        for frame in frames {
            if [15, 73].contains(frame[4]) {
                // These have the fields of several calls at once; `calls` checks each real one.
                let body = Array(frame[5...])
                #expect(try CallRecord(wireBytes: body).wireBytes == body)
            } else if frame[4] < 64 {
                #expect(try read(frame).map { (message: NodeMessage) in message.frame } == frame)
            } else {
                #expect(
                    try read(frame).map { (message: DispatchMessage) in message.frame } == frame
                )
            }
        }
    }

    @Test("each call has the frames that 0.1.0 sends")
    func calls() throws {
        let (task, node) = (try #require(TaskID("task")), try #require(NodeID("node1")))
        var requests = CallRequest.Topic.allCases.map { CallRequest.node(node, $0) }
        requests.insert(.log(task, SessionSamples.query()), at: 0)
        requests.insert(.container(task), at: 2)
        let frames = try FormatFixture.text("../call-frames.txt").split(separator: "\n").map(
            FormatFixture.bytes
        )
        try #require(frames.count == 2 * requests.count)
        for (place, request) in requests.enumerated() {
            let id = CallID(high: 1, low: 2)
            let up = NodeMessage.requestCall(id, request)
            let down = DispatchMessage.answerCall(id, request, to: "10.0.0.2:2377")
            #expect([up.frame, down.frame] == [frames[2 * place], frames[2 * place + 1]])
            #expect(try read(up.frame) == up && read(down.frame) == down)
        }
    }

    @Test("secrets and configs are never stored, and the credentials for registries neither")
    func hidden() throws {
        var change = try SessionSamples.change()
        for place in change.tasks.indices { change.tasks[place].desired = .running }
        var assignment = Assignment()
        assignment.apply(change)
        #expect(assignment.files == change.files)
        let stored = assignment.storedBytes
        #expect(try Assignment(storedBytes: stored).files.isEmpty)
        let sent = DispatchMessage.assign(change).frame
        #expect(sent.contains(Array("password".utf8)) && !stored.contains(Array("password".utf8)))
    }

    @Test("a node keeps its tasks on disk, without credentials, and detects a damaged file")
    func stored() throws {
        var assignment = Assignment()
        assignment.apply(try SessionSamples.change())
        let bytes = assignment.storedBytes
        let again = try Assignment(storedBytes: bytes)
        #expect(again.networks.map(\.value) == assignment.networks.map(\.value))
        #expect(again.services == assignment.services && again.mesh == assignment.mesh)
        #expect(again.tasks.map(\.key) == assignment.tasks.map(\.key))
        func container(_ assignment: Assignment) -> ContainerSpec? {
            assignment.tasks.map(\.value).first?.template.value.spec.container
        }
        let old = try #require(container(assignment))
        var kept = try #require(container(again))
        #expect(old.registryAuth != nil && kept.registryAuth == nil)
        kept.registryAuth = old.registryAuth
        #expect(kept == old)
        for count in 0..<bytes.count {
            #expect(throws: WireFault.self) { try Assignment(storedBytes: Array(bytes[..<count])) }
        }
        let empty = try Assignment(storedBytes: Assignment().storedBytes)
        #expect(empty.tasks.isEmpty && empty.networks.isEmpty)
    }
}
