/// A take-over copies no folders, so it compares those that the services write to.
extension TakeOver {
    /// The option of `waggle deploy` that goes on with whatever this node has.
    static let acceptingFlag = "--accept-difference"
    /// The start of the line that says to repeat the deploy; the command adds its user's options.
    package static let repeatCommand = "waggle deploy --take-over"

    /// What both nodes are asked; nothing once the old one was removed.
    func questions(to target: NodeID, in state: ClusterState) -> [NodeID: DataInspection] {
        var all: [NodeID: DataInspection] = [:]
        for path in paths where path.isCompared && state.node(source)?.reportsVolumes == true {
            all[source, default: DataInspection()].paths.append(path.old)
            all[target, default: DataInspection()].paths.append(path.new)
        }
        return all
    }

    /// Why the services must stay where they are, with the commands that end it.
    func difference(
        in answers: [NodeID: DataInspection.Answer],
        to target: NodeID,
        in state: ClusterState
    ) -> String? {
        guard let hostname = state.node(source)?.callName else { return nil }
        var (causes, copies, differing) = ([String](), [String](), Set<String>())
        var hasUnknown = false
        for path in paths where path.isCompared {
            let (old, new) = (
                answers[source]?.contents[path.old], answers[target]?.contents[path.new]
            )
            if old != nil, old == new { continue }
            let isUnknown = old == nil || new == nil
            hasUnknown = hasUnknown || isUnknown
            causes.append(
                "its data is in \(path.old) on \(hostname), and \(path.new) \(isUnknown ? "cannot be compared with that" : "differs from that")"
            )
            let end = if case .file? = old { "" } else { "/" }
            let from = (source == target ? "" : "\(hostname):") + path.old + end
            copies.append(
                "sudo rsync -ac --numeric-ids --mkpath --delete \(from.quotedForShell) \((path.new + end).quotedForShell)"
            )
            differing.insert(path.old)
        }
        if causes.isEmpty { return nil }
        let commands =
            stopCommands(for: differing, in: state) + copies + [
                Self.repeatCommand + (hasUnknown ? " \(Self.acceptingFlag)" : "")
            ]
        return
            ([
                "project \(stack): \(causes.joined(separator: "; ")). Stop, copy and repeat; the copy replaces all files at the new path:"
            ]
            + commands.map { "    " + $0 }
            + ["  To go on with this node's files instead, add \(Self.acceptingFlag)"]).joined(
                separator: "\n"
            )
    }

    private func stopCommands(for folders: Set<String>, in state: ClusterState) -> [String] {
        services.compactMap { state.service(named: $0) }.compactMap { service in
            let mounts = service.spec.task.container?.mounts ?? []
            guard service.spec.mode?.isJob != true,
                mounts.contains(where: { !$0.isReadOnly && folders.contains($0.localPath ?? "") })
            else { return nil }
            return service.spec.mode == .global
                ? "docker service rm \(service.name)" : "docker service scale \(service.name)=0"
        }
    }
}

extension String {
    /// One word for a shell.
    package var quotedForShell: String {
        allSatisfy { $0.isLetter || $0.isNumber || "/._-:".contains($0) }
            ? self : "'" + unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'"
    }
}
