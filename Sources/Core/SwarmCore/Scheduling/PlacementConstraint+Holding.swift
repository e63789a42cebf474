import Base

/// Whether a node satisfies a constraint.
///
/// Values are compared as a whole, case-insensitively. A missing label compares as the empty
/// string, so it differs from every value.
extension PlacementConstraint {
    package func holds(for node: Node) -> Bool {
        switch subject {
        case .unknown: false
        case .address: holds(address: node.status.address)
        case .id: holds(id: node.id, former: node.formerID)
        case .hostname: holds(Self.known(node.hostname))
        case .role: holds(node.role == .manager ? "manager" : "worker")
        case .os: holds(Self.known(node.description?.platform?.os))
        case .architecture: holds(Self.known(node.description?.platform?.architecture))
        case .label(let name): holds(node.spec.annotations.labels[name])
        case .engineLabel(let name): holds(node.description?.engine?.labels[name])
        }
    }

    private func holds(id: NodeID, former: NodeID?) -> Bool {
        guard let former else { return holds(id.description) }
        if case .isNoneOf = test { return holds(id.description) && holds(former.description) }
        return holds(id.description) || holds(former.description)
    }

    /// Returns nil for an empty value, which the node has not reported.
    private static func known(_ value: String?) -> String? { value == "" ? nil : value }

    private func holds(_ value: String?) -> Bool {
        switch test {
        case .isOneOf(let words): words.contains { Self.isSame($0, value ?? "") }
        case .isNoneOf(let words): !words.contains { Self.isSame($0, value ?? "") }
        case .exists: value != nil
        case .isMissing: value == nil
        case .isWithin(let range): value.flatMap { Int64($0) }.map { range.contains($0) } ?? false
        }
    }

    /// Compares an address with addresses or blocks.
    ///
    /// A value that is neither satisfies no constraint, not even a negated one.
    private func holds(address text: String) -> Bool {
        let address = IPAddress(text)
        func isAt(_ word: String) -> Bool? {
            if let other = IPAddress(word) { return other == address }
            return CIDR(loose: word).map { block in address.map { block.contains($0) } ?? false }
        }
        switch test {
        case .isOneOf(let words): return words.contains { isAt($0) ?? false }
        case .isNoneOf(let words): return words.allSatisfy { isAt($0).map { !$0 } ?? false }
        case .exists: return address != nil
        case .isMissing: return address == nil
        case .isWithin: return false
        }
    }

    /// `word` is case-folded already.
    private static func isSame(_ word: String, _ value: String) -> Bool {
        word.utf8.count == value.utf8.count
            && zip(word.utf8, value.utf8).allSatisfy {
                $0 == ((65...90).contains($1) ? $1 + 32 : $1)
            }
    }
}
