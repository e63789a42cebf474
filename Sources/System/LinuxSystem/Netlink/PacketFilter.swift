/// Numbers of `linux/netfilter/nfnetlink.h` and `nf_tables.h`.
private enum Number {
    static let tables: UInt8 = 10
    static let deleteTable: UInt8 = 2
    static let addElements: UInt8 = 12
    static let getElements: UInt8 = 13
    static let deleteElements: UInt8 = 14
    static let getGeneration: UInt8 = 16
    static let batchBegin: UInt8 = 16
    static let batchEnd: UInt8 = 17
    static let goto: Int32 = -4
}

/// Changes of nftables in the socket's namespace.
///
/// `nft` takes milliseconds for what these messages do in some microseconds.
extension NetlinkSocket {
    /// A number that every change of the packet filter increases.
    package func filterGeneration() throws(NetlinkRefusal) -> UInt32 {
        let answers = try send { $0.add(Number.tables, Number.getGeneration) }
        return answers.first?[1]?.reduce(0) { $0 << 8 | UInt32($1) } ?? 0
    }

    /// Carries out changes together or not at all, and returns the next generation.
    ///
    /// `generation`: the one to change, or nil for any.
    @discardableResult
    package func changeFilter(
        at generation: UInt32? = nil,
        _ body: (inout NetlinkMessages) -> Void
    ) throws(NetlinkRefusal) -> UInt32 {
        try send { messages in
            let resource = UInt16(Number.tables)
            messages.add(0, Number.batchBegin, resource: resource) { begin in
                if let generation { begin.put(1, generation) }
            }
            body(&messages)
            messages.add(0, Number.batchEnd, resource: resource)
        }
        // The kernel skips 0.
        return max(1, (generation ?? 0) &+ 1)
    }
}

/// The family of a table of nftables.
package enum FilterFamily: UInt8, Sendable {
    case ip = 2
    case ip6 = 10
}

/// A map or a set of nftables.
package struct FilterMap: Sendable {
    /// The elements of a message have to fit into 64 KB.
    private static let elementsMax = 500

    let table: String
    let name: String
    private let family: FilterFamily

    package init(table: String, name: String, family: FilterFamily = .ip) {
        self.family = family
        self.table = table
        self.name = name
    }

    /// Adds elements that are not there.
    package func add(_ elements: [(key: [UInt8], value: [UInt8])], _ batch: inout NetlinkMessages) {
        change(elements, Number.addElements, .create, &batch) { element, message in
            message.nest(1) { $0.put(1, element.key) }
            message.nest(2) { $0.put(1, element.value) }
        }
    }

    /// Adds elements to a set.
    package func add(keys: [[UInt8]], _ batch: inout NetlinkMessages) {
        change(keys, Number.addElements, .create, &batch) { key, message in
            message.nest(1) { $0.put(1, key) }
        }
    }

    /// All elements, with empty values for those of a set and for verdicts; nil if the map is not there.
    package func elements(
        _ socket: NetlinkSocket
    ) throws(NetlinkRefusal) -> [(key: ArraySlice<UInt8>, value: ArraySlice<UInt8>)]? {
        let parts: [NetlinkPart]
        do throws(NetlinkRefusal) {
            parts = try socket.send { batch in
                batch.add(Number.tables, Number.getElements, .dump, family: family.rawValue) {
                    message in
                    message.put(1, table)
                    message.put(2, name)
                }
            }
        } catch  where error.isMissing {
            return nil
        }
        return parts.flatMap { NetlinkPart.attributes(in: $0[3] ?? []) }.map { element in
            (element[1, 1] ?? [], element[2, 1] ?? [])
        }
    }

    /// Those of the keys that are there.
    package func present(
        _ keys: [[UInt8]],
        _ socket: NetlinkSocket
    ) throws(NetlinkRefusal) -> [[UInt8]] {
        if keys.isEmpty { return [] }
        let answers = try socket.exchange { batch in
            // The kernel ends a message at the first key that is missing.
            for key in keys {
                change([key], Number.getElements, [], &batch) { key, message in
                    message.nest(1) { $0.put(1, key) }
                }
            }
        }
        if let other = answers.refusals.first(where: { !$0.refusal.isMissing }) {
            throw other.refusal
        }
        return answers.objects.map { Array($0[3, 1, 1, 1] ?? []) }
    }

    /// Removes the elements with these keys.
    package func remove(_ keys: [[UInt8]], _ batch: inout NetlinkMessages) {
        change(keys, Number.deleteElements, [], &batch) { key, message in
            message.nest(1) { $0.put(1, key) }
        }
    }

    private func change<Element>(
        _ elements: [Element],
        _ kind: UInt8,
        _ flags: NetlinkMessages.Flags,
        _ batch: inout NetlinkMessages,
        _ body: (Element, inout NetlinkMessages) -> Void
    ) {
        for start in stride(from: 0, to: elements.count, by: Self.elementsMax) {
            let part = elements[start..<min(start + Self.elementsMax, elements.count)]
            batch.add(Number.tables, kind, flags, family: family.rawValue) { message in
                message.put(1, table)
                message.put(2, name)
                message.nest(3) { list in
                    for element in part { list.nest(1) { body(element, &$0) } }
                }
            }
        }
    }
}

extension NetlinkMessages {
    mutating func putVerdict(goto chain: String) {
        nest(2) { verdict in
            verdict.put(1, UInt32(bitPattern: Number.goto))
            verdict.put(2, chain)
        }
    }

    /// Removes a table of the family `ip`.
    package mutating func deleteTable(_ name: String) {
        add(Number.tables, Number.deleteTable) { $0.put(1, name) }
    }
}
