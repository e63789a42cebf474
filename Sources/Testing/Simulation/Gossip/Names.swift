import Base
package import Gossip

/// Encodes the numbers of simulated nodes as names and addresses, and decodes them.
package enum SimulatedName {
    /// The number of nodes with distinct names.
    package static let nodesMax = 100_000

    private static let mask: UInt64 = 0xffff_ffff_ffff
    /// An odd number, and its inverse modulo 2^48.
    private static let factor: UInt64 = 0x9e37_79b9_7f4b
    private static let inverse: UInt64 = inverted(factor)

    /// Twelve hexadecimal digits, like the ids of Docker's containers and nodes.
    ///
    /// They encode the node and the number of its name changes.
    ///
    /// The digits look random, so that tables are no more compressible than real ones.
    package static func name(_ node: Int, identity: Int = 0) -> NodeName {
        var value = UInt64(identity) << 20 | UInt64(node)
        for _ in 0..<2 {
            value = value &* factor & mask
            value ^= value >> 24
        }
        let digits = Array("0123456789abcdef".utf8)
        return NodeName(bytes: (0..<12).map { digits[Int(value >> (44 - 4 * UInt64($0)) & 15)] })
    }

    /// The node with this name.
    @inline(__always)
    package static func node(_ name: NodeName) -> Int {
        let bytes = name.bytes
        precondition(bytes.count == 12, "\(name) is no simulated node")
        var value: UInt64 = 0
        for byte in bytes { value = value << 4 | UInt64(byte < 58 ? byte - 48 : byte - 87) }
        for _ in 0..<2 {
            value ^= value >> 24
            value = value &* inverse & mask
        }
        return Int(value & 0xf_ffff)
    }

    /// Each of Newton's rounds doubles the number of correct bits.
    ///
    /// An odd number starts with three.
    private static func inverted(_ odd: UInt64) -> UInt64 {
        var guess = odd
        for _ in 0..<5 { guess = guess &* (2 &- odd &* guess) }
        return guess & mask
    }

    package static func address(_ node: Int) -> PeerAddress {
        PeerAddress(
            .v4(
                IPv4Address(
                    10,
                    UInt8(node >> 16 & 255),
                    UInt8(node >> 8 & 255),
                    UInt8(node & 255)
                )
            ),
            port: 7946
        )
    }

    /// The node at this address.
    package static func node(_ address: PeerAddress) -> Int? {
        guard case .v4(let v4) = address.address else { return nil }
        return v4.value >> 24 == 10 ? Int(v4.value & 0xff_ffff) : nil
    }
}
