import Glibc

/// The kernel's notifications about the network namespace in which the socket was opened.
package final class NetlinkEvents: Sendable {
    private static let options: Int32 = 270
    private static let addMembership: Int32 = 1
    /// More than any one notification has (netlink(7)).
    private static let datagramBytesMax = 1 << 16

    private let descriptor: Descriptor

    /// `groups`: the multicast groups of this part of the kernel, by number.
    package init(_ receiver: NetlinkSocket.Receiver, groups: [UInt32]) throws(SystemError) {
        let type = Int32(SOCK_RAW.rawValue) | O_CLOEXEC | O_NONBLOCK
        let raw = socket(AF_NETLINK, type, receiver.rawValue)
        if raw < 0 { throw .last("socket AF_NETLINK") }
        descriptor = Descriptor(owning: raw)
        // All zero but the family: the kernel chooses the address.
        var address = sockaddr()
        address.sa_family = sa_family_t(AF_NETLINK)
        if unsafe bind(raw, &address, socklen_t(MemoryLayout<sockaddr>.size)) != 0 {
            throw .last("bind AF_NETLINK")
        }
        for var group in groups {
            let code = unsafe setsockopt(raw, Self.options, Self.addMembership, &group, 4)
            if code != 0 { throw .last("setsockopt AF_NETLINK") }
        }
    }

    /// Readable while notifications wait.
    package var raw: Int32 { descriptor.raw }

    /// Reads the notifications that wait, and returns whether one matches or some were lost.
    ///
    /// A part has the message's type, and what follows the first four bytes of its body.
    package func drain(matching matches: (NetlinkPart) -> Bool) -> Bool {
        var buffer = [UInt8](repeating: 0, count: Self.datagramBytesMax)
        var isMatched = false
        while true {
            let count = unsafe recv(raw, &buffer, Self.datagramBytesMax, 0)
            if count < 0, errno != ENOBUFS { return isMatched }
            if count < 0 { isMatched = true }
            var rest = buffer.prefix(max(0, count))
            while !isMatched, let length = rest.number(at: 0, bytes: 4),
                let kind = rest.number(at: 4, bytes: 2),
                length >= NetlinkMessages.headerBytes, length <= rest.count
            {
                let start = NetlinkMessages.headerBytes + NetlinkMessages.familyBytes
                let attributes = rest.prefix(Int(length)).dropFirst(start)
                isMatched = matches(NetlinkPart(kind: UInt16(kind), bytes: attributes))
                rest = rest.dropFirst((Int(length) + 3) & ~3)
            }
        }
    }
}
