import ClusterWire
import SwarmCore

/// What nodes and managers send each other: the first byte is the message's kind, and its fields
/// follow.
///
/// 0 is for a stream of frames, and 255 for the file in which a node keeps its tasks.
func fuzzSession(_ bytes: [UInt8]) {
    guard let kind = bytes.first else { return }
    switch kind {
    case 0:
        tryStream(bytes, NodeMessage.self)
        tryStream(bytes, DispatchMessage.self)
    case 255: tryFile(Array(bytes.dropFirst()))
    case 1..<64: tryFields(kind, bytes, NodeMessage.self)
    default: tryFields(kind, bytes, DispatchMessage.self)
    }
}

/// A message keeps its meaning once a peer has passed it on.
private func tryFields<Message: FrameMessage>(_ kind: UInt8, _ bytes: [UInt8], _: Message.Type) {
    guard let message = try? Message(kind: kind, bytes, in: 1..<bytes.count) else { return }
    let frame = message.frame
    guard let again = try? Message(kind: kind, frame, in: 5..<frame.count) else {
        fatalError("what was written cannot be read")
    }
    invariant(again.frame == frame, "a message changes when it is written")
}

/// Pieces of any size give the same messages.
private func tryStream<Message: FrameMessage>(_ bytes: [UInt8], _: Message.Type) {
    func frames(_ size: Int) -> [[UInt8]] {
        var reader = FrameReader<Message>(isPeerKnown: false)
        var frames: [[UInt8]] = []
        for start in stride(from: 1, to: bytes.count, by: size) {
            reader.append(Array(bytes[start..<min(start + size, bytes.count)]))
            do {
                while let message = try reader.next() { frames.append(message.frame) }
            } catch { break }
        }
        return frames
    }
    invariant(frames(3) == frames(bytes.count), "the pieces decide what is read")
}

private func tryFile(_ bytes: [UInt8]) {
    guard let assignment = try? Assignment(storedBytes: bytes) else { return }
    let stored = assignment.storedBytes
    guard let again = try? Assignment(storedBytes: stored) else {
        fatalError("what was stored cannot be read")
    }
    invariant(again.storedBytes == stored, "an assignment changes when it is stored")
}
