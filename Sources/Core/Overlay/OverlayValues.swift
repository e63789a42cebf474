package import Base

/// The id of a network or of a container, safe as a file name and as an argument of `ip`.
package struct OverlayID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The length of a container's id in Docker.
    package static let bytesMax = 64

    /// The routing mesh, which has a namespace like a network and legs like a container.
    package static let mesh = OverlayID(known: "mesh")
    /// The namespace from which encrypted networks send.
    package static let wireGuard = OverlayID(known: "wireguard")

    package let description: String

    private init(known text: String) { description = text }

    /// Accepts 1 to 64 letters, digits, hyphens and underscores.
    package init?(_ text: String) {
        guard (1...Self.bytesMax).contains(text.utf8.count),
            text.utf8.allSatisfy({ isWord($0) || $0 == UInt8(ascii: "-") })
        else { return nil }
        description = text
    }

    package static func < (left: OverlayID, right: OverlayID) -> Bool {
        left.description < right.description
    }
}

/// The path of a container's network namespace.
package struct NamespacePath: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Longer than any path that a container engine makes up.
    package static let bytesMax = 255

    package let description: String

    /// Accepts an absolute path of letters, digits and `/._-`.
    package init?(_ path: String) {
        guard path.hasPrefix("/"), path.utf8.count <= Self.bytesMax,
            path.utf8.allSatisfy({ isWord($0) || "/.-".utf8.contains($0) })
        else { return nil }
        description = path
    }

    /// The namespace of a process.
    package init(pid: Int32) {
        description = "/proc/\(pid)/ns/net"
    }

    /// Whether the path ends with a process.
    package var isOfProcess: Bool { description.hasSuffix("/ns/net") }

    /// The namespace that a process has open.
    package init(descriptor: Int32, of pid: Int32) {
        description = "/proc/\(pid)/fd/\(descriptor)"
    }

    package static func < (left: NamespacePath, right: NamespacePath) -> Bool {
        left.description < right.description
    }
}

/// A hardware address of an interface.
package struct HardwareAddress: Hashable, Comparable, Sendable, CustomStringConvertible {
    private let value: UInt64

    /// The address that Docker gives the owner of an IPv4 address: `02:42` and its four bytes.
    ///
    /// The next owner of the IPv4 address has the same one, so no neighbour cache becomes wrong.
    package init(of address: IPv4Address) {
        value = 0x0242 << 32 | UInt64(address.value)
    }

    /// `02:43` and the four bytes of the task's address.
    init(ofRouterFor task: IPv4Address) { value = 0x0243 << 32 | UInt64(task.value) }

    /// Parses six pairs of hexadecimal digits with colons between them.
    package init?(_ text: String) {
        let pairs = text.split(separator: ":", omittingEmptySubsequences: false)
        guard pairs.count == 6 else { return nil }
        var value: UInt64 = 0
        for pair in pairs {
            guard pair.utf8.count == 2, pair.allSatisfy(\.isHexDigit),
                let byte = UInt8(pair, radix: 16)
            else { return nil }
            value = value << 8 | UInt64(byte)
        }
        self.value = value
    }

    /// Returns nil unless there are six bytes.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count == 6 else { return nil }
        value = bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }

    package var bytes: [UInt8] {
        stride(from: UInt64(40), through: 0, by: -8).map { UInt8(truncatingIfNeeded: value >> $0) }
    }

    /// Whether the address can be that of a single interface.
    var isUnicast: Bool { value != 0 && value >> 40 & 1 == 0 }

    package var description: String {
        bytes.hexadecimal(separator: ":")
    }

    package static func < (left: HardwareAddress, right: HardwareAddress) -> Bool {
        left.value < right.value
    }
}

/// An interface's IPv4 address with the length of its subnet's prefix: `10.0.1.5/24`.
package struct InterfaceIP: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let address: IPv4Address
    /// 1 to 32.
    package let prefixBits: Int

    package init?(_ address: IPv4Address, prefixBits: Int) {
        guard (1...32).contains(prefixBits) else { return nil }
        self.address = address
        self.prefixBits = prefixBits
    }

    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, parts[1].allSatisfy(\.isNumber), let bits = Int(parts[1]),
            let address = IPv4Address(parts[0])
        else { return nil }
        self.init(address, prefixBits: bits)
    }

    /// The addresses that the interface reaches without a router.
    package var subnet: CIDR {
        guard let block = CIDR(around: .v4(address), prefixBits: prefixBits) else {
            preconditionFailure("a prefix of \(prefixBits) bits")
        }
        return block
    }

    package var description: String { "\(address)/\(prefixBits)" }

    package static func < (left: InterfaceIP, right: InterfaceIP) -> Bool {
        (left.address, left.prefixBits) < (right.address, right.prefixBits)
    }
}

private func isWord(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
        UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"):
        true
    default:
        false
    }
}
