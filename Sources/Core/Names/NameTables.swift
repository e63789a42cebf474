import Base

/// The tables of all networks, by place, and the table of the zone files.
///
/// Copies share everything that has not changed. Views refer to networks by place, so a change of
/// names does not change the views.
package struct NameTables: Sendable {
    /// Records of static zone files, by full name.
    package internal(set) var zone: NetworkTable
    private var tables: PagedArray<NetworkTable>
    private var freePlaces: [Int]
    /// The places of the tables that a live member has not sent yet; usually none.
    var missing: [Int] = []
    /// For those places, the names whose addresses are spread over the nodes: services in DNSRR mode.
    var partial: [Int: [DomainName]] = [:]

    init(zone: NetworkTable) {
        self.zone = zone
        tables = PagedArray([])
        freePlaces = []
    }

    @inline(__always)
    package subscript(place: Int) -> NetworkTable { tables[place] }

    mutating func set(_ table: NetworkTable, at place: Int) { tables[place] = table }

    /// Assigns a place to a table.
    mutating func insert(_ table: NetworkTable) -> Int {
        if freePlaces.isEmpty {
            let more = max(64, tables.count)
            freePlaces = Array((tables.count..<tables.count + more).reversed())
            tables = PagedArray(tables.all + [NetworkTable](repeating: zone, count: more))
        }
        let place = freePlaces.removeLast()
        tables[place] = table
        return place
    }

    /// Frees a place.
    mutating func remove(at place: Int) {
        tables[place] = zone
        freePlaces.append(place)
    }
}
