/// Services that mean "this machine", such as by a log address on loopback.
///
/// `waggle deploy` gives them the label `projectNear`. Only managers know the data, the constraints
/// and the running tasks, so they add the constraint for the deploying node, or say why not.
extension ClusterState {
    /// Keeps such a service on the deploying node, unless that alone would replace a task.
    package func settlePlacement(of spec: inout ServiceSpec, after old: Service?) {
        guard spec.annotations.labels[ServiceLabel.projectNear] != nil, spec.tiedNode == nil,
            let node = spec.annotations.projectNode, obstacle(toTying: spec, after: old) == nil
        else { return }
        if let old, old.spec.tiedNode == nil, old.keeps(Shared(TaskTemplate(spec))),
            countTasks(of: old.id, where: { $0.value.isStanding && $0.value.node != node }) > 0
        {
            return
        }
        var placement = spec.task.placement ?? Placement()
        placement.constraints.append(ServiceSpec.constraint(to: node))
        spec.task.placement = placement
    }

    /// What a deploy says of such a service; this is the state before the deploy.
    func placementNote(for service: Service) -> String? {
        let (spec, old) = (service.spec, self.service(service.id))
        guard let reason = spec.annotations.labels[ServiceLabel.projectNear] else { return nil }
        let name = spec.annotations.composeName
        if spec.tiedNode != nil {
            return old?.spec.tiedNode == nil ? "\(name) stays on this node: \(reason)" : nil
        }
        let fix =
            obstacle(toTying: spec, after: old)
            ?? "it moves here with its next change, or with 'waggle project stop \(name)' and a deploy"
        return "\(name): \(reason), which leads elsewhere on other nodes; \(fix)"
    }

    private func obstacle(toTying spec: ServiceSpec, after old: Service?) -> String? {
        guard let node = spec.annotations.projectNode.flatMap(node) else { return nil }
        let most = spec.task.placement?.replicasMax ?? 0
        if !PlacementCheck(spec).fits(node) || most > 0 && most < spec.replicaCount
            || node.spec.availability == .drain
        {
            return "it cannot run only here, so name an address that all its nodes reach"
        }
        // A take-over brings the data along.
        if old?.spec.tiedNode != nil { return nil }
        let own = slotsWithData(of: spec.annotations.name).flatMap(volumes.uses).map(\.name)
        let homes = (own + LocalMounts(spec).volumes).map(projectVolumes)
        guard
            let home = homes.first(where: { $0.allSatisfy { $0.node != node.id } && !$0.isEmpty })?
                .first
        else { return nil }
        return
            "it stays with its data on \(home.hostname), so name an address that this node has there, or run 'waggle volume move \(home.task) \(node.callName)' and deploy again"
    }
}
