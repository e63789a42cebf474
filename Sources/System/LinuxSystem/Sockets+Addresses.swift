import Base
import CLinux
import Glibc

/// Converts between endpoints and the kernel's socket addresses.
extension Sockets {
    /// The index of an interface in the calling thread's namespace; 0 for none.
    static func index(of scope: InterfaceScope?) throws(SystemError) -> UInt32 {
        guard let scope else { return 0 }
        let index = unsafe if_nametoindex(scope.description)
        if index != 0 { return index }
        guard let number = UInt32(scope.description) else {
            throw .last("if_nametoindex \(scope)")
        }
        return number
    }

    /// `interface`: the index of a link-local address's interface.
    static func withAddress<Result>(
        of endpoint: SocketEndpoint,
        interface: UInt32 = 0,
        _ body: (UnsafePointer<sockaddr>, socklen_t) -> Result
    ) -> Result {
        switch endpoint.address {
        case .v4(let v4):
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = endpoint.port.bigEndian
            address.sin_addr.s_addr = v4.value.bigEndian
            return unsafe withUnsafePointer(to: &address) { pointer in
                unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    unsafe body($0, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
        case .v6(let v6):
            var address = sockaddr_in6()
            address.sin6_family = sa_family_t(AF_INET6)
            address.sin6_port = endpoint.port.bigEndian
            address.sin6_scope_id = interface
            unsafe withUnsafeMutableBytes(of: &address.sin6_addr) { rawBytes in
                unsafe rawBytes.storeBytes(of: v6.high.bigEndian, as: UInt64.self)
                unsafe rawBytes.storeBytes(of: v6.low.bigEndian, toByteOffset: 8, as: UInt64.self)
            }
            return unsafe withUnsafePointer(to: &address) { pointer in
                unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    unsafe body($0, socklen_t(MemoryLayout<sockaddr_in6>.size))
                }
            }
        }
    }

    static func endpoint(of storage: sockaddr_storage) -> SocketEndpoint? {
        var storage = storage
        return unsafe withUnsafeMutablePointer(to: &storage) { pointer in
            switch Int32(unsafe pointer.pointee.ss_family) {
            case AF_INET:
                return unsafe pointer.withMemoryRebound(to: sockaddr_in.self, capacity: 1) {
                    SocketEndpoint(
                        address: .v4(
                            IPv4Address(UInt32(bigEndian: unsafe $0.pointee.sin_addr.s_addr))
                        ),
                        port: UInt16(bigEndian: unsafe $0.pointee.sin_port)
                    )
                }
            case AF_INET6:
                return unsafe pointer.withMemoryRebound(to: sockaddr_in6.self, capacity: 1) {
                    let bytes = unsafe withUnsafeBytes(of: $0.pointee.sin6_addr) {
                        unsafe Array($0)
                    }
                    let port = UInt16(bigEndian: unsafe $0.pointee.sin6_port)
                    return IPv6Address(bytes: bytes).map {
                        SocketEndpoint(address: IPAddress(unmapping: $0), port: port)
                    }
                }
            default:
                return nil
            }
        }
    }
}

extension IPAddress {
    /// Converts an IPv4-mapped address (`::ffff:0:0/96`) from a dual-stack socket to IPv4 (RFC
    /// 3493 §3.7).
    fileprivate init(unmapping v6: IPv6Address) {
        if v6.high == 0, v6.low >> 32 == 0xffff {
            self = .v4(IPv4Address(UInt32(truncatingIfNeeded: v6.low)))
        } else {
            self = .v6(v6)
        }
    }
}
