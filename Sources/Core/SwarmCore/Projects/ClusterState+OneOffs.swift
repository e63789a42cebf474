/// The containers of `docker compose run` for a deployed project.
extension ClusterState {
    /// Whether a node may put one on a network that is not attachable; `project` is nil for any project.
    func admitsOneOff(of project: String?, on node: NodeID, to network: NetworkID) -> Bool {
        rulesVersion >= .stops && self.node(node)?.role == .manager
            && services(on: network).contains {
                $0.isOfProject && $0.spec.annotations.stack == project ?? $0.spec.annotations.stack
            }
    }

    /// Why a manager must not create one; the homes of its volumes are checked as for any container.
    package func refusal(ofOneOff container: WritingContainer, on node: NodeID) -> String? {
        let project = container.labels[ComposeLabel.project] ?? ""
        for service in services(ofProject: project) {
            let name = service.spec.annotations.composeName
            if name == container.labels[ComposeLabel.service], let home = service.spec.tiedNode,
                home != node,
                let folder = MountedFolders(service.spec.task).written.first
            {
                return
                    "\(name) has its folder \(folder) on \(hostname(of: home)); run this command there"
            }
            for task in tasks(of: service.id) where task.isLive && task.node == node {
                guard
                    let rival = VolumeWriter(task.template.value, task: task)?.rival(
                        among: [container],
                        taskRuns: []
                    )
                else { continue }
                return
                    "\(name) runs the same program on \(rival.source), so this would be a second writer; give 'docker compose run' a command, or run 'waggle project stop -p \(project) \(name)' first"
            }
        }
        return nil
    }
}
