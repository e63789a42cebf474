import Raft
import RaftWire

/// A message of another manager.
///
/// A valid message has one encoding, which is the input.
func fuzzManagerMessage(_ bytes: [UInt8]) {
    guard let message = try? ManagerMessage(bytes.span) else { return }
    invariant(message.bytes == bytes, "written as it was read")
    if case .raft(let message) = message { _ = message.isPossible }
}
