/// A member as a vote on a name conflict describes it.
package struct SerfMember: Hashable, Sendable {
    package var node: NodeName
    package var address: AddressBytes
    package var port: UInt16
    package var tags: SerfTags
    package var status: Status
    package var versions: VersionVector

    /// Serf's own status of a member, separate from memberlist's.
    package enum Status: UInt8, Hashable, Sendable, CaseIterable {
        case none = 0
        case alive = 1
        case leaving = 2
        case left = 3
        case failed = 4
    }

    package init(
        node: NodeName,
        address: AddressBytes,
        port: UInt16,
        tags: SerfTags,
        status: Status,
        versions: VersionVector
    ) {
        self.node = node
        self.address = address
        self.port = port
        self.tags = tags
        self.status = status
        self.versions = versions
    }
}

/// A member's tags: names with values, in the order received.
package struct SerfTags: Hashable, Sendable {
    package struct Tag: Hashable, Sendable {
        package var name: [UInt8]
        package var value: [UInt8]

        package init(name: [UInt8], value: [UInt8]) {
            self.name = name
            self.value = value
        }
    }

    package var tags: [Tag]

    package init(_ tags: [Tag] = []) {
        self.tags = tags
    }
}

/// A node's network coordinate, which predicts round-trip times.
package struct SerfCoordinate: Hashable, Sendable {
    /// Seconds, in each of eight dimensions.
    package var vector: [Double]
    package var error: Double
    /// Seconds.
    package var adjustment: Double
    /// Seconds.
    package var height: Double

    package init(vector: [Double], error: Double, adjustment: Double, height: Double) {
        self.vector = vector
        self.error = error
        self.adjustment = adjustment
        self.height = height
    }

    /// The coordinate of a new node.
    package static let origin = SerfCoordinate(
        vector: [Double](repeating: 0, count: 8),
        error: 1.5,
        adjustment: 0,
        height: 1e-5
    )
}

/// A member's answer to a keyring query.
package struct SerfKeyAnswer: Hashable, Sendable {
    package var isSuccess: Bool
    package var message: [UInt8]
    package var keys: [[UInt8]]
    package var primaryKey: [UInt8]

    package init(isSuccess: Bool, message: [UInt8], keys: [[UInt8]], primaryKey: [UInt8]) {
        self.isSuccess = isSuccess
        self.message = message
        self.keys = keys
        self.primaryKey = primaryKey
    }
}
