import Gossip
import GossipWire

/// A peer's bytes on a stream.
///
/// The first byte chooses our role, the cluster's encryption, and the sizes of the pieces in which
/// the others arrive.
///
/// The sizes must not change the result.
func fuzzGossipStream(_ all: [UInt8]) {
    guard let choice = all.first, all.count <= 65_536 else { return }
    let bytes = Array(all.dropFirst())
    let role: StreamRole = choice & 1 == 0 ? .accepting : .initiating
    let rules = PacketRules(
        label: choice & 2 == 0 ? .none : (try? PacketLabel([0x64, 0x63])) ?? .none,
        encryption: [.none, .optional, .required, .required][Int(choice >> 2 & 3)]
    )
    let step = [1, 2, 3, 5, 8, 13, 100, 1000][Int(choice >> 4 & 7)]
    let whole = outcome(bytes, role, rules, step: bytes.count + 1)
    let pieces = outcome(bytes, role, rules, step: step)
    invariant(whole == pieces, "\(whole) at once, \(pieces) in pieces of \(step)")
    if case .message(let message) = whole { judge(message, role, bytes.count) }
}

private enum Outcome: Equatable {
    case message(StreamMessage)
    case nothing
    case fault(StreamFault)
}

private let limits: StreamLimits = {
    var limits = StreamLimits()
    limits.inflatedBytesFree = 1 << 18
    limits.membersMax = 4096
    return limits
}()

private func outcome(
    _ bytes: [UInt8],
    _ role: StreamRole,
    _ rules: PacketRules,
    step: Int
) -> Outcome {
    var decoder = StreamDecoder(role: role, rules: rules, limits: limits)
    var at = 0
    do throws(StreamFault) {
        while at < bytes.count {
            let piece = Array(bytes[at..<min(at + step, bytes.count)])
            let message = try decoder.feed(piece.span) { frame in decrypted(frame) }
            if let message { return .message(message) }
            at += step
        }
        try decoder.end()
        return .nothing
    } catch {
        return .fault(error)
    }
}

/// Skips decryption, so that the fuzzer reaches the contents.
private func decrypted(_ frame: borrowing EncryptedFrame) -> [UInt8]? {
    let box = frame.box
    return (0..<box.count - EncryptedFrame.tagBytes).map { box[$0] }
}

private func judge(_ message: StreamMessage, _ role: StreamRole, _ count: Int) {
    if case .pushPull(let pushPull) = message {
        invariant(pushPull.members.count <= limits.membersMax, "no more lines than there may be")
        if let state = try? SerfState(pushPull.userState.span) {
            let written = state.bytes
            invariant((try? SerfState(written.span)) == state, "serf's state")
        }
    }
    let sender: StreamRole = role == .accepting ? .initiating : .accepting
    for from in [nil, 0] {
        let bytes = StreamFrame(role: sender, compressedFrom: from).bytes(message)
        switch outcome(bytes, role, PacketRules(), step: 4096) {
        case .message(let again):
            invariant(again.bytes == message.bytes, "\(message) and then \(again)")
        // A message may be longer when it is encoded again, because a missing field is then
        // named.
        case .fault(.message(.body(_, .length))): break
        case let other: fatalError("\(message) and then \(other)")
        }
    }
}
