/// Numbers of `linux/netfilter/nf_tables.h`, `linux/netfilter.h` and `linux/netfilter_netdev.h`.
private enum Number {
    static let tables: UInt8 = 10
    static let addTable: UInt8 = 0
    static let deleteTable: UInt8 = 2
    static let addChain: UInt8 = 3
    static let addRule: UInt8 = 6
    static let register: UInt32 = 1
    static let secondRegister: UInt32 = 2
    static let destinationNAT: UInt32 = 1
    static let version4: UInt32 = 2
    /// The same key for a packet and for a connection.
    static let mark: UInt32 = 3
    static let inputName: UInt32 = 6
    static let connectionState: UInt32 = 0
    static let isEqual: UInt32 = 0
    static let isDifferent: UInt32 = 1
    static let linkHeader: UInt32 = 0
    static let transportHeader: UInt32 = 2
    static let verdict: UInt32 = 0
    static let priority: UInt32 = 2
    static let transport: UInt32 = 16
    static let random: UInt32 = 1
    static let hasPort: UInt32 = 2
}

/// Where a chain gets its packets.
private struct Hook {
    let family: UInt8
    let number: UInt32
    let priority: Int32
    var device: String?

    /// IPv4, after connection tracking and before address translation.
    static let prerouting = Hook(family: 2, number: 0, priority: -140)

    static func egress(of device: String) -> Hook {
        Hook(family: 5, number: 1, priority: 0, device: device)
    }
}

/// Rules of nftables that are written without `nft`.
extension NetlinkMessages {
    /// The tables of `keepReplyPath`.
    package static func replyTables(_ table: String, rewrites: Bool) -> [WatchedTables.Table] {
        [(Hook.prerouting.family, "\(table)_replies")]
            + (rewrites ? [(Hook.egress(of: "").family, table)] : [])
    }

    /// Sends replies to the hardware address from which their connection came in by the device.
    ///
    /// One rule copies the last four bytes of that address to the connection's mark. With `rewrites`,
    /// another one copies a packet's mark to its destination. They must agree on the order of the
    /// bytes, on which versions of `nft` do not, and `nft` 1.0.6 cannot write the second one.
    ///
    /// Replaces the tables `ip TABLE_replies` and `netdev TABLE`. Linux before 5.16 lacks the hook for
    /// the second rule, and newer versions forbid it in user namespaces.
    package mutating func keepReplyPath(device: String, table: String, rewrites: Bool = true) {
        replace("\(table)_replies", chain: "from_mesh", at: .prerouting) {
            $0.putSourceToMark(device: device)
        }
        guard rewrites else { return }
        replace(table, chain: "to_mesh", at: .egress(of: device)) { $0.putMarkToDestination() }
    }

    /// Adds the rule `meta priority COUNT meta priority set numgen random mod COUNT goto NEXT`.
    package mutating func addDraw(of count: Int, next: String, chain: String, table: String) {
        addRule(to: chain, of: table) { rule in
            rule.putLoad("meta", key: Number.priority)
            rule.putComparison(Number.isEqual, UInt32(count).nativeBytes)
            rule.putExpression("numgen") { draw in
                draw.put(1, Number.register)
                draw.put(2, UInt32(count))
                draw.put(3, Number.random)
            }
            rule.putExpression("meta") { write in
                write.put(2, Number.priority)
                write.put(3, Number.register)
            }
            rule.putExpression("immediate") { verdict in
                verdict.put(1, Number.verdict)
                verdict.nest(2) { $0.putVerdict(goto: next) }
            }
        }
    }

    /// Adds the rule `meta l4proto TRANSPORT th dport PORT redirect to :TARGET`.
    ///
    /// With an IPv4 `address`, the rule ends in `dnat to ADDRESS:TARGET` instead.
    package mutating func addRedirect(
        _ transport: UInt8,
        _ port: UInt16,
        to target: UInt16,
        at address: [UInt8]? = nil,
        chain: String,
        table: String
    ) {
        addRule(to: chain, of: table) { rule in
            rule.putLoad("meta", key: Number.transport)
            rule.putComparison(Number.isEqual, [transport])
            rule.putExpression("payload") { load in
                load.put(1, Number.register)
                load.put(2, Number.transportHeader)
                // The header's second two bytes.
                load.put(3, UInt32(2))
                load.put(4, UInt32(2))
            }
            rule.putComparison(Number.isEqual, [UInt8(port >> 8), UInt8(port & 0xff)])
            rule.putExpression("immediate") { load in
                load.put(1, Number.register)
                load.nest(2) { $0.put(1, native: target.bigEndian) }
            }
            if let address { return rule.putTranslation(to: address) }
            rule.putExpression("redir") { redirect in
                redirect.put(1, Number.register)
                redirect.put(3, Number.hasPort)
            }
        }
    }

