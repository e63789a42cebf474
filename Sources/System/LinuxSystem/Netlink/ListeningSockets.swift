package import Base
import Glibc

/// Lists the TCP listeners of a network namespace, as `ss` does (sock_diag(7)).
///
/// `/proc/net/tcp` takes milliseconds, because it walks the whole machine's table of connections.
package enum ListeningSockets {
    private static let byFamily: UInt16 = 20
    /// `INET_DIAG_SKV6ONLY`.
    private static let v6OnlyAttribute: UInt16 = 11
    private static let listenState: UInt32 = 1 << 10

    /// Those of the calling thread's namespace; nil if the kernel cannot say.
    ///
    /// A kernel without the module `tcp_diag` sends an empty list, so that is nil too.
    package static func all() -> [(endpoint: SocketEndpoint, isV6Only: Bool)]? {
        guard let socket = try? NetlinkSocket(.sockets), let v4 = list(AF_INET, at: socket),
            let v6 = list(AF_INET6, at: socket), v4.count + v6.count > 0
        else { return nil }
        return v4 + v6
    }

    private static func list(
        _ family: Int32,
        at socket: NetlinkSocket
    ) -> [(endpoint: SocketEndpoint, isV6Only: Bool)]? {
        let answers = try? socket.send { batch in
            batch.add(byFamily, .dump) { request in
                request.append([UInt8(family), UInt8(IPPROTO_TCP), 0, 0])
                request.append(listenState)
                request.append(ArraySlice(repeating: 0, count: 48))
            }
        }
        // Each begins with the own port, the peer's port and the own address.
        return answers?.compactMap { answer in
            var address = answer.bytes.dropFirst(4).prefix(family == AF_INET ? 4 : 16)
            if address.starts(with: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]) {
                address = address.suffix(4)
            }
            let port = answer.bytes.prefix(2).reduce(UInt16(0)) { $0 << 8 | UInt16($1) }
            let isV6Only = family == AF_INET6 && answer.after(68)[v6OnlyAttribute]?.first == 1
            return IPAddress(packed: address).map {
                (SocketEndpoint(address: $0, port: port), isV6Only)
            }
        }
    }
}
