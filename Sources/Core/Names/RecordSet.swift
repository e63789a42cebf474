package import Base

/// The data of one record; the name server encodes it.
package enum RecordData: Hashable, Sendable {
    case a(IPv4Address)
    case aaaa(IPv6Address)
    /// The data of PTR, CNAME and NS.
    case name(DomainName)
    /// Source: RFC 2782.
    case srv(priority: UInt16, weight: UInt16, port: UInt16, target: DomainName)
    /// Data of any other type, in wire form without compression.
    case wire([UInt8])

    /// The record data of an address.
    package init(_ address: IPAddress) {
        switch address {
        case .v4(let v4): self = .a(v4)
        case .v6(let v6): self = .aaaa(v6)
        }
    }

    package var type: RecordType? {
        switch self {
        case .a: .a
        case .aaaa: .aaaa
        case .srv: .srv
        case .name, .wire: nil
        }
    }
}

/// A record for the additional section of an answer.
package struct GlueRecord: Hashable, Sendable {
    package let owner: DomainName
    package let data: RecordData

    package init(owner: DomainName, data: RecordData) {
        self.owner = owner
        self.data = data
    }
}

/// All records of one type at one name; they share a TTL (RFC 2181 §5.2).
package struct RecordSet: Hashable, Sendable {
    package let type: RecordType
    /// Seconds.
    package let ttl: UInt32
    /// In a fixed order; the name server shuffles at answer time.
    package let data: [RecordData]
    /// Addresses of SRV targets.
    package let glue: [GlueRecord]
    /// Whether these SRV records replace the others for a query that ends in the network's name.
    package internal(set) var isUnderNetwork = false

    /// The type under which a table keeps the set.
    package var storedType: RecordType { isUnderNetwork ? .srvUnderNetwork : type }

    package init(
        type: RecordType,
        ttl: UInt32,
        data: [RecordData],
        glue: [GlueRecord] = []
    ) {
        precondition(!data.isEmpty, "a record set has at least one record")
        self.type = type
        self.ttl = ttl
        self.data = data
        self.glue = glue
    }
}

extension RecordType {
    /// No query has this type.
    static var srvUnderNetwork: RecordType { RecordType(0) }
}

/// All records of one name.
///
/// A name may exist without records.
package struct NameRecords: Hashable, Sendable {
    /// In ascending order of type.
    package private(set) var sets: [RecordSet]
    package let standing: Standing
    /// Other records for the tasks of some services and stacks; those of services come first.
    var variants: [Variant] = []

    /// The records that a name has for the clients in one scope.
    struct Variant: Hashable, Sendable {
        /// One of `NameScopes`.
        let scope: UInt64
        let sets: [RecordSet]
    }

    /// The questions for which a name exists.
    package enum Standing: UInt8, Sendable {
        case whole
        /// The name exists only because a longer one does (RFC 8020), and only for questions that
        /// include the network's name: an alias `api.example.com` must not hide the public
        /// `example.com`.
        case underSuffixOnly
        /// The name is in a delegated domain, whose servers have the records that it lacks here.
        case delegated
    }

    package init(sets: [RecordSet], standing: Standing = .whole) {
        self.sets = sets.count < 2 ? sets : sets.sorted { $0.type < $1.type }
        self.standing = standing
    }

    /// Whether it has records and is not delegated.
    var isOwn: Bool { standing == .whole && !sets.isEmpty }

    /// The sets that a sandbox gets.
    package func sets(for view: View) -> [RecordSet] {
        variants.first { view.scopes.contains($0.scope) }?.sets ?? sets
    }

    /// The same name with more sets; records of an existing type are merged.
    package func adding(_ more: [RecordSet]) -> NameRecords {
        var merged = NameRecords(sets: sets)
        for set in more { merged.add(set) }
        return merged
    }

    /// Adds one set in that way.
    mutating func add(_ set: RecordSet) {
        let place = sets.firstIndex { $0.type >= set.type } ?? sets.count
        if place == sets.count || sets[place].type != set.type {
            return sets.insert(set, at: place)
        }
        for index in place..<sets.count where sets[index].type == set.type {
            let old = sets[index]
            sets[index] = RecordSet(
                type: set.type,
                ttl: min(old.ttl, set.ttl),
                data: old.data + set.data.filter { !old.data.contains($0) },
                glue: old.glue + set.glue.filter { !old.glue.contains($0) }
            )
            sets[index].isUnderNetwork = old.isUnderNetwork
        }
    }
}