    private mutating func addRule(
        to chain: String,
        of table: String,
        _ rule: (inout NetlinkMessages) -> Void
    ) {
        add(Number.tables, Number.addRule, [.create, .append]) { message in
            message.put(1, table)
            message.put(2, chain)
            message.nest(4, rule)
        }
    }

    /// Replaces a table by one with a single chain and rule.
    fileprivate mutating func replace(
        _ table: String,
        chain: String,
        at hook: Hook,
        rule: (inout NetlinkMessages) -> Void
    ) {
        func put(_ kind: UInt8, _ flags: Flags = .create, _ body: (inout NetlinkMessages) -> Void) {
            add(Number.tables, kind, flags, family: hook.family) { message in
                message.put(1, table)
                body(&message)
            }
        }
        // Only a table that is there can be deleted.
        put(Number.addTable) { _ in }
        put(Number.deleteTable, []) { _ in }
        put(Number.addTable) { _ in }
        put(Number.addChain) { message in
            message.put(3, chain)
            message.nest(4) { place in
                place.put(1, hook.number)
                place.put(2, UInt32(bitPattern: hook.priority))
                if let device = hook.device { place.put(3, device) }
            }
            message.put(7, "filter")
        }
        put(Number.addRule, [.create, .append]) { message in
            message.put(2, chain)
            message.nest(4, rule)
        }
    }

    fileprivate mutating func putSourceToMark(device: String) {
        putLoad("meta", key: Number.inputName)
        putComparison(Number.isEqual, Array(device.utf8) + [0])
        // Exactly one bit is set, in the machine's order; the fourth is for new connections.
        putLoad("ct", key: Number.connectionState)
        putComparison(Number.isEqual, [8, 0, 0, 0])
        putExpression("payload") { load in
            load.put(1, Number.register)
            load.put(2, Number.linkHeader)
            // The last four bytes of the header's second six.
            load.put(3, UInt32(8))
            load.put(4, UInt32(4))
        }
        putExpression("ct") { write in
            write.put(2, Number.mark)
            write.put(4, Number.register)
        }
    }

    fileprivate mutating func putMarkToDestination() {
        putLoad("meta", key: Number.mark)
        putComparison(Number.isDifferent, [0, 0, 0, 0])
        putExpression("payload") { write in
            write.put(5, Number.register)
            write.put(2, Number.linkHeader)
            // The last four bytes of the header's first six.
            write.put(3, UInt32(2))
            write.put(4, UInt32(4))
        }
    }

    /// The port is in the first register.
    private mutating func putTranslation(to address: [UInt8]) {
        putExpression("immediate") { load in
            load.put(1, Number.secondRegister)
            load.nest(2) { $0.put(1, address) }
        }
        putExpression("nat") { translation in
            translation.put(1, Number.destinationNAT)
            translation.put(2, Number.version4)
            translation.put(3, Number.secondRegister)
            translation.put(5, Number.register)
        }
    }

    private mutating func putLoad(_ expression: String, key: UInt32) {
        putExpression(expression) { load in
            load.put(1, Number.register)
            load.put(2, key)
        }
    }

    private mutating func putComparison(_ operation: UInt32, _ value: [UInt8]) {
        putExpression("cmp") { compare in
            compare.put(1, Number.register)
            compare.put(2, operation)
            compare.nest(3) { $0.put(1, value) }
        }
    }

    mutating func putExpression(
        _ name: String,
        _ body: (inout NetlinkMessages) -> Void
    ) {
        nest(1) { expression in
            expression.put(1, name)
            expression.nest(2, body)
        }
    }
}

extension UInt32 {
    /// In the machine's order, as the kernel keeps a packet's priority.
    package var nativeBytes: [UInt8] {
        [0, 8, 16, 24].map { UInt8(truncatingIfNeeded: littleEndian >> UInt32($0)) }
    }
}
