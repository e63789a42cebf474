package import Base

/// Names that only one container has, by `extra_hosts` or `--add-host`.
///
/// Its resolver answers them for programs that do not read `/etc/hosts`, such as nginx and dig.
package struct ExtraHosts: Hashable, Sendable {
    package static let namesMax = 1_000
    private static let addressesMax = 64

    private var addressesByName: [DomainName: [IPAddress]] = [:]

    /// Whether the text had more names than are kept.
    package private(set) var isCut = false

    /// Reads the lines of a hosts file, except the usual ones and those of the container's `own` addresses.
    package init(_ text: String = "", besides own: [IPAddress] = []) {
        let lines = text.split(whereSeparator: \.isNewline)
        // The names of a block list count last.
        func blocks(_ line: Substring) -> Bool {
            ["0.0.0.0", "::"].contains(line.prefix { !$0.isWhitespace })
        }
        for line in lines.filter({ !blocks($0) }) + lines.filter(blocks) {
            let words = line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)
            guard let address = words.first.flatMap({ IPAddress($0) }), !own.contains(address)
            else { continue }
            for word in words.dropFirst() where word != "localhost" && !word.hasPrefix("ip6-") {
                guard let name = try? DomainName(word), !name.isRoot else { continue }
                let known = addressesByName[name] ?? []
                if known.isEmpty, addressesByName.count == Self.namesMax {
                    isCut = true
                    continue
                }
                if known.count < Self.addressesMax, !known.contains(address) {
                    addressesByName[name] = known + [address]
                }
            }
        }
    }

    /// All names, in ascending order.
    var names: [DomainName] { addressesByName.keys.sorted() }

    /// The lines that `init` reads.
    package var text: String {
        names.flatMap { name in addressesByName[name, default: []].map { "\($0) \(name)\n" } }
            .joined()
    }

    /// The address records of a name.
    package func records(of name: DomainName, ttl: UInt32) -> NameRecords {
        NameRecords(
            sets: [RecordType.a, .aaaa].compactMap { type in
                let data = addressesByName[name, default: []].filter { $0.isV6 == (type == .aaaa) }
                    .map { RecordData($0) }
                return data.isEmpty ? nil : RecordSet(type: type, ttl: ttl, data: data)
            }
        )
    }
}

extension View {
    /// Answers a query for addresses from the container's extra hosts; nil if they lack the name.
    func inHosts<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict? {
        guard let table = own.table, type == .a || type == .aaaa,
            let found = table.find(key, labels: key.labelCount)
        else { return nil }
        trace.note(.extraHost(key.name, own.hosts))
        return choose(found, in: table, .hosts, key, type, tables, &trace)
    }
}
