package import Base
package import SwarmCore

/// Compares the ports that a task publishes or exposes with the sockets that its programs listen on.
package struct Listeners: Sendable {
    /// The files below `/proc/PID/net` that it reads, the likeliest first.
    package static let tables = ["tcp", "tcp6", "udp", "udp6"]

    private let task: SwarmTask
    private let ports: [PortConfig]
    /// Where the routing mesh leads, and the task's other addresses on the swarm's networks.
    private let addresses: (ingress: [IPAddress], own: [IPAddress])
    private var sockets: [(endpoint: SocketEndpoint, isTCP: Bool, isV6Only: Bool)] = []
    /// The TCP ports that its image or its Compose file exposes.
    private let exposed: [UInt16]

    /// Returns nil for a task without such a TCP port, and for one that may forward packets by its own rules.
    ///
    /// `exposed`: those of its image, such as `80/tcp`.
    package init?(_ task: SwarmTask, in assignment: Assignment, exposed: [String] = []) {
        ports = task.template.value.endpoint.ports
        let own =
            task.service.flatMap { assignment.services[$0]?.exposed }?.split(separator: ",") ?? []
        self.exposed = (exposed.map { $0[...] } + own).compactMap {
            UInt16($0.hasSuffix("/tcp") ? $0.dropLast(4) : $0)
        }
        guard ports.contains(where: { $0.transport == .tcp }) || !self.exposed.isEmpty,
            !ports.contains(where: { $0.transport == .sctp }), !assignment.isOnHost(task),
            let container = task.template.value.spec.container,
            !container.administersNetwork
        else { return nil }
        func addresses(onIngress: Bool) -> [IPAddress] {
            task.attachments.filter {
                (assignment.networks[$0.network]?.spec.isIngress == true) == onIngress
            }.flatMap(\.addresses).map(\.address)
        }
        self.task = task
        self.addresses = (addresses(onIngress: true), addresses(onIngress: false))
    }

    /// Adds the sockets in one of `tables`.
    package mutating func read(_ text: String, of table: String) {
        let isTCP = table.hasPrefix("tcp")
        for line in text.utf8.split(separator: 10) {
            let words = line.split(separator: 32, maxSplits: 4).map {
                String(decoding: $0, as: UTF8.self)
            }
            // The states are LISTEN, and that of a UDP socket without a peer.
            guard words.count > 3, words[3] == (isTCP ? "0A" : "07"),
                let endpoint = Self.endpoint(words[1])
            else { continue }
            add(endpoint, isTCP: isTCP)
        }
    }

    /// Adds one listener, unless it is Waggle's resolver.
    package mutating func add(_ endpoint: SocketEndpoint, isTCP: Bool, isV6Only: Bool = false) {
        if endpoint.address != .v4(IPv4Address(127, 0, 0, 11)) {
            sockets.append((endpoint, isTCP, isV6Only))
        }
    }

    /// Whether it publishes a TCP port.
    package var isPublished: Bool { ports.contains { $0.transport == .tcp } }
    /// Whether its programs listen anywhere.
    package var hasListener: Bool { sockets.contains(where: \.isTCP) }

    /// Whether no further table can show a problem.
    package var isSettled: Bool {
        isPublished
            ? ports.allSatisfy { $0.transport != .tcp || isReached($0) }
            : !sockets.allSatisfy(isHidden)
    }

    /// Whether a listener is on an exposed port, where only the task itself can reach it.
    private func isHidden(_ socket: (endpoint: SocketEndpoint, isTCP: Bool, isV6Only: Bool)) -> Bool
    {
        socket.isTCP && socket.endpoint.address.isLoopback && exposed.contains(socket.endpoint.port)
    }

    /// Nil unless a port has only listeners that it cannot reach, or no published port has any.
    package var complaint: Complaint? {
        let service = task.template.value.serviceAnnotations.name
        guard isPublished else {
            guard let port = sockets.map(\.endpoint.port).min(), sockets.allSatisfy(isHidden) else {
                return nil
            }
            return Complaint(
                "\(service) exposes \(port), but listens only on \(text(sockets.map(\.endpoint)))",
                fix: "make its program listen on 0.0.0.0:\(port)"
            )
        }
        let tcp = ports.filter { $0.transport == .tcp }
        if let port = tcp.first(where: { !listeners(of: $0).isEmpty && !isReached($0) }) {
            let isV6Only = sockets.contains {
                $0.isV6Only && $0.endpoint.port == port.target && $0.endpoint.address.isUnspecified
            }
            return Complaint(
                "\(service) publishes \(port.target), but listens on \(text(listeners(of: port)))\(isV6Only ? ", for IPv6 only" : "")",
                fix: "make its program listen on 0.0.0.0:\(port.target)"
            )
        }
        guard ports.allSatisfy({ listeners(of: $0).isEmpty }) else { return nil }
        let others = sockets.filter(\.isTCP).map(\.endpoint)
        let instead =
            others.filter(\.address.isUnspecified).min().map { ", or publish its port \($0.port)" }
            ?? ""
        return Complaint(
            "\(service) publishes \(tcp[0].target), but listens on \(others.isEmpty ? "no port" : text(others))",
            fix: "make its program listen on 0.0.0.0:\(tcp[0].target)\(instead)"
        )
    }

    private func listeners(of port: PortConfig) -> [SocketEndpoint] {
        sockets.filter { $0.endpoint.port == port.target && $0.isTCP == (port.transport == .tcp) }
            .map(\.endpoint)
    }

    private func isReached(_ port: PortConfig) -> Bool {
        sockets.contains { endpoint, isTCP, isV6Only in
            guard endpoint.port == port.target, isTCP == (port.transport == .tcp) else {
                return false
            }
            let address = endpoint.address
            if address.isUnspecified { return !isV6Only }
            if address.isLoopback || address.isV6 { return false }
            if task.template.value.hasOwnInterfaces { return true }
            return port.mode == .ingress
                ? addresses.ingress.contains(address)
                : !(addresses.ingress + addresses.own).contains(address)
        }
    }

    /// The same for all replicas.
    private func text(_ endpoints: [SocketEndpoint]) -> String {
        endpoints.sorted().prefix(3).map {
            addresses.own.contains($0.address) ? "port \($0.port) of its overlay address" : "\($0)"
        }.joined(separator: ", ")
    }

    /// The kernel prints each four bytes as a number, and all supported processors are little-endian.
    private static func endpoint(_ text: String) -> SocketEndpoint? {
        let parts = text.split(separator: ":")
        guard parts.count == 2, let port = UInt16(parts[1], radix: 16) else { return nil }
        let words = stride(from: 0, to: parts[0].count, by: 8).compactMap {
            UInt32(parts[0].dropFirst($0).prefix(8), radix: 16)?.byteSwapped
        }
        if let last = words.last, words.count == 1 || words.dropLast() == [0, 0, 0xffff] {
            return SocketEndpoint(address: .v4(IPv4Address(last)), port: port)
        }
        guard words.count == 4 else { return nil }
        return SocketEndpoint(
            address: .v6(
                IPv6Address(
                    high: UInt64(words[0]) << 32 | UInt64(words[1]),
                    low: UInt64(words[2]) << 32 | UInt64(words[3])
                )
            ),
            port: port
        )
    }
}

extension ContainerSpec {
    /// Whether its programs may change the container's routes and firewall.
    var administersNetwork: Bool {
        security.contains(.privileged)
            || capabilitiesAdded.contains {
                ["NET_ADMIN", "CAP_NET_ADMIN", "ALL"].contains($0.uppercased())
            }
    }
}
