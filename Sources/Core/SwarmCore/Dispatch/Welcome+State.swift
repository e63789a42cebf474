import Base

extension Welcome {
    /// What follows from the state; `askedNames` stand in for its newer ones.
    package init(_ state: ClusterState, askedNames: [String]? = nil) {
        managers = state.managers.compactMap { node in
            node.manager.map { Manager(node: node.id, address: $0.address) }
        }
        level = .current
        volumes = VolumeNames.fitted(state.volumeSources)
        projectVolumes = state.projectVolumes
        // A service's name has at most 63 bytes, so these fit.
        projects = Array(state.projects.filter { $0.utf8.count < 63 }.prefix(1_000))
        self.askedNames = askedNames ?? state.askedNames
        period = NodeWatch.period(state)
        guard let cluster = state.cluster?.value else { return }
        keys = cluster.keys
        keyClock = cluster.keyClock
        vxlanPort = cluster.vxlanPort
        addressPools = cluster.addressPools
        root = cluster.rootCA.certificate
    }
}
