package import Base
import NIOCore
import NIOHTTP1
import NIOPosix

/// Limits on the resources of one client.
package struct APILimits: Sendable, Hashable {
    /// Enough for a file of endpoints: 64 MiB.
    package static let bodyBytesMaxDefault = 64 << 20

    /// Maximum size of a request's target and headers together.
    package var headBytesMax = 16 << 10
    /// Maximum size of a request's body.
    package var bodyBytesMax = APILimits.bodyBytesMaxDefault
    /// Maximum size of the bodies of all requests together; further large ones get a 503.
    package var allBodyBytesMax = 2 * APILimits.bodyBytesMaxDefault
    /// Maximum bytes that wait for all clients that do not read; beyond it, some are disconnected.
    package var allUnreadBytesMax = 64 << 20
    /// Maximum open connections; further ones get a 503 and are closed.
    package var connectionCountMax = 256
    /// Time for a connection above the limit to send its request.
    package var overflowMilliseconds: Int64 = 1_000
    /// Timeout for a request head, for each part of a body, and for each part of a response to be
    /// read.
    ///
    /// Handlers have no time limit.
    package var idleMilliseconds: Int64 = 30_000
    /// Timeout for a complete body, so that a slow client cannot hold its connection.
    package var bodyMilliseconds: Int64 = 120_000
    /// How long a stream may pause after its client has stopped sending.
    ///
    /// `nc` and `socat` stop sending and wait for the response. Behind ssh, that is also how a
    /// client that has exited looks.
    package var halfClosedMilliseconds: Int64 = 1_000
    /// Time to send the last responses when the server stops.
    package var drainMilliseconds: Int64 = 2_000

    package init() {}
}

/// Answers one request with a whole response.
///
/// The task is cancelled when the client disconnects or the server stops. Its response is still
/// sent if the connection is open.
package typealias APIHandler = @Sendable (APIRequest) async -> APIResponse

/// An address where the server listens, and its handler.
package struct APIListener: Sendable {
    package enum Address: Sendable, Hashable {
        /// A socket file with mode 0660 and the group `group`, if that exists and may be set.
        case unix(path: String, group: String?)
        /// A listening socket of the service manager, whose file outlives the server.
        ///
        /// The server owns the descriptor. `access`: nil leaves the file's mode and group alone.
        case inherited(descriptor: Int32, path: String, access: Access?)
        case tcp(SocketEndpoint)
    }

    /// Mode 0660 for a socket file, with this group or else the daemon's own.
    package struct Access: Sendable, Hashable {
        let group: String?

        package init(group: String?) { self.group = group }
    }

    package var address: Address
    package var handler: APIExchangeHandler
    /// Whether the server starts without this listener if it cannot be opened.
    package var isOptional = false

    package init(_ address: Address, handler: @escaping APIHandler) {
        self.address = address
        self.handler = APIExchangeHandler(handler)
    }

    package init(_ address: Address, exchanges handler: APIExchangeHandler) {
        self.address = address
        self.handler = handler
    }
}

/// The daemon's HTTP server: bounded, HTTP/1.0 and 1.1 with keep-alive and pipelining, on one
/// event-loop thread.
///
/// It knows no routes. Connections parse complete requests, and a task of its own answers each. A
/// connection has at most one request in progress. So there are at most `connectionCountMax` tasks.
///
/// Call `bind`, then `run`, which returns after `stop` or cancellation. A bound server must be run
/// even if it is only stopped, because `run` ends its thread.
package final class APIServer: Sendable {
    /// A problem that the operator should know although the server works.
    package enum Notice: Sendable, Hashable {
        /// The group does not exist, so the socket has the daemon's own group.
        case groupUnknown(String)
        /// The daemon is not permitted to set this group.
        case groupRefused(String)
    }

    package let notices: [Notice]
    /// The address of each TCP listener in order, with the actual port if 0 was configured.
    package let addresses: [SocketEndpoint]

    private let limits: APILimits
    private let threads: MultiThreadedEventLoopGroup
    private let listeners: [any Channel]
    private let connections: HTTPConnections
    private let tasks: HTTPTasks

    private init(_ parts: Parts, limits: APILimits) {
        notices = parts.notices
        addresses = parts.addresses
        self.limits = limits
        threads = parts.threads
        listeners = parts.listeners
        connections = parts.connections
        tasks = parts.tasks
    }

    /// Opens all listeners that are not optional, or none.
    ///
    /// `onRelease` is called after clients have freed much memory.
    ///
    /// Throws: `APIServerError` when a listener cannot be opened.
    package static func bind(
        _ listeners: [APIListener],
        limits: APILimits = APILimits(),
        onRelease: @escaping @Sendable () -> Void = {}
    ) async throws(APIServerError) -> APIServer {
        var parts = Parts(limits: limits, onRelease: onRelease)
        for listener in listeners {
            do {
                try await parts.open(listener, limits: limits)
            } catch {
                if listener.isOptional { continue }
                await parts.close()
                throw error
            }
        }
        return APIServer(parts, limits: limits)
    }

    /// Serves until `stop()` or until the task is cancelled.
    ///
    /// Then cancels the handlers, waits for them, sends their responses and removes the socket
    /// files. It may only be called once.
    package func run() async {
        // Clients that have connected before wait in the backlog.
        for listener in listeners { _ = listener.setOption(.autoRead, value: true) }
        await tasks.run()
        await close()
    }

    /// Makes `run()` return.
    ///
    /// Any thread may call it at any time, also repeatedly.
    package func stop() { tasks.stop() }

    private func close() async {
        for listener in listeners { try? await listener.close() }
        await connections.drain(milliseconds: limits.drainMilliseconds)
        try? await threads.shutdownGracefully()
    }
}

