import Base

/// Turns what nodes report of a service into one problem for each fact.
extension ServingJudge {
    func shortfalls(of reports: [Problem]) -> [Shortfall] {
        var seen: Set<String> = []
        return reports.compactMap {
            $0.kind == .listener
                ? closedPort($0) : $0.kind == .failedName ? unreachableService($0.name) : nil
        }.filter { seen.insert($0.cause).inserted }
    }

    private func closedPort(_ report: Problem) -> Shortfall? {
        guard report.task.flatMap(state.task)?.isStanding == true else { return nil }
        return Shortfall(
            subject: .service(service.name),
            kind: .port,
            cause: report.complaint.cause,
            fix: report.complaint.fix
        )
    }

    private func unreachableService(_ name: String) -> Shortfall? {
        let keys = AskedName.keys(of: name, in: service.spec.annotations.stack)
        let meant = state.allServices.filter { $0.askedNames.contains(where: keys.contains) }.sorted
        { $0.name < $1.name }
        let own = networks(of: service)
        guard !service.isStopped,
            meant.allSatisfy({
                $0.id != service.id && !networks(of: $0).contains(where: own.contains)
            }),
            let other = meant.first(where: {
                !ServingJudge(state: state, service: $0, time: time).runningTasks.isEmpty
            })
        else { return nil }
        let theirs = networks(of: other)
        let place =
            theirs.isEmpty
            ? "no network"
            : "the network\(theirs.count > 1 ? "s" : "") \(theirs.joined(separator: ", "))"
        var fix = "put both on one overlay network"
        if service.spec.annotations.stack != "" {
            fix = "list a common network under networks of both, and deploy"
        } else if let network = theirs.first(where: {
            state.network(named: $0)?.spec.isOverlay == true
        }) {
            fix = "run 'docker service update --network-add \(network) \(service.name)'"
        }
        let cause =
            "\(service.name) asks for \(name), which is on \(place); \(service.name) is on \(own.isEmpty ? "none" : own.joined(separator: ", "))"
        return Shortfall(
            subject: .service(service.name),
            kind: .name,
            cause: cause.clipped(to: 700),
            fix: fix
        )
    }

    private func networks(of service: Service) -> [String] {
        service.spec.attachments.compactMap { $0.network.flatMap(state.network)?.name }.sorted()
    }
}

extension ClusterState {
    /// What the nodes that are up say of their tasks.
    var reportsOfServices: [ServiceID: [Problem]] {
        let all = allNodes.filter { $0.status.state == .ready }.flatMap {
            $0.description?.problems?.entries ?? []
        }
        return Dictionary(grouping: all.filter { $0.service != nil }) { $0.service ?? .none }
    }
}
