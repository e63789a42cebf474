package import Base
import Glibc
import LinuxSystem
import NIOCore
import NIOPosix
package import Overlay
import Synchronization

/// Answers published ports over IPv6, by passing their traffic on to the IPv4 targets.
///
/// nftables cannot translate between the two families.
package final class PortRelay: Sendable {
    /// The most TCP connections and UDP flows together; each takes up to two descriptors.
    static let flowsMax = 8_192

    private struct Listener: Hashable {
        let port: NodePort
        let address: String
    }

    private struct State {
        var ports: PublishedPorts?
        var listeners: [Listener: any Channel] = [:]
        var isClosed = false
    }

    static let threads = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    /// Held during an update, which waits for the relay's thread; that one must not take it.
    private let state = Mutex(State())
    private let targets = Mutex<[NodePort: PortTarget]>([:])
    private let failures = Mutex<[Complaint]>([])
    private let counts = Mutex((open: 0, refused: 0))

    package init() {}

    /// The open connections and flows, and how many were refused at the limit.
    package var flows: (open: Int, refused: Int) { counts.withLock { $0 } }
    /// The ports that answer over IPv4 only, with the reasons.
    package var problems: [Complaint] { failures.withLock { $0 } }

    /// Opens and closes ports, and blocks until that is done; connections stay.
    ///
    /// `isRepair`: whether to look for new addresses of the node, and retry ports that were in use.
    package func update(_ ports: PublishedPorts?, isRepair: Bool = false) {
        state.withLock { state in
            guard !state.isClosed, ports != state.ports || isRepair else { return }
            state.ports = ports
            let wanted = ports.map(Self.listeners) ?? []
            for (listener, channel) in state.listeners where !wanted.contains(listener) {
                try? channel.close().wait()
                state.listeners[listener] = nil
            }
            // Only now: a new owner of a port may answer at fewer addresses.
            targets.withLock { $0 = ports?.targets ?? [:] }
            var problems: Set<Complaint> = []
            for listener in wanted where state.listeners[listener] == nil {
                do {
                    state.listeners[listener] = try open(listener).wait()
                } catch let error as IOError
                    where [EADDRNOTAVAIL, EAFNOSUPPORT].contains(error.errnoCode)
                {
                    // The machine has no IPv6, or is still checking the address.
                    continue
                } catch {
                    let isInUse = (error as? IOError)?.errnoCode == EADDRINUSE
                    let why =
                        isInUse
                        ? Complaint("another program uses it", fix: "stop that program")
                        : "\(error)"
                    problems.insert("port \(listener.port) does not answer over IPv6: \(why)")
                }
            }
            failures.withLock { $0 = Array(problems.sorted().prefix(10)) }
        }
    }

    /// Closes all ports for good, without waiting.
    package func close() {
        state.withLock { state in
            for channel in state.listeners.values { channel.close(promise: nil) }
            state = State(isClosed: true)
        }
    }

    private static func listeners(of ports: PublishedPorts) -> Set<Listener> {
        let loopback = IPv4Address(127, 0, 0, 1)
        let blocks = ports.addresses.filter(\.network.isV6)
        var own = ((try? NetworkInterfaces.addresses()) ?? []).map(\.address)
            .filter { address in address.isV6 && blocks.contains { $0.contains(address) } }
            .map(\.description).filter { !$0.hasPrefix("fe80:") }
        if ports.addresses.contains(where: { $0.contains(.v4(loopback)) }) { own.append("::1") }
        let isEverywhere = blocks.contains { $0.prefixBits == 0 }
        return Set(
            ports.targets.keys.filter { $0.transport != .sctp }.flatMap { port in
                // A UDP reply has to come from the address that was asked, so each has its socket.
                var all = isEverywhere && port.transport == .tcp ? ["::"] : own
                if let limit = ports.limits[port] {
                    all = own.filter { text in
                        let twins = [IPAddress(text), text == "::1" ? .v4(loopback) : nil]
                        return twins.contains {
                            $0.map { one in limit.contains { $0.contains(one) } } == true
                        }
                    }
                }
                let addresses = port.address.map { $0 == loopback ? ["::1"] : [] } ?? all
                return addresses.map { Listener(port: port, address: $0) }
            }
        )
    }

    private func open(_ listener: Listener) throws -> EventLoopFuture<any Channel> {
        let (port, v6Only) = (
            listener.port, ChannelOptions.Types.SocketOption(level: .ipv6, name: .ipv6_v6only)
        )
        let address = try SocketAddress(ipAddress: listener.address, port: Int(port.number))
        guard port.transport == .tcp else {
            return DatagramBootstrap.relaying.channelOption(v6Only, value: 1)
                .channelInitializer { [self] in $0.adding { DatagramRelay(port: port, relay: self) }
                }
                .bind(to: address)
        }
        return ServerBootstrap(group: Self.threads)
            .serverChannelOption(v6Only, value: 1)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.backlog, value: 1_024)
            .childChannelOption(.autoRead, value: false)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelInitializer { [self] client in
                if let target = target(of: port), admit() {
                    client.closeFuture.whenComplete { [self] _ in release() }
                    StreamRelay.connect(client, to: target)
                    return client.eventLoop.makeSucceededVoidFuture()
                }
                return client.eventLoop.makeFailedFuture(ChannelError.alreadyClosed)
            }
            .bind(to: address)
    }

    // MARK: For flows

    func target(of port: NodePort) -> SocketAddress? {
        targets.withLock { $0[port] }.flatMap {
            try? SocketAddress(ipAddress: "\($0.address)", port: Int($0.port))
        }
    }

    /// Whether there is room for one more flow, which `release` gives back.
    func admit() -> Bool {
        counts.withLock { counts in
            let hasRoom = counts.open < Self.flowsMax
            if hasRoom { counts.open += 1 } else { counts.refused += 1 }
            return hasRoom
        }
    }

    func release() { counts.withLock { $0.open -= 1 } }
}

extension Channel {
    /// Adds a handler; for the channel's own thread.
    func adding(_ handler: () -> any ChannelHandler) -> EventLoopFuture<Void> {
        eventLoop.makeCompletedFuture { try pipeline.syncOperations.addHandler(handler()) }
    }
}
