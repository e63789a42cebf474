import Base
import Names

/// One resolv.conf, which a container may have written.
///
/// Any text can be parsed.
func fuzzResolvConf(_ bytes: [UInt8]) {
    let file = ResolvConf(String(decoding: bytes, as: UTF8.self))
    let servers = file.nameServers
    invariant(Set(servers).count == servers.count, "each once: \(servers)")
    for server in servers {
        invariant(server.endpoint.port == 53, "\(server)")
        invariant(server.endpoint.address != ResolvConf.ownAddress, "a loop: \(server)")
        invariant(!server.endpoint.address.isUnspecified, "\(server)")
    }
    invariant((0...ResolvConf.ndotsMax).contains(file.ndots ?? 0), "\(file)")
    invariant(Set(file.search).count == file.search.count, "each once: \(file.search)")

    // The contents are the same after writing and parsing them again.
    var text = servers.map { server in
        "nameserver \(server.endpoint.address)\(server.scope.map { "%\($0)" } ?? "")\n"
    }.joined()
    // A comment character inside a name can be read, but not written.
    let search = file.search.map(\.description)
    if !search.isEmpty, !search.contains(where: { $0.contains { "#;".contains($0) } }) {
        text += "search \(search.joined(separator: " "))\n"
    }
    let again = ResolvConf(text)
    invariant(again.nameServers == servers, "\(servers) from \(text)")
    invariant(again.search.isEmpty || again.search == file.search, "\(file.search) from \(text)")
}
