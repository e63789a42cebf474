import Base
import HTTPClient
import LinuxSystem
package import SwarmCore

extension LogOptions {
    fileprivate var text: String {
        let limits = [("since", since), ("until", until), ("tail", tail)].filter { $0.1 != "" }
        return "?stdout=\(hasOutput)&stderr=\(hasErrors)&follow=\(follows)&timestamps=\(hasTimes)"
            + limits.map { "&\($0.0)=\(Percent.encode($0.1))" }.joined()
    }
}

/// The log of one task, as the engine sends it.
///
/// Dropping it ends the request.
package struct TaskLog {
    /// dockerd cuts lines at 16 KiB.
    private static let frameBytesMax = 1 << 20
    /// How long lines of a busy log collect before they are read.
    private static let pauseMilliseconds: UInt64 = 50
    /// A log that brings more in that time has lines from before, and is read without pauses.
    private static let pauseBytesMax = 16 << 10

    private let call: HTTPCall
    /// Terminals have one stream and no frames.
    package let isTerminal: Bool
    private let follows: Bool
    private var bytes: [UInt8] = []
    private var lastRead = Moment.zero
    private var isBusy = false
    private var isTrickling = false

    init(_ engine: EngineClient, _ task: SwarmTask, _ query: LogOptions) async throws(EngineFault) {
        let id = task.status.container?.id ?? ""
        let name = Percent.encode(id.isEmpty ? task.engineName : id)
        call = try await engine.open("GET", "/containers/\(name)/logs" + query.text).call
        isTerminal = task.template.value.spec.container?.hasTerminal ?? false
        follows = query.follows
    }

    /// All lines that have arrived, at least one; nil at the end of the log.
    package mutating func next() async throws(EngineFault) -> [CallFrame]? {
        while let part = try await read() {
            if isTerminal {
                return stride(from: 0, to: part.count, by: Self.frameBytesMax).map {
                    CallFrame(.output, Array(part[$0...].prefix(Self.frameBytesMax)))
                }
            }
            bytes += part
            let frames = try takeFrames()
            if !frames.isEmpty { return frames }
        }
        if bytes.isEmpty { return nil }
        throw .unreadable("the log ends within a frame")
    }

    /// Each frame has its stream, three zeros, its length and its text.
    private mutating func takeFrames() throws(EngineFault) -> [CallFrame] {
        var (frames, taken) = ([CallFrame](), 0)
        while bytes.count - taken >= 8 {
            guard let stream = CallFrame.Stream(rawValue: bytes[taken]) else {
                throw .unreadable("the log has no stream \(bytes[taken])")
            }
            let count = bytes[taken + 4..<taken + 8].reduce(0) { $0 << 8 | Int($1) }
            guard count <= Self.frameBytesMax else {
                throw .unreadable("a line has \(count) bytes")
            }
            if bytes.count - taken < 8 + count { break }
            frames.append(CallFrame(stream, Array(bytes[taken + 8..<taken + 8 + count])))
            taken += 8 + count
        }
        bytes.removeFirst(taken)
        return frames
    }

    /// Returns what has arrived, and lets it collect first if the log is busy.
    private mutating func read() async throws(EngineFault) -> [UInt8]? {
        if isBusy {
            // Logs wait for the same moments, so that threads wake once for many of them.
            let pause = Self.pauseMilliseconds * 1_000_000
            let rest = pause - Clock.now().nanoseconds % pause
            // Only a cancellation ends the sleep early, and the next read with it.
            try? await Task.sleep(for: .nanoseconds(Int64(rest)))
        }
        // The engine writes line by line, and each batch wakes threads on two nodes.
        if isTrickling { try? await Task.sleep(for: .milliseconds(1)) }
        let part: [UInt8]?
        do {
            part = try await call.next()
        } catch {
            throw .lost(error)
        }
        let now = Clock.now()
        isBusy =
            follows && part?.count ?? 0 < Self.pauseBytesMax
            && now < lastRead.advanced(milliseconds: 2 * Self.pauseMilliseconds)
        isTrickling = !follows && part?.count ?? 0 < Self.pauseBytesMax
        lastRead = now
        return part
    }
}
