package import Base

/// Numbers of `linux/netfilter/nfnetlink_conntrack.h` and `nf_conntrack_common.h`.
private enum Number {
    static let connections: UInt8 = 1
    static let get: UInt8 = 1
    static let delete: UInt8 = 2
    static let count: UInt8 = 5
    static let original: UInt16 = 1
    static let reply: UInt16 = 2
    static let status: UInt16 = 3
    static let details: UInt16 = 4
    static let id: UInt16 = 12
    static let tcp: UInt16 = 1
    static let tcpState: UInt16 = 1
    static let timeWait: UInt8 = 7
    static let addresses: UInt16 = 1
    static let source: UInt16 = 1
    static let destination: UInt16 = 2
    static let transport: UInt16 = 2
    static let number: UInt16 = 1
    static let destinationPort: UInt16 = 3
    static let isAnswered: UInt8 = 2
}

/// An IPv4 connection as the kernel translates it.
package struct TrackedConnection: Hashable, Sendable {
    /// The number of TCP, UDP or another protocol.
    package let transport: UInt8
    /// The address and port that the client asked.
    package let destination: IPv4Address
    package let port: UInt16
    /// The address that answers.
    package let backend: IPv4Address
    package let isAnswered: Bool

    fileprivate init?(_ part: NetlinkPart) {
        guard let destination = part[Number.original, Number.addresses, Number.destination],
            let backend = part[Number.reply, Number.addresses, Number.source],
            let transport = part[Number.original, Number.transport, Number.number]?.first,
            let status = part[Number.status]?.last
        else { return nil }
        let port = part[Number.original, Number.transport, Number.destinationPort]
        self.transport = transport
        self.destination = IPv4Address(Self.number(destination))
        self.port = UInt16(truncatingIfNeeded: Self.number(port ?? []))
        self.backend = IPv4Address(Self.number(backend))
        isAnswered = status & Number.isAnswered != 0
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt32 {
        bytes.reduce(0) { $0 << 8 | UInt32($1) }
    }
}

extension NetlinkSocket {
    /// Forgets connections of the socket's namespace.
    ///
    /// Their next packet is treated as that of a new connection. The kernel looks for them among
    /// those of all namespaces, which takes ten milliseconds and more.
    package func forgetConnections(
        where isOutdated: (TrackedConnection) -> Bool
    ) throws(NetlinkRefusal) {
        guard try hasConnections() else { return }
        for part in try send({ $0.add(Number.connections, Number.get, .dump) }) {
            // A new connection with the same ports replaces a closed one, and may do so before it
            // is deleted here.
            if part[Number.details, Number.tcp, Number.tcpState]?.first == Number.timeWait {
                continue
            }
            guard let connection = TrackedConnection(part), isOutdated(connection),
                let key = part[Number.original]
            else { continue }
            try forget(key, id: part[Number.id])
        }
    }

    /// Whether the namespace tracks any connection; the answer comes at once.
    package func hasConnections() throws(NetlinkRefusal) -> Bool {
        try send { $0.add(Number.connections, Number.count) }.first?[1]?.bigEndian != 0
    }

    private func forget(_ key: ArraySlice<UInt8>, id: ArraySlice<UInt8>?) throws(NetlinkRefusal) {
        do throws(NetlinkRefusal) {
            try send { messages in
                messages.add(Number.connections, Number.delete) { message in
                    message.nest(Number.original) { $0.append(key) }
                    if let id { message.put(Number.id, id) }
                }
            }
        } catch  where error.isMissing {
            // It has ended meanwhile.
        }
    }
}
