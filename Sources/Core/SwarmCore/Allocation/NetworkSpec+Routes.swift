package import Base

extension NetworkSpec {
    private static let routeKey = "waggle.routed"
    private static let routesMax = 1_000

    /// The parts of the swarm's pools that its manager had routes to when the network was created.
    ///
    /// They are index entries, which managers of every version store and no client sees.
    package var routedSubnets: [CIDR] {
        get { annotations.indices.filter { $0.key == Self.routeKey }.compactMap { CIDR($0.value) } }
        set {
            annotations.indices.removeAll { $0.key == Self.routeKey }
            annotations.indices += newValue.prefix(Self.routesMax).map {
                Labels.Entry(key: Self.routeKey, value: "\($0)")
            }
        }
    }
}
