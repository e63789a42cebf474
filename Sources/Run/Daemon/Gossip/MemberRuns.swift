import Base
package import HTTPAPI

/// Reduces the member list, which has one row per run, to one row per node.
package enum MemberRuns {
    /// Removes runs that a later run of the same node has replaced.
    ///
    /// The cluster detects the end of a run with a delay. Of two present runs at one address, only
    /// the later one is therefore real. At two addresses they are two machines, one a clone of the
    /// other.
    package static func latest(of listings: [MemberListing]) -> [MemberListing] {
        let there = listings.filter(isThere).sorted(by: follows)
        let gone = listings.filter { !isThere($0) }.sorted { $0.stateSeconds < $1.stateSeconds }
        var places: Set<String> = []
        var latest = Set(there.filter { places.insert(place($0)).inserted }.map(\.id))
        var nodes = Set(there.map(node))
        latest.formUnion(gone.filter { nodes.insert(node($0)).inserted }.map(\.id))
        return listings.filter { latest.contains($0.id) }
    }

    /// Whether `left` is the later of two present runs of a node.
    private static func follows(_ left: MemberListing, _ right: MemberListing) -> Bool {
        if left.isSelf != right.isSelf { return left.isSelf }
        if left.state != right.state { return left.state == "alive" }
        if left.stateSeconds != right.stateSeconds { return left.stateSeconds < right.stateSeconds }
        return left.incarnation > right.incarnation
    }

    private static func place(_ listing: MemberListing) -> String {
        "\(node(listing)) \(listing.address ?? listing.id)"
    }

    private static func isThere(_ listing: MemberListing) -> Bool {
        listing.isSelf || listing.state == "alive" || listing.state == "suspect"
    }

    /// The identity that all runs of a node share: the id of a Waggle node; for a Docker node its
    /// address and its name without the twelve digits of the run.
    private static func node(_ listing: MemberListing) -> String {
        let id = listing.tags.first { $0.name == "id" && listing.status == nil }?.value
        return id ?? "\(stem(listing.name)) \(listing.address ?? "")"
    }

    private static func stem(_ name: String) -> Substring {
        let digits = name.suffix(12)
        let stem = name.dropLast(12)
        guard stem.last == "-", digits.allSatisfy(\.isHexDigit) else { return name[...] }
        return stem.dropLast()
    }
}
