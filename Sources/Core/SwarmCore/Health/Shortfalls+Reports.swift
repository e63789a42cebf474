import Base

/// Turns what nodes report of a service into one problem for each fact.
extension Shortfalls {
    func shortfalls(of service: Service, _ reports: [Problem]) -> [Shortfall] {
        var seen: Set<String> = []
        return reports.compactMap {
            $0.kind == .listener
                ? closedPort($0, of: service)
                : $0.kind == .failedName ? failedName($0.name, of: service) : nil
        }.filter { seen.insert($0.cause).inserted }
    }

    private func closedPort(_ report: Problem, of service: Service) -> Shortfall? {
        guard report.task.flatMap(state.task)?.isStanding == true else { return nil }
        return Shortfall(
            subject: .service(service.name),
            kind: .port,
            cause: report.complaint.cause,
            fix: report.complaint.fix
        )
    }

    private func failedName(_ name: String, of service: Service) -> Shortfall? {
        if service.isStopped { return nil }
        guard name == AskedName.host else { return unreachableService(name, of: service) }
        if service.spec.task.container?.hosts.contains(where: { $0.hasSuffix(name) }) == true {
            return nil
        }
        return Shortfall(
            subject: .service(service.name),
            kind: .name,
            cause: "\(service.name) asks for \(name), which only Docker Desktop defines",
            fix: AskedName.hostAdvice(
                service: service.spec.annotations.stack == "" ? service.name : nil
            )
        )
    }

    private func unreachableService(_ name: String, of service: Service) -> Shortfall? {
        let stack = service.spec.annotations.stack
        let keys = AskedName.keys(of: name, in: stack)
        let all = state.allServices.sorted { $0.name < $1.name }
        var meant = all.filter { $0.askedNames.contains(where: keys.contains) }
        if meant.isEmpty, service.spec.annotations.isProject {
            meant = all.filter {
                $0.spec.annotations.isProject
                    && $0.askedNames.contains { AskedName.name(in: $0) == name }
            }
        }
        let own = networks(of: service)
        guard
            meant.allSatisfy({
                $0.id != service.id && !networks(of: $0).contains(where: own.contains)
            }),
            let other = meant.first(where: { ServiceStatus($0, in: state).hasServer })
        else { return nil }
        let theirs = networks(of: other)
        let place =
            theirs.isEmpty
            ? "no network"
            : "the network\(theirs.count > 1 ? "s" : "") \(theirs.joined(separator: ", "))"
        var fix = "put both on one overlay network"
        if stack != "", other.spec.annotations.stack != stack, other.spec.annotations.isProject {
            fix =
                "if it means \(other.name), run 'docker network create -d overlay NAME', list that as an external network of both, and deploy both"
        } else if stack != "" {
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
