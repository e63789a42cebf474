package import Base
package import LinuxSystem
package import Overlay

/// Probes from the node's namespaces.
extension DataPlane {
    /// Nothing listens there, so the kernel refuses a connection.
    private static let closedPort: UInt16 = 9

    /// Runs probes in a namespace; nil if that is gone.
    package func probe(
        _ probes: [Probe],
        in place: OverlayPlace,
        from source: IPAddress? = nil,
        milliseconds: UInt64,
        countsLosses: Bool = false
    ) async -> [Probe.Result]? {
        if probes.isEmpty { return [] }
        let path = settings.path(of: place)
        return try? await onThread { () throws(OverlayProblem) in
            try? NetworkNamespace.inside(path: path) { () throws(SystemError) in
                try Probe.run(
                    probes,
                    from: source,
                    milliseconds: milliseconds,
                    countsLosses: countsLosses
                )
            }
        }.get()
    }

    /// Tests paths; those that this node cannot test now are missing in the result.
    package func test(_ all: [PathProbe], milliseconds: UInt64) async -> [OverlayPath: PathFault?] {
        func probes(_ path: PathProbe) -> [Probe] {
            let port = SocketEndpoint(address: path.address, port: Self.closedPort)
            return [
                .echo(path.address, bytes: 64), .echo(path.address, bytes: path.bytes),
                .connect(port),
            ]
        }
        return await send(all, probes, milliseconds: milliseconds).mapValues { results in
            let passes = results.map { $0 != .silent }
            return PathFault(small: passes[0], large: passes[1], tcp: passes[2])
        }
    }

    /// How many of some pings are answered on each path, without a second try.
    ///
    /// Each path is counted by itself, since the wait follows its distance.
    package func count(_ pings: Int, on all: [PathProbe]) async -> [OverlayPath: Int] {
        var counts: [OverlayPath: Int] = [:]
        for path in all {
            let results = await send(
                [path],
                { Array(repeating: .echo($0.address, bytes: 64), count: pings) },
                milliseconds: PathWatch.patientMilliseconds,
                countsLosses: true
            )
            counts[path.path] = results[path.path]?.count { $0 == .answered }
        }
        return counts
    }

    /// The largest MTU between the nodes with which packets pass these paths, to ten bytes.
    package func measure(_ all: [PathProbe], milliseconds: UInt64) async -> [OverlayPath: Int] {
        let sizes = Array(stride(from: 500, through: 1_450, by: 10))
        let results = await send(
            all,
            { path in sizes.map { .echo(path.address, bytes: $0) } },
            milliseconds: milliseconds
        )
        var largest: [OverlayPath: Int] = [:]
        for (path, results) in results {
            let overhead = path.isEncrypted ? Encryption.overhead : TunnelEnd.overhead
            largest[path] = results.lastIndex(of: .answered).map {
                sizes[$0] + overhead + path.node.longerHeader
            }
        }
        return largest
    }

    private func send(
        _ all: [PathProbe],
        _ probes: (PathProbe) -> [Probe],
        milliseconds: UInt64,
        countsLosses: Bool = false
    ) async -> [OverlayPath: [Probe.Result]] {
        let kinds = [false, true].map { kind in all.filter { $0.path.isEncrypted == kind } }
        let lists = kinds.map { $0.flatMap(probes) }
        let source = tables.mesh.map { IPAddress.v4($0.address.address) }
        async let plain = probe(
            lists[0],
            in: .network(.mesh),
            from: source,
            milliseconds: milliseconds,
            countsLosses: countsLosses
        )
        async let encrypted = probe(
            lists[1],
            in: .network(.wireGuard),
            milliseconds: milliseconds,
            countsLosses: countsLosses
        )
        var found: [OverlayPath: [Probe.Result]] = [:]
        for (paths, results) in zip(kinds, await [plain, encrypted]) {
            guard let results, !paths.isEmpty else { continue }
            let count = results.count / paths.count
            for (place, path) in paths.enumerated() {
                found[path.path] = Array(results[place * count..<(place + 1) * count])
            }
        }
        return found
    }

    /// Keeps new connections away from the backends behind these paths.
    package func avoid(_ paths: Set<OverlayPath>) async {
        let tables = tables
        let avoided = tables.addresses(behind: paths)
        if avoided != tables.cautions.avoided { await steer { $0.cautions.avoided = avoided } }
    }
}
