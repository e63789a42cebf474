package import Base
import Glibc

/// A test of the way to another machine, which its kernel or one of its programs answers.
package enum Probe: Hashable, Sendable {
    case connect(SocketEndpoint)
    /// A ping with the size of its packet. Pings that are sent together are all IPv4 or all IPv6.
    case echo(IPAddress, bytes: Int)
    case datagram(SocketEndpoint, [UInt8])

    package enum Result: Hashable, Sendable {
        case answered
        /// The machine has said that nothing listens there.
        case refused
        case silent
    }

    /// The time in milliseconds after which a probe is sent again.
    package static let repeatMilliseconds: UInt64 = 300
    private static let echoToken = UInt64.max

    /// Sends all probes at once, and blocks until each has a result or the time is over.
    ///
    /// `source`: the address to send from; nil lets the kernel choose. `countsLosses`: sends each ping
    /// once, and ends soon after the first answer, however distant the machine is.
    package static func run(
        _ probes: [Probe],
        from source: IPAddress? = nil,
        milliseconds: UInt64,
        countsLosses: Bool = false
    ) throws(SystemError) -> [Result] {
        try exchange(probes, from: source, milliseconds: milliseconds, countsLosses: countsLosses)
            .results
    }

    /// The same, with the beginning of each datagram's reply, by the place of its probe.
    package static func exchange(
        _ probes: [Probe],
        from source: IPAddress? = nil,
        milliseconds: UInt64,
        countsLosses: Bool = false
    ) throws(SystemError) -> (results: [Result], replies: [Int: [UInt8]]) {
        var replies: [Int: [UInt8]] = [:]
        let poller = try Poller()
        let start = Clock.now()
        var end = start.advanced(milliseconds: milliseconds)
        var results = [Result?](repeating: nil, count: probes.count)
        var sockets: [Int: ProbeSocket] = [:]
        var pings: ProbeSocket?
        for (place, probe) in probes.enumerated() {
            if case .echo(let address, _) = probe {
                guard pings == nil else { continue }
                let socket = try ProbeSocket(
                    raw: address.isV6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP,
                    from: source ?? address.unspecified
                )
                try poller.add(socket.raw, token: echoToken, for: .read)
                pings = socket
            } else if let socket = try? ProbeSocket(probe, from: source) {
                let isStream = if case .connect = probe { true } else { false }
                try poller.add(socket.raw, token: UInt64(place), for: isStream ? .write : .read)
                sockets[place] = socket
            } else {
                results[place] = .silent
            }
        }
        let id = UInt16(truncatingIfNeeded: KernelRandom.uint64())
        var (next, events) = (Moment.zero, [Poller.Event]())
        while results.contains(nil), Clock.now() < end {
            if next <= Clock.now() {
                let isRepeat = next != .zero
                next =
                    countsLosses
                    ? .distantFuture : Clock.now().advanced(milliseconds: repeatMilliseconds)
                for (place, probe) in probes.enumerated() where results[place] == nil {
                    probe.send(by: sockets[place] ?? pings, id: id, number: UInt16(clamping: place))
                    // TCP itself waits a second. The first socket stays, for a slow network.
                    guard isRepeat, case .connect = probe,
                        let socket = try? ProbeSocket(probe, from: source)
                    else { continue }
                    try poller.add(socket.raw, token: UInt64(probes.count + place), for: .write)
                    sockets[probes.count + place] = socket
                }
            }
            try poller.wait(until: min(next, end), into: &events)
            for event in events where event.token != echoToken {
                guard let socket = sockets.removeValue(forKey: Int(event.token)) else { continue }
                let error = Sockets.pendingError(of: socket.raw)
                let place = Int(event.token) % probes.count
                if results[place] != nil { continue }
                results[place] = error.map { $0.isRefused ? .refused : .silent } ?? .answered
                if case .datagram = probes[place] { replies[place] = socket.receive() }
            }
            for icmp in pings?.packets() ?? []
            where icmp.count >= 8 && icmp[0] == (pings?.isV6 == true ? 129 : 0) {
                let place = Int(icmp[6]) << 8 | Int(icmp[7])
                if icmp[4...5].elementsEqual(id.bytes), place < probes.count {
                    results[place] = .answered
                }
            }
            if countsLosses, results.contains(.answered) {
                let roundTrip = Clock.now().milliseconds(since: start)
                end = min(end, start.advanced(milliseconds: 2 * roundTrip + repeatMilliseconds))
            }
        }
        return (results.map { $0 ?? .silent }, replies)
    }

    private func send(by socket: ProbeSocket?, id: UInt16, number: UInt16) {
        guard let socket else { return }
        switch self {
        case .connect: break
        case .datagram(_, let bytes): _ = try? Sockets.send(socket.raw, bytes)
        case .echo(let address, let bytes):
            // The rest is zero, so only the header counts for the checksum; for IPv6 the kernel writes it.
            let sum = 0x800 + UInt32(id) + UInt32(number)
            let folded = sum & 0xffff + sum >> 16
            let checksum = ~UInt16(truncatingIfNeeded: folded + folded >> 16)
            let (header, used): ([UInt8], Int) = address.isV6 ? ([128, 0], 48) : ([8, 0], 28)
            let packet =
                header + checksum.bytes + id.bytes + number.bytes
                + [UInt8](repeating: 0, count: max(bytes - used, 0))
            socket.send(packet, to: address)
        }
    }
}

