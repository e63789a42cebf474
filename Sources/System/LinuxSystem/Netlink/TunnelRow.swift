package import Base

/// Numbers of `linux/rtnetlink.h`, `linux/if_link.h` and `linux/neighbour.h`.
private enum Number {
    static let device: UInt16 = 18
    static let deviceName: UInt16 = 3
    static let row: UInt16 = 28
    static let removedRow: UInt16 = 29
    static let getRows: UInt16 = 30
    static let rowAddress: UInt16 = 1
    static let rowHardware: UInt16 = 2
    static let version4: UInt8 = 2
    static let bridge: UInt8 = 7
    static let version6: UInt8 = 10
    static let isProxy: UInt8 = 8
    static let isPermanent: UInt16 = 0x80
    static let hasNoTimer: UInt16 = 0x40
    /// The row neither expires nor follows the frames that arrive.
    static let isStatic: UInt16 = 0x42
    static let ofDevice: UInt8 = 2
    static let ofBridge: UInt8 = 4
}

/// A row of a tunnel's tables, which leads packets to another node.
package enum TunnelRow: Hashable, Sendable, CustomStringConvertible {
    /// The hardware address that an address has; nil removes the row.
    case neighbour(IPv4Address, [UInt8]?)
    /// The node behind a hardware address, for the tunnel and for its bridge; nil removes the rows.
    case node(IPAddress?, of: [UInt8])

    package var description: String {
        switch self {
        case .neighbour(let address, _): "neighbour \(address)"
        case .node(_, let hardware):
            "node of "
                + hardware.hexadecimal(separator: ":")
        }
    }

    private var isRemoval: Bool {
        switch self {
        case .neighbour(_, let hardware): hardware == nil
        case .node(let node, _): node == nil
        }
    }

    /// Which tables a message each is about; a removal stops at the first that has no such row.
    fileprivate var tables: [UInt8] {
        switch self {
        case .neighbour: [0]
        case .node(nil, _): [Number.ofDevice, Number.ofBridge]
        case .node: [Number.ofDevice | Number.ofBridge]
        }
    }

    fileprivate func put(_ tables: UInt8, device: UInt32, _ batch: inout NetlinkMessages) {
        let type = isRemoval ? Number.removedRow : Number.row
        batch.add(type, isRemoval ? [] : [.create, .replace]) { message in
            let isNode = tables != 0
            message.append(UInt32(isNode ? Number.bridge : Number.version4))
            message.append(device)
            message.append(isNode ? Number.isStatic : Number.isPermanent)
            message.append(tables)
            message.append(UInt8(0))
            let (address, hardware) =
                switch self {
                case .neighbour(let address, let hardware):
                    (IPAddress.v4(address) as IPAddress?, hardware)
                case .node(let node, let hardware): (node, hardware as [UInt8]?)
                }
            if let address { message.put(Number.rowAddress, address.packed) }
            if let hardware { message.put(Number.rowHardware, hardware) }
        }
    }

    /// Whether the row is as wanted although the kernel refused it.
    fileprivate func isDone(_ refusal: NetlinkRefusal) -> Bool { isRemoval && refusal.isMissing }
}

extension NetlinkSocket {
    /// Sets or removes rows of a tunnel in the socket's namespace, whatever was there.
    ///
    /// Throws the first refusal, which names the row; the other rows are changed nonetheless.
    package func set(_ rows: [TunnelRow], of tunnel: String) throws(NetlinkRefusal) {
        let number = try number(of: tunnel)
        let messages = rows.flatMap { row in row.tables.map { (row: row, tables: $0) } }
        var first: NetlinkRefusal?
        // In a user namespace, the socket's buffers hold only some hundred refusals.
        for start in stride(from: 0, to: messages.count, by: 256) {
            let answers = try exchange { batch in
                for message in messages[start...].prefix(256) {
                    message.row.put(message.tables, device: number, &batch)
                }
            }
            for (place, refusal) in answers.refusals
            where !messages[start + place].row.isDone(refusal) {
                first = first ?? refusal.about("\(tunnel): \(messages[start + place].row)")
            }
        }
        if let first { throw first }
    }

    func addStaticRow(_ hardware: [UInt8], of port: String) throws(NetlinkRefusal) {
        try addRow(Number.bridge, port, state: Number.isStatic, flags: Number.ofBridge) {
            $0.put(Number.rowHardware, hardware)
        }
    }

    func addProxy(for address: IPv6Address, on device: String) throws(NetlinkRefusal) {
        try addRow(Number.version6, device, state: Number.isPermanent, flags: Number.isProxy) {
            $0.put(Number.rowAddress, address.bytes)
        }
    }

    private func addRow(
        _ family: UInt8,
        _ device: String,
        state: UInt16,
        flags: UInt8,
        _ attributes: (inout NetlinkMessages) -> Void
    ) throws(NetlinkRefusal) {
        let number = try number(of: device)
        try send { batch in
            batch.add(Number.row, [.create, .replace]) { message in
                message.append(UInt32(family))
                message.append(number)
                message.append(state)
                message.append([flags, 0][...])
                attributes(&message)
            }
        }
    }

    /// The rows of a tunnel that never expire.
    ///
    /// A hardware address has two rows, one of the tunnel and one of the bridge. If one is missing,
    /// its node is nil.
    package func rows(of tunnel: KernelLink) throws(NetlinkRefusal) -> [TunnelRow] {
        func read(
            _ messages: [NetlinkPart],
            isPermanent: Bool
        ) -> [(hardware: [UInt8], address: IPAddress?)] {
            messages.compactMap { message in
                let state = UInt16(message.bytes.number(at: 4, bytes: 2) ?? 0)
                let kind = state & (Number.isPermanent | Number.hasNoTimer)
                guard message.bytes.native == tunnel.index,
                    kind == (isPermanent ? Number.isPermanent : Number.hasNoTimer),
                    let hardware = message.after(8)[Number.rowHardware]
                else { return nil }
                let address = message.after(8)[Number.rowAddress]
                return (Array(hardware), address.flatMap { IPAddress(packed: $0) })
            }
        }
        let neighbours = read(try dump(Number.getRows, words: 3), isPermanent: true)
        let nodes = try send { batch in
            batch.add(Number.getRows, .dump) { message in
                for word in [Int(Number.bridge), tunnel.index, 0, 0] {
                    message.append(UInt32(word))
                }
            }
        }
        return neighbours.compactMap { row -> TunnelRow? in
            if case .v4(let address)? = row.address {
                .neighbour(address, row.hardware)
            } else {
                nil
            }
        }
            + Dictionary(grouping: read(nodes, isPermanent: false), by: \.hardware).map {
                .node($1.count == 2 ? $1.compactMap(\.address).first : nil, of: $0)
            }
    }

    /// The number of a device, which the name has only in the socket's namespace.
    func number(of device: String) throws(NetlinkRefusal) -> UInt32 {
        let answers = try exchange { batch in
            batch.add(Number.device, []) { message in
                for _ in 0..<4 { message.append(UInt32(0)) }
                message.put(Number.deviceName, device)
            }
        }
        if let first = answers.refusals.first { throw first.refusal.about(device) }
        // It follows the family and the type, which no answer's bytes include.
        return answers.objects.first?.bytes.number(at: 0, bytes: 4) ?? 0
    }
}

extension NetlinkRefusal {
    func about(_ subject: String) -> NetlinkRefusal {
        NetlinkRefusal(error: SystemError(subject, code: error.code), reason: reason)
    }
}
