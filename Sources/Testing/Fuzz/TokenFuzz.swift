import SwarmCore

/// The token that an operator gives to `docker swarm join`; a valid one has one spelling.
func fuzzToken(_ input: [UInt8]) {
    let text = String(decoding: input, as: UTF8.self)
    guard let token = JoinToken(text) else { return }
    invariant(token.description == text, "\(text) is written as \(token)")
}
