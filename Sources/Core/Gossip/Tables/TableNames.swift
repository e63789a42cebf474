/// The id of a network, as bytes: Docker's are 25 characters.
///
/// Compared as bytes, like `NodeName`; never with a `/`, at which Docker's nodes split their
/// paths.
package struct NetworkID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package static let bytesMax = 255

    package let bytes: [UInt8]

    package init(bytes: [UInt8]) {
        self.bytes = bytes
    }

    package init(_ text: String) {
        bytes = Array(text.utf8)
    }

    package var description: String { String(decoding: bytes, as: UTF8.self) }

    package func hash(into hasher: inout Hasher) { hasher.combine(wordsOf: bytes) }

    package static func < (left: NetworkID, right: NetworkID) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}

/// The name of a table of a network.
///
/// Docker's nodes keep and pass on tables of any name, but read only `endpoints` and `peers`.
/// Names of tables that only Waggle reads begin with `x_`.
package struct TableName: Hashable, Comparable, Sendable, CustomStringConvertible {
    package static let bytesMax = 64
    /// The endpoints and their addresses: `EndpointRecord`s.
    package static let endpoints = TableName("endpoint_table")
    /// The node that hosts each address: `PeerRecord`s.
    package static let peers = TableName("overlay_peer_table")

    package let bytes: [UInt8]

    package init(bytes: [UInt8]) {
        self.bytes = bytes
    }

    package init(_ text: String) {
        bytes = Array(text.utf8)
    }

    package var description: String { String(decoding: bytes, as: UTF8.self) }

    package static func < (left: TableName, right: TableName) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}

/// Identifies an entry of a network: a table and a key in it.
///
/// Keys of Docker's tables are endpoint ids, 64 hexadecimal digits.
package struct EntryKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    package static let bytesMax = 255

    package let table: TableName
    package let key: [UInt8]

    package init(_ table: TableName, _ key: [UInt8]) {
        self.table = table
        self.key = key
    }

    package var description: String { "\(table)/\(String(decoding: key, as: UTF8.self))" }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(wordsOf: table.bytes)
        hasher.combine(wordsOf: key)
    }

    package static func < (left: EntryKey, right: EntryKey) -> Bool {
        left.table != right.table
            ? left.table < right.table : left.key.lexicographicallyPrecedes(right.key)
    }
}