/// The resources of a server while it is being bound.
private struct Parts {
    var notices: [APIServer.Notice] = []
    var addresses: [SocketEndpoint] = []
    var listeners: [any Channel] = []
    let threads = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let connections: HTTPConnections
    let tasks = HTTPTasks()

    init(limits: APILimits, onRelease: @escaping @Sendable () -> Void) {
        connections = HTTPConnections(loop: threads.next(), limits: limits, onRelease: onRelease)
    }

    mutating func open(
        _ listener: APIListener,
        limits: APILimits
    ) async throws(APIServerError) {
        switch listener.address {
        case .unix(let path, let group):
            try await SocketFile.makeRoom(at: path, threads: threads)
            let bootstrap = bootstrap(listener.handler, limits)
            do {
                listeners.append(try await bootstrap.bind(unixDomainSocketPath: path).get())
            } catch {
                throw .cannotBind(path, cause: "\(error)")
            }
            if let notice = try SocketFile.restrict(path, to: group) { notices.append(notice) }
        case .inherited(let descriptor, let path, let access):
            let bootstrap = bootstrap(listener.handler, limits)
            do {
                listeners.append(try await bootstrap.withBoundSocket(descriptor).get())
            } catch {
                throw .cannotBind(path, cause: "\(error)")
            }
            if let access, let notice = try SocketFile.restrict(path, to: access.group) {
                notices.append(notice)
            }
        case .tcp(let endpoint):
            let bootstrap = bootstrap(listener.handler, limits)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            do {
                let address = try SocketAddress(
                    ipAddress: "\(endpoint.address)",
                    port: Int(endpoint.port)
                )
                let channel = try await bootstrap.bind(to: address).get()
                listeners.append(channel)
                let port = channel.localAddress?.port.flatMap { UInt16(exactly: $0) }
                addresses.append(
                    SocketEndpoint(address: endpoint.address, port: port ?? endpoint.port)
                )
            } catch {
                throw .cannotBind("\(endpoint)", cause: "\(error)")
            }
        }
    }

    func close() async {
        for listener in listeners { try? await listener.close() }
        try? await threads.shutdownGracefully()
    }

    private func bootstrap(_ handler: APIExchangeHandler, _ limits: APILimits) -> ServerBootstrap {
        let connections = connections
        let tasks = tasks
        return ServerBootstrap(group: threads)
            .serverChannelOption(.backlog, value: 4096)
            .serverChannelOption(.autoRead, value: false)
            // A client that closes its sending side still expects its response.
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    var decoder = NIOHTTPDecoderLimitConfiguration()
                    decoder.maxHeaderFieldSize = limits.headBytesMax
                    decoder.maxHeaderListSize = limits.headBytesMax
                    decoder.maxHeaderFieldCount = 100
                    let pipeline = channel.pipeline.syncOperations
                    guard connections.admit(channel) else {
                        try pipeline.addHandler(HTTPOverflow(limits))
                        return
                    }
                    let rawSwitch = RawSwitch()
                    try pipeline.addHandlers([
                        rawSwitch, HTTPResponseEncoder(),
                        ByteToMessageHandler(HTTPRequestDecoder(limitConfiguration: decoder)),
                        HTTPServerPipelineHandler(), NIOHTTPResponseHeadersValidator(),
                        HTTPConnection(
                            limits,
                            rawSwitch: rawSwitch,
                            handler: handler,
                            tasks: tasks,
                            memory: connections.memory.value
                        ),
                    ])
                }
            }
    }
}

/// Reason why the server cannot listen.
package enum APIServerError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Another process answers on the socket.
    case alreadyServed(path: String)
    /// The file at the path is no socket.
    case notASocket(path: String)
    /// The address and the system's error text.
    case cannotBind(String, cause: String)
    /// The mode of the socket file cannot be set.
    case cannotRestrict(path: String, cause: String)

    package var description: String {
        switch self {
        case .alreadyServed(let path):
            "\(path): already in use by another daemon; stop it or choose another socket"
        case .notASocket(let path):
            "\(path): the file is not a socket; remove it or choose another path"
        case .cannotBind(let place, let cause): "\(place): cannot listen here: \(cause)"
        case .cannotRestrict(let path, let cause): "\(path): cannot set mode 0660: \(cause)"
        }
    }
}
