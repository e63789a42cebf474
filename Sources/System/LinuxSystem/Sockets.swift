package import Base
import CLinux
import Glibc

/// Opens the sockets of a name server, and reads and writes on them.
package enum Sockets {
    /// Opens a non-blocking UDP socket bound to `endpoint`; at `::` it also receives IPv4 if
    /// possible.
    ///
    /// `shared`: several sockets of this process may share the port (SO_REUSEPORT). `isWhole`: a
    /// datagram that exceeds the interface's MTU is refused (`SystemError.isTooLong`) instead of
    /// fragmented.
    package static func datagram(
        boundTo endpoint: SocketEndpoint,
        shared: Bool,
        isWhole: Bool = false
    ) throws(SystemError) -> Descriptor {
        try ofBothFamilies(endpoint) { isV6Only throws(SystemError) in
            try datagram(endpoint, isV6Only: isV6Only, shared: shared, isWhole: isWhole)
        }
    }

    /// Opens a socket that also accepts IPv4 at `::` (ipv6(7)); IPv6 only if the port is already
    /// in use for IPv4.
    private static func ofBothFamilies(
        _ endpoint: SocketEndpoint,
        _ open: (_ isV6Only: Bool) throws(SystemError) -> Descriptor
    ) throws(SystemError) -> Descriptor {
        do throws(SystemError) {
            return try open(!endpoint.address.isUnspecified)
        } catch {
            guard error.isAddressInUse, endpoint.address.isUnspecified, endpoint.address.isV6 else {
                throw error
            }
        }
        return try open(true)
    }

    private static func datagram(
        _ endpoint: SocketEndpoint,
        isV6Only: Bool,
        shared: Bool,
        isWhole: Bool
    ) throws(SystemError) -> Descriptor {
        let socket = try open(endpoint, SOCK_DGRAM)
        if shared { try set(socket.raw, SOL_SOCKET, SO_REUSEPORT, 1, "SO_REUSEPORT") }
        // A large buffer keeps bursts from being lost; a smaller one than requested is acceptable.
        try? set(socket.raw, SOL_SOCKET, SO_RCVBUF, receiveBufferBytes, "SO_RCVBUF")
        // The usual `net.core.rmem_max` leaves room for only 500 DNS queries.
        if isWhole {
            try? set(socket.raw, SOL_SOCKET, SO_RCVBUFFORCE, receiveBufferBytes, "SO_RCVBUFFORCE")
        }
        try ignorePathMTU(socket.raw, isV6: endpoint.address.isV6, isWhole: isWhole)
        switch endpoint.address {
        case .v4:
            if endpoint.address.isUnspecified {
                try set(socket.raw, Int32(IPPROTO_IP), IP_PKTINFO, 1, "IP_PKTINFO")
            }
        case .v6:
            let only: Int32 = isV6Only ? 1 : 0
            try set(socket.raw, Int32(IPPROTO_IPV6), IPV6_V6ONLY, only, "IPV6_V6ONLY")
            if endpoint.address.isUnspecified {
                try set(socket.raw, Int32(IPPROTO_IPV6), IPV6_RECVPKTINFO, 1, "IPV6_RECVPKTINFO")
            }
        }
        try bind(socket.raw, endpoint)
        return socket
    }

    /// Limits datagrams only by the interface's MTU and ignores the path MTU from ICMP, which an
    /// attacker could lower (RFC 9715).
    ///
    /// `isWhole`: as for `datagram`.
    package static func ignorePathMTU(
        _ socket: Int32,
        isV6: Bool,
        isWhole: Bool
    ) throws(SystemError) {
        let v4 = isWhole ? IP_PMTUDISC_INTERFACE : IP_PMTUDISC_OMIT
        guard isV6 else {
            try set(socket, Int32(IPPROTO_IP), IP_MTU_DISCOVER, v4, "IP_MTU_DISCOVER")
            return
        }
        let v6 = isWhole ? IPV6_PMTUDISC_INTERFACE : IPV6_PMTUDISC_OMIT
        try set(socket, Int32(IPPROTO_IPV6), IPV6_MTU_DISCOVER, v6, "IPV6_MTU_DISCOVER")
        // For replies to IPv4 clients; it fails on a machine without IPv4, which has no such
        // clients.
        try? set(socket, Int32(IPPROTO_IP), IP_MTU_DISCOVER, v4, "IP_MTU_DISCOVER")
    }

    /// Opens a non-blocking, listening TCP socket; at `::` it also accepts IPv4 if possible.
    package static func listener(
        boundTo endpoint: SocketEndpoint,
        shared: Bool
    ) throws(SystemError) -> Descriptor {
        try ofBothFamilies(endpoint) { isV6Only throws(SystemError) in
            try listener(endpoint, isV6Only: isV6Only, shared: shared)
        }
    }

    private static func listener(
        _ endpoint: SocketEndpoint,
        isV6Only: Bool,
        shared: Bool
    ) throws(SystemError) -> Descriptor {
        let socket = try open(endpoint, SOCK_STREAM)
        try set(socket.raw, SOL_SOCKET, SO_REUSEADDR, 1, "SO_REUSEADDR")
        if shared { try set(socket.raw, SOL_SOCKET, SO_REUSEPORT, 1, "SO_REUSEPORT") }
        if case .v6 = endpoint.address {
            let only: Int32 = isV6Only ? 1 : 0
            try set(socket.raw, Int32(IPPROTO_IPV6), IPV6_V6ONLY, only, "IPV6_V6ONLY")
        }
        try bind(socket.raw, endpoint)
        if Glibc.listen(socket.raw, waitingConnectionsMax) != 0 {
            throw .last("listen \(endpoint)")
        }
        return socket
    }

    /// Lets other sockets share the port of a socket that is already bound.
    package static func share(_ socket: Int32) throws(SystemError) {
        try set(socket, SOL_SOCKET, SO_REUSEPORT, 1, "SO_REUSEPORT")
    }

    /// Opens a UDP socket connected to `endpoint` from a new port.
    ///
    /// The kernel drops datagrams from other senders and reports ICMP errors.
    ///
    /// `scope`: the interface of a link-local address. `port`: the local port; 0 lets the kernel
    /// choose. Throws EADDRINUSE when it is in use.
    package static func datagram(
        connectedTo endpoint: SocketEndpoint,
        scope: InterfaceScope? = nil,
        fromPort port: UInt16 = 0
    ) throws(SystemError) -> Descriptor {
        let socket = try open(endpoint, SOCK_DGRAM)
        if port != 0 {
            let any: IPAddress =
                switch endpoint.address {
                case .v4: .v4(IPv4Address(0))
                case .v6: .v6(IPv6Address(high: 0, low: 0))
                }
            try bind(socket.raw, SocketEndpoint(address: any, port: port))
        }
        let interface = try index(of: scope)
        let code = unsafe withAddress(of: endpoint, interface: interface) { address, length in
            unsafe connect(socket.raw, address, length)
        }
        if code != 0 { throw .last("connect \(endpoint)") }
        return socket
    }

    /// The local address for packets to `peer`, according to the current routes; nil without a
    /// route, or without an address that the peer could answer.
    ///
    /// Nothing is sent: connecting a UDP socket only looks up the route.
    package static func source(toward peer: SocketEndpoint) -> IPAddress? {
        guard let socket = try? datagram(connectedTo: peer),
            let own = (try? localEndpoint(of: socket.raw))?.address
        else { return nil }
        // The kernel falls back to these while an IPv6 address is absent, or still checked for duplicates.
        let isFallback =
            own.isLinkLocal && !peer.address.isLinkLocal
            || own.isLoopback && !peer.address.isLoopback
        return own.isV6 && isFallback ? nil : own
    }

    /// Starts to connect a TCP socket to `endpoint`; it becomes writable when it is connected.
    package static func stream(
        connectedTo endpoint: SocketEndpoint,
        scope: InterfaceScope? = nil
    ) throws(SystemError) -> Descriptor {
        let socket = try open(endpoint, SOCK_STREAM)
        let interface = try index(of: scope)
        let code = unsafe withAddress(of: endpoint, interface: interface) { address, length in
            unsafe connect(socket.raw, address, length)
        }
        if code != 0, errno != EINPROGRESS { throw .last("connect \(endpoint)") }
        return socket
    }

    package enum Kind: Hashable, Sendable {
        case datagram
        /// A listening TCP socket.
        case listener
    }

    /// The kind of an inherited socket; nil when it is another kind, or not a socket.
    package static func kind(of socket: Int32) -> Kind? {
        func option(_ name: Int32) -> Int32? {
            var value: Int32 = 0
            var length = socklen_t(MemoryLayout<Int32>.size)
            let code = unsafe getsockopt(socket, SOL_SOCKET, name, &value, &length)
            return code == 0 ? value : nil
        }
        switch (option(SO_TYPE), option(SO_ACCEPTCONN)) {
        case (Int32(SOCK_DGRAM.rawValue), _): return .datagram
        case (Int32(SOCK_STREAM.rawValue), 1): return .listener
        default: return nil
        }
    }

    /// The address and port a socket is bound to.
    package static func localEndpoint(of socket: Int32) throws(SystemError) -> SocketEndpoint {
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        let code = unsafe withUnsafeMutablePointer(to: &storage) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                unsafe getsockname(socket, address, &length)
            }
        }
        if code != 0 { throw .last("getsockname") }
        guard let endpoint = self.endpoint(of: storage) else {
            throw SystemError("getsockname", code: EAFNOSUPPORT)
        }
        return endpoint
    }

    /// Accepts the next connection; nil when none waits.
    package static func accept(_ listener: Int32) throws(SystemError) -> Accepted? {
        while true {
            var storage = sockaddr_storage()
            var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
            let raw = unsafe waggle_accept(listener, &storage, &length)
            if raw >= 0 {
                let descriptor = Descriptor(owning: raw)
                guard let peer = endpoint(of: storage) else { continue }
                return Accepted(descriptor: descriptor, peer: peer)
            }
            switch -raw {
            case EAGAIN: return nil
            // The client disconnected before it was accepted; another one may wait.
            case EINTR, ECONNABORTED, EPROTO: continue
            default: throw SystemError("accept4", code: -raw)
            }
        }
    }

    package struct Accepted: ~Copyable {
        private var descriptor: Descriptor
        package let peer: SocketEndpoint

        fileprivate init(descriptor: consuming Descriptor, peer: SocketEndpoint) {
            self.descriptor = descriptor
            self.peer = peer
        }

        /// The descriptor's number.
        package var number: Int32 { descriptor.raw }

        /// Gives the connection the lowest free number, after another one was closed for it.
        ///
        /// With its high number, the next one could take the free one too, until none is left.
        package mutating func renumber() {
            let lowest = fcntl(descriptor.raw, F_DUPFD_CLOEXEC, 0)
            guard lowest >= 0 else { return }
            let other = Descriptor(owning: lowest)
            if lowest < descriptor.raw { descriptor = other }
        }

        package consuming func takeDescriptor() -> Descriptor { descriptor }
    }

    /// Connects to an abstract Unix socket of this thread's network namespace.
    ///
    /// Unlike the others, this socket blocks, for at most `timeoutSeconds` in each call.
    package static func stream(
        toAbstract name: String,
        timeoutSeconds: Int32
    ) throws(SystemError) -> Descriptor {
        let raw = unsafe waggle_connect_abstract(name, timeoutSeconds)
        if raw < 0 { throw SystemError("connect @\(name)", code: -raw) }
        return Descriptor(owning: raw)
    }

    /// Reads up to `bytesMax` bytes into `buffer`; nil when none are available, 0 at the end of a
    /// stream.
    ///
    /// With `peeks`, the bytes stay in the socket.
    package static func receive(
        _ socket: Int32,
        into buffer: inout [UInt8],
        bytesMax: Int,
        peeks: Bool = false
    ) throws(SystemError) -> Int? {
        var count = 0
        repeat {
            count = unsafe buffer.withUnsafeMutableBytes { rawBytes in
                unsafe recv(
                    socket,
                    rawBytes.baseAddress,
                    min(rawBytes.count, bytesMax),
                    peeks ? Int32(MSG_PEEK) : 0
                )
            }
        } while count < 0 && errno == EINTR
        if count >= 0 { return count }
        if errno == EAGAIN { return nil }
        throw .last("recv")
    }

    /// Writes as much of `bytes[from...]` as the socket accepts; returns 0 when its buffer is
    /// full.
    package static func send(
        _ socket: Int32,
        _ bytes: [UInt8],
        from: Int = 0
    ) throws(SystemError) -> Int {
        var count = 0
        repeat {
            count = unsafe bytes.withUnsafeBytes { rawBytes in
                let part = unsafe rawBytes[from...]
                return unsafe Glibc.send(
                    socket,
                    UnsafeRawBufferPointer(rebasing: part).baseAddress,
                    part.count,
                    Int32(MSG_NOSIGNAL)
                )
            }
        } while count < 0 && errno == EINTR
        if count >= 0 { return count }
        if errno == EAGAIN { return 0 }
        throw .last("send")
    }

    /// The error of a connection attempt; nil when there is none.
    package static func pendingError(of socket: Int32) -> SystemError? {
        var code: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        if unsafe getsockopt(socket, SOL_SOCKET, SO_ERROR, &code, &length) != 0 {
            return .last("getsockopt SO_ERROR")
        }
        return code == 0 ? nil : SystemError("connect", code: code)
    }

    /// Sends small segments immediately (TCP_NODELAY) instead of waiting for acknowledgements.
    package static func sendAtOnce(_ socket: Int32) throws(SystemError) {
        try set(socket, Int32(IPPROTO_TCP), TCP_NODELAY, 1, "TCP_NODELAY")
    }

    /// Closes a stream when sent data is not acknowledged within this time (TCP_USER_TIMEOUT).
    ///
    /// The kernel's default is a quarter of an hour with increasing intervals: after an outage of
    /// a minute the next retransmission may be a minute away.
    package static func giveUp(
        _ socket: Int32,
        afterMilliseconds time: Int32
    ) throws(SystemError) {
        try set(socket, Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, time, "TCP_USER_TIMEOUT")
    }

    /// Gives a stream a limit for silence that suits its round trip, and returns that distance.
    ///
    /// A stream that the kernel has not measured yet counts as local.
    @discardableResult
    package static func followDistance(of socket: Int32) -> Distance {
        var info = tcp_info()
        var length = socklen_t(MemoryLayout<tcp_info>.size)
        _ = unsafe getsockopt(socket, Int32(IPPROTO_TCP), TCP_INFO, &info, &length)
        let distance = Distance(roundTripMilliseconds: UInt64(info.tcpi_rtt) / 1000)
        // These options fail only for a socket that is no TCP stream.
        try? giveUp(socket, afterMilliseconds: Int32(distance.silenceMilliseconds))
        try? keepAlive(socket, idleSeconds: 1)
        return distance
    }

    /// Makes closing a stream reset it, so that a peer that does not read learns of that at once.
    package static func resetOnClose(_ socket: Int32) {
        var option = linger(l_onoff: 1, l_linger: 0)
        let length = socklen_t(MemoryLayout<linger>.size)
        _ = unsafe setsockopt(socket, SOL_SOCKET, SO_LINGER, &option, length)
    }

    /// Whether a stream has a peer; false while it connects, and after it has failed.
    package static func isConnected(_ socket: Int32) -> Bool {
        // The kernel cuts a longer address short.
        var address = sockaddr()
        var length = socklen_t(MemoryLayout<sockaddr>.size)
        return unsafe getpeername(socket, &address, &length) == 0
    }

    /// Has the kernel ask an idle peer whether it is still there (SO_KEEPALIVE).
    ///
    /// `againSeconds`: the pause after a question without an answer; by default as long.
    package static func keepAlive(
        _ socket: Int32,
        idleSeconds: Int32,
        againSeconds: Int32? = nil
    ) throws(SystemError) {
        try set(socket, Int32(IPPROTO_TCP), TCP_KEEPIDLE, idleSeconds, "TCP_KEEPIDLE")
        try set(
            socket,
            Int32(IPPROTO_TCP),
            TCP_KEEPINTVL,
            againSeconds ?? idleSeconds,
            "TCP_KEEPINTVL"
        )
        try set(socket, SOL_SOCKET, SO_KEEPALIVE, 1, "SO_KEEPALIVE")
    }

    /// Ends sending; the peer can still send.
    package static func finishSending(_ socket: Int32) {
        _ = shutdown(socket, Int32(SHUT_WR))
    }

    /// Sends one datagram to a client, from the local address in `control`.
    package static func send(
        _ socket: Int32,
        _ bytes: [UInt8],
        to client: SocketEndpoint,
        control: [UInt8]
    ) throws(SystemError) {
        try send(socket, part: bytes[...], to: client, control: control)
    }

    /// The same for a part of a buffer.
    package static func send(
        _ socket: Int32,
        part bytes: ArraySlice<UInt8>,
        to client: SocketEndpoint,
        control: [UInt8]
    ) throws(SystemError) {
        let code = unsafe bytes.withUnsafeBytes { rawBytes in
            unsafe control.withUnsafeBytes { control in
                unsafe withAddress(of: client) { address, length -> Int32 in
                    guard let start = rawBytes.baseAddress else { return 0 }
                    return unsafe waggle_send(
                        socket,
                        start,
                        rawBytes.count,
                        address,
                        length,
                        control.baseAddress,
                        UInt32(control.count)
                    )
                }
            }
        }
        if code != 0 { throw SystemError("sendmsg \(client)", code: -code) }
    }

    private static func open(
        _ endpoint: SocketEndpoint,
        _ kind: __socket_type
    ) throws(SystemError) -> Descriptor {
        let family = if case .v4 = endpoint.address { AF_INET } else { AF_INET6 }
        let flags = kind.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        let raw = Glibc.socket(family, Int32(flags), 0)
        if raw < 0 { throw .last("socket") }
        return Descriptor(owning: raw)
    }

    private static func bind(_ socket: Int32, _ endpoint: SocketEndpoint) throws(SystemError) {
        let code = unsafe withAddress(of: endpoint) { address, length in
            unsafe Glibc.bind(socket, address, length)
        }
        if code != 0 { throw .last("bind \(endpoint)") }
    }

    private static func set(
        _ socket: Int32,
        _ level: Int32,
        _ option: Int32,
        _ value: Int32,
        _ name: String
    ) throws(SystemError) {
        var value = value
        let length = socklen_t(MemoryLayout<Int32>.size)
        if unsafe setsockopt(socket, level, option, &value, length) != 0 {
            throw .last("setsockopt \(name)")
        }
    }

    private static let receiveBufferBytes: Int32 = 4 << 20
    /// Maximum number of connections that wait to be accepted.
    ///
    /// When the backlog is full, a client retries after a second. The kernel has its own limit,
    /// `net.core.somaxconn`.
    private static let waitingConnectionsMax: Int32 = 1024
}
