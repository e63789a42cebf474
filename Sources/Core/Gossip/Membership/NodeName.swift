/// The name of a node in its cluster: bytes, compared as bytes.
///
/// Peers compare names byte by byte. A comparison of characters would treat two encodings of one
/// letter as the same node.
package struct NodeName: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The longest name that the member table accepts, in bytes; the wire format has no limit.
    package static let bytesMax = 255

    package let bytes: [UInt8]

    package init(bytes: [UInt8]) {
        self.bytes = bytes
    }

    package init(_ text: String) {
        bytes = Array(text.utf8)
    }

    /// In a ping: any node at the address.
    package static let anyone = NodeName(bytes: [])

    package var isEmpty: Bool { bytes.isEmpty }

    package var description: String { String(decoding: bytes, as: UTF8.self) }

    package func hash(into hasher: inout Hasher) { hasher.combine(wordsOf: bytes) }

    package static func < (left: NodeName, right: NodeName) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}