/// Notes probes that arrive from other machines, also those that the kernel answers itself.
package struct ProbeListener: Sendable {
    private let socket: ProbeSocket

    /// Listens for datagrams of two bytes to a port that another socket has.
    package init(port: UInt16, like address: IPAddress) throws(SystemError) {
        socket = try ProbeSocket(raw: IPPROTO_UDP, from: address.unspecified)
        try socket.keepDatagrams(to: port, length: 10)
    }

    /// The contents of the datagrams since the last call.
    package func datagrams() -> Set<[UInt8]> {
        Set(socket.packets().map { Array($0.dropFirst(8)) })
    }
}

private final class ProbeSocket: Sendable {
    private static let attachFilter: Int32 = 26
    private static let forceReceiveBuffer: Int32 = 33

    private let descriptor: Descriptor
    /// Then a raw socket gets its packets without the header of IP.
    let isV6: Bool

    var raw: Int32 { descriptor.raw }

    private init(
        _ kind: __socket_type,
        _ transport: Int,
        from source: IPAddress?
    ) throws(SystemError) {
        let flags = kind.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        let raw = socket(source?.isV6 == true ? AF_INET6 : AF_INET, Int32(flags), Int32(transport))
        if raw < 0 { throw .last("socket") }
        descriptor = Descriptor(owning: raw)
        isV6 = source?.isV6 == true
        guard let source else { return }
        let code = unsafe Sockets.withAddress(of: SocketEndpoint(address: source, port: 0)) {
            unsafe bind(raw, $0, $1)
        }
        if code != 0 { throw .last("bind") }
    }

    private init(_ descriptor: consuming Descriptor) {
        self.descriptor = descriptor
        isV6 = false
    }

    convenience init(raw transport: Int, from source: IPAddress?) throws(SystemError) {
        try self.init(SOCK_RAW, transport, from: source)
        var bytes: Int32 = 8 << 20
        unsafe setsockopt(raw, SOL_SOCKET, Self.forceReceiveBuffer, &bytes, 4)
    }

    convenience init(_ probe: Probe, from source: IPAddress?) throws(SystemError) {
        switch probe {
        case .datagram(let endpoint, _) where source == nil:
            self.init(try Sockets.datagram(connectedTo: endpoint))
        case .connect(let endpoint) where source == nil:
            self.init(try Sockets.stream(connectedTo: endpoint))
        case .connect(let endpoint), .datagram(let endpoint, _):
            try self.init(probe == .connect(endpoint) ? SOCK_STREAM : SOCK_DGRAM, 0, from: source)
            let code = unsafe Sockets.withAddress(of: endpoint) { unsafe connect(raw, $0, $1) }
            if code != 0, errno != EINPROGRESS { throw .last("connect") }
        case .echo: preconditionFailure("pings share one socket")
        }
    }

    func send(_ bytes: [UInt8], to address: IPAddress) {
        _ = unsafe Sockets.withAddress(of: SocketEndpoint(address: address, port: 0)) {
            unsafe sendto(raw, bytes, bytes.count, 0, $0, $1)
        }
    }

    /// The start of the next packet.
    func receive() -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: 80)
        let count = try? Sockets.receive(raw, into: &buffer, bytesMax: buffer.count)
        return count.map { Array(buffer.prefix($0)) }
    }

    /// The start of each waiting packet of a raw socket, without the header of IP.
    func packets() -> [[UInt8]] {
        var all: [[UInt8]] = []
        while all.count < 100_000, let packet = receive(), packet.count >= 8 {
            all.append(isV6 ? packet : Array(packet.dropFirst(Int(packet[0] & 0xf) * 4)))
        }
        return all
    }

    /// Lets the kernel drop all other UDP packets; a busy node has many.
    func keepDatagrams(to port: UInt16, length: UInt32) throws(SystemError) {
        // Classic BPF: load the header's length, compare the port and the length, accept or drop.
        let program: [(code: UInt16, yes: UInt8, no: UInt8, value: UInt32)] = [
            (isV6 ? 0x01 : 0xb1, 0, 0, 0), (0x48, 0, 0, 2), (0x15, 0, 3, UInt32(port)),
            (0x48, 0, 0, 4),
            (0x15, 0, 1, length), (0x06, 0, 0, 80), (0x06, 0, 0, 0),
        ]
        let code = unsafe program.withUnsafeBytes { steps in
            unsafe withUnsafeBytes(of: (UInt16(program.count), steps.baseAddress)) {
                unsafe setsockopt(
                    raw,
                    SOL_SOCKET,
                    Self.attachFilter,
                    $0.baseAddress,
                    socklen_t($0.count)
                )
            }
        }
        if code != 0 { throw .last("setsockopt SO_ATTACH_FILTER") }
    }
}

extension UInt16 {
    fileprivate var bytes: [UInt8] { [UInt8(self >> 8), UInt8(truncatingIfNeeded: self)] }
}
