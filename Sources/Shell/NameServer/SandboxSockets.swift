import Base
import LinuxSystem
import Names

/// The sockets of one sandbox for all workers, before they are distributed.
struct OpenedSockets: Sendable {
    let sockets: [SandboxSocket]
    let endpoint: SocketEndpoint
    let isRedirected: Bool
}

/// Opens a sandbox's sockets in the namespace of the calling thread.
struct SandboxSockets: Sendable {
    let slot: Int
    let threads: Int
    /// Whether sockets of an earlier process still occupy the port for a moment.
    private var isReplacing = false
    /// Whether those sockets were behind a redirect.
    private var isReplacingRedirect = false

    init(slot: Int, threads: Int) {
        self.slot = slot
        self.threads = threads
    }

    /// 127.0.0.11:53.
    private static let resolver = SocketEndpoint(
        address: .v4(IPv4Address(127, 0, 0, 11)),
        port: 53
    )

    /// Opens one UDP and one TCP socket per worker at an address.
    ///
    /// For port 0 the kernel chooses a port, which must be free for both.
    func open(at endpoint: SocketEndpoint) throws(SystemError) -> OpenedSockets {
        var attemptsLeft = endpoint.port == 0 ? Self.freePortAttemptsMax : 1
        while true {
            attemptsLeft -= 1
            do throws(SystemError) {
                return try openOnce(at: endpoint)
            } catch  where error.isAddressInUse && attemptsLeft > 0 {
                // The port is free for UDP but not for TCP; try another one.
            }
        }
    }

    private static let freePortAttemptsMax = 16

    private func openOnce(at endpoint: SocketEndpoint) throws(SystemError) -> OpenedSockets {
        var sockets: [SandboxSocket] = []
        var bound = endpoint
        let isShared = threads > 1 || isReplacing
        for _ in 0..<threads {
            let socket = try Sockets.datagram(boundTo: bound, shared: isShared, isWhole: true)
            // The other workers share the first worker's port.
            bound = try Sockets.localEndpoint(of: socket.raw)
            sockets.append(
                SandboxSocket(slot: slot, kind: .datagram, endpoint: bound, descriptor: socket)
            )
        }
        for _ in 0..<threads {
            let socket = try Sockets.listener(boundTo: bound, shared: isShared)
            sockets.append(
                SandboxSocket(slot: slot, kind: .listener, endpoint: bound, descriptor: socket)
            )
        }
        return OpenedSockets(sockets: sockets, endpoint: bound, isRedirected: false)
    }

    /// Opens a container's resolver on port 53, or behind a redirect if the port is in use.
    func openResolver(redirect: Bool, _ redirects: Redirects) throws(SystemError) -> OpenedSockets {
        try NetworkNamespace.raiseLoopback()
        if !redirect {
            do throws(SystemError) {
                let opened = try open(at: Self.resolver)
                // Old redirect rules would bypass these sockets.
                if isReplacingRedirect { Redirects.removeRules() }
                return opened
            } catch  where error.isAddressInUse {
                // A program in the container uses port 53, so redirect it.
            }
        }
        let high = SocketEndpoint(address: Self.resolver.address, port: 0)
        let opened = try open(at: high)
        try redirects.add(to: opened.endpoint.port, slot: slot)
        return OpenedSockets(sockets: opened.sockets, endpoint: Self.resolver, isRedirected: true)
    }

    /// Adopts a sandbox's sockets from an earlier process; nil unless they match those that would
    /// be opened now.
    ///
    /// `endpoint` is a plain address; nil for a container's resolver.
    func adopt(
        _ inherited: [InheritedSocket],
        at endpoint: SocketEndpoint?,
        redirect: Bool
    ) -> OpenedSockets? {
        var datagrams: [InheritedSocket] = []
        var listeners: [InheritedSocket] = []
        var bound: SocketEndpoint?
        for socket in inherited {
            guard
                let local = try? Sockets.localEndpoint(of: socket.raw), local == bound ?? local
            else { return nil }
            bound = local
            switch Sockets.kind(of: socket.raw) {
            case .datagram: datagrams.append(socket)
            case .listener: listeners.append(socket)
            case nil: return nil
            }
        }
        guard let bound, datagrams.count == threads, listeners.count == threads else { return nil }
        let isRedirected: Bool
        if let endpoint {
            guard bound.address == endpoint.address, [0, bound.port].contains(endpoint.port) else {
                return nil
            }
            isRedirected = false
        } else {
            isRedirected = bound.port != Self.resolver.port
            guard bound.address == Self.resolver.address, isRedirected || !redirect else {
                return nil
            }
        }
        var sockets: [SandboxSocket] = []
        for (kind, list) in [(SandboxSocket.Kind.datagram, datagrams), (.listener, listeners)] {
            for socket in list {
                guard let descriptor = socket.take() else { return nil }
                if kind == .datagram {
                    try? Sockets.ignorePathMTU(
                        descriptor.raw,
                        isV6: bound.address.isV6,
                        isWhole: true
                    )
                }
                sockets.append(
                    SandboxSocket(slot: slot, kind: kind, endpoint: bound, descriptor: descriptor)
                )
            }
        }
        return OpenedSockets(
            sockets: sockets,
            endpoint: isRedirected ? Self.resolver : bound,
            isRedirected: isRedirected
        )
    }

    /// Closes inherited sockets that cannot be adopted.
    ///
    /// The service manager closes its copies later. Until then they share the port with the new
    /// sockets, which could not be bound otherwise.
    mutating func replace(_ inherited: [InheritedSocket]) {
        for socket in inherited {
            let port = (try? Sockets.localEndpoint(of: socket.raw))?.port
            if let port, port != Self.resolver.port { isReplacingRedirect = true }
            try? Sockets.share(socket.raw)
            socket.close()
            isReplacing = true
        }
    }
}
