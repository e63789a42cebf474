package import Base
import CLinux
import Glibc

/// An address of one interface.
package struct InterfaceAddress: Hashable, Sendable {
    package let interface: String
    package let address: IPAddress
    /// Whether the interface is up and has a carrier.
    package let isUp: Bool
    /// Whether the address is permanent: neither temporary (RFC 8981) nor deprecated.
    package let isLasting: Bool
    /// The block that its interface has it in; nil if that is not known.
    package fileprivate(set) var subnet: CIDR?

    package init(interface: String, address: IPAddress, isUp: Bool = true, isLasting: Bool = true) {
        self.interface = interface
        self.address = address
        self.isUp = isUp
        self.isLasting = isLasting
    }
}

/// A default route of a network namespace.
package struct DefaultRoute: Hashable, Sendable {
    package let interface: String
    package let isV4: Bool
    /// The route with the lowest metric is used.
    package let metric: UInt32

    package init(interface: String, isV4: Bool = true, metric: UInt32 = 0) {
        self.interface = interface
        self.isV4 = isV4
        self.metric = metric
    }
}

/// The addresses and default routes of the calling thread's network namespace.
package enum NetworkInterfaces {
    private static let textOctetsMax = 1 << 20

    /// Addresses at which other hosts can reach this namespace, in the order of its interfaces,
    /// without loopback and link-local IPv6 addresses.
    package static func addresses() throws(SystemError) -> [InterfaceAddress] {
        var first: UnsafeMutablePointer<ifaddrs>?
        if unsafe getifaddrs(&first) != 0 { throw .last("getifaddrs") }
        defer { unsafe freeifaddrs(first) }
        let fleeting = fleetingAddresses(in: text("if_inet6"))
        var addresses: [InterfaceAddress] = []
        var next = unsafe first
        while let entry = unsafe next {
            unsafe next = entry.pointee.ifa_next
            let flags = unsafe Int32(bitPattern: entry.pointee.ifa_flags)
            guard flags & Int32(IFF_LOOPBACK) == 0, let raw = unsafe entry.pointee.ifa_addr,
                let address = unsafe address(raw), !(address.isV6 && address.isLinkLocal)
            else { continue }
            let running = Int32(IFF_UP) | Int32(IFF_RUNNING)
            addresses.append(
                InterfaceAddress(
                    interface: unsafe String(cString: entry.pointee.ifa_name),
                    address: address,
                    isUp: flags & running == running,
                    isLasting: !fleeting.contains(address)
                )
            )
            if let mask = unsafe entry.pointee.ifa_netmask,
                let bits = unsafe Self.address(mask)?.setBitCount
            {
                addresses[addresses.count - 1].subnet = CIDR(around: address, prefixBits: bits)
            }
        }
        return addresses
    }

    /// The MTU of the interface that has the address; nil if none has it.
    package static func mtu(of address: IPAddress) throws(SystemError) -> Int? {
        guard case .v4(let address) = address else {
            guard let name = try addresses().first(where: { $0.address == address })?.interface
            else { return nil }
            // A router may advertise a smaller one than the interface has.
            return Int(
                try TextFile.read(path: "/proc/sys/net/ipv6/conf/\(name)/mtu", bytesMax: 32).prefix(
                    while: \.isNumber
                )
            )
        }
        let result = waggle_mtu_of_address(address.value)
        if result < 0 { throw SystemError("ioctl SIOCGIFCONF", code: -result) }
        return result == 0 ? nil : Int(result)
    }

    /// The default routes of the main table, preferred ones first.
    package static func defaultRoutes() -> [DefaultRoute] {
        defaultRoutes(v4: text("route"), v6: text("ipv6_route"))
    }

    private static func text(_ file: String) -> String {
        (try? TextFile.read(path: "/proc/thread-self/net/\(file)", bytesMax: textOctetsMax)) ?? ""
    }

    /// Parses `/proc/net/route` and `/proc/net/ipv6_route`.
    package static func defaultRoutes(v4: String, v6: String) -> [DefaultRoute] {
        var routes: [DefaultRoute] = []
        for line in v4.split(separator: "\n").dropFirst() {
            let fields = line.split { $0 == "\t" || $0 == " " }
            guard fields.count >= 8, fields[1] == "00000000", fields[7] == "00000000",
                let flags = UInt32(fields[3], radix: 16), isUsable(flags),
                let metric = UInt32(fields[6])
            else { continue }
            routes.append(
                DefaultRoute(interface: String(fields[0]), isV4: true, metric: metric)
            )
        }
        for line in v6.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count >= 10, fields[0].allSatisfy({ $0 == "0" }), fields[1] == "00",
                let flags = UInt32(fields[8], radix: 16), isUsable(flags),
                let metric = UInt32(fields[5], radix: 16), fields[9] != "lo"
            else { continue }
            routes.append(
                DefaultRoute(interface: String(fields[9]), isV4: false, metric: metric)
            )
        }
        return routes.sorted { $0.metric < $1.metric }
    }

    /// RTF_UP without RTF_REJECT (linux/route.h).
    private static func isUsable(_ flags: UInt32) -> Bool { flags & 0x201 == 1 }

    /// The addresses in `/proc/net/if_inet6` that are temporary, deprecated, or not yet verified
    /// as unique.
    private static func fleetingAddresses(in text: String) -> [IPAddress] {
        text.split(separator: "\n").compactMap { line in
            let fields = line.split(separator: " ")
            // IFA_F_TEMPORARY, DADFAILED, DEPRECATED, TENTATIVE (linux/if_addr.h).
            guard fields.count >= 5, let flags = UInt32(fields[4], radix: 16), flags & 0x69 != 0,
                fields[0].utf8.count == 32, let high = UInt64(fields[0].prefix(16), radix: 16),
                let low = UInt64(fields[0].suffix(16), radix: 16)
            else { return nil }
            return .v6(IPv6Address(high: high, low: low))
        }
    }

    static func address(_ raw: UnsafeMutablePointer<sockaddr>) -> IPAddress? {
        switch Int32(unsafe raw.pointee.sa_family) {
        case AF_INET:
            return unsafe raw.withMemoryRebound(to: sockaddr_in.self, capacity: 1) {
                .v4(IPv4Address(UInt32(bigEndian: unsafe $0.pointee.sin_addr.s_addr)))
            }
        case AF_INET6:
            let bytes = unsafe raw.withMemoryRebound(to: sockaddr_in6.self, capacity: 1) {
                unsafe withUnsafeBytes(of: $0.pointee.sin6_addr) { unsafe Array($0) }
            }
            return IPv6Address(bytes: bytes).map { .v6($0) }
        default:
            return nil
        }
    }
}

extension IPAddress {
    /// The length of the prefix, if it is a netmask.
    fileprivate var setBitCount: Int {
        switch self {
        case .v4(let mask): mask.value.nonzeroBitCount
        case .v6(let mask): mask.high.nonzeroBitCount + mask.low.nonzeroBitCount
        }
    }
}
