/// Why managers refuse a network to a standalone container.
///
/// Managers of every version send it as Docker's sentence, so these words are part of the protocol.
package enum NetworkRefusal: String, CaseIterable, Sendable {
    case missing = "not found"
    case notAttachable = "not manually attachable"

    func message(network: String) -> String { "network \(network) \(rawValue)" }

    init?(message: String) {
        guard message.hasPrefix("network "),
            let refusal = Self.allCases.first(where: { message.hasSuffix($0.rawValue) })
        else { return nil }
        self = refusal
    }
}
