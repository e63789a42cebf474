package import Base

/// The addresses of each node at which one published port answers, by `waggle.publish.PORT`.
package struct PortLimit: Hashable, Sendable {
    package var port: UInt32
    /// Empty if the port answers nowhere.
    package var blocks: [CIDR]

    package init(port: UInt32, blocks: [CIDR]) {
        self.port = port
        self.blocks = blocks
    }

    /// Reads addresses and subnets between commas; nil unless all are valid.
    package static func blocks(in text: String) -> [CIDR]? {
        let words = text.split { $0 == "," || $0.isWhitespace }
        let blocks = words.compactMap { word in
            CIDR(String(word))
                ?? IPAddress(word).flatMap { CIDR(around: $0, prefixBits: $0.isV6 ? 128 : 32) }
        }
        return (1...64).contains(words.count) && blocks.count == words.count ? blocks : nil
    }
}

extension Annotations {
    /// A value that cannot be read closes its port; an earlier version may have stored one.
    package var portLimits: [PortLimit] {
        labels.entries.filter { $0.key.hasPrefix(ServiceLabel.publishPrefix) }.compactMap { entry in
            UInt32(entry.key.dropFirst(ServiceLabel.publishPrefix.count)).map {
                PortLimit(port: $0, blocks: PortLimit.blocks(in: entry.value) ?? [])
            }
        }
    }
}
