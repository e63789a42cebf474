/// The steps of `HomeChange`. One entry of the log, `finish`, decides where the data is.
extension ClusterState {
    mutating func change(_ change: HomeChange, _ stamp: Stamp) throws(Rejection) {
        var home = try home(for: change)
        var target = place(of: home.place.volumes, on: change.target)
        switch change.step {
        case .begin, .renew, .install:
            var move = Home.Move()
            (move.id, move.target, move.until) = (
                change.move, change.target, stamp.time.advanced(by: Home.Move.lease)
            )
            (home.move, home.isHeld) = (move, true)
            if change.step == .install {
                (target.kind, target.volumes) = (.unfinished, home.place.namedVolumes)
                home.remember(target)
            }
            write(home, for: home.key, stamp)
        case .cancel: hold(home, stamp)
        case .set:
            lift(target, stamp)
            home.settle(at: target, leaving: .earlier)
            hold(home, stamp)
        case .finish:
            lift(target, stamp)
            let (source, copied) = (home.place.node, home.place.namedVolumes)
            home.settle(at: target, leaving: .outdated)
            hold(home, stamp)
            // Such as a job that backs the volume up.
            for var other in homes.sharing(copied)
            where other.place.node == source && other.place.namedVolumes.allSatisfy(copied.contains)
            {
                other.settle(
                    at: place(of: other.place.volumes, on: change.target),
                    leaving: .outdated
                )
                hold(other, stamp)
            }
        }
    }

    /// Ends a move; unless its task still runs there, the next one waits for the home.
    private mutating func hold(_ home: Home, _ stamp: Stamp) {
        var home = home
        let last = tasks[home.task]?.value
        (home.move, home.isHeld) = (nil, last?.isStanding != true || last?.node != home.place.node)
        write(home, for: home.key, stamp)
    }

    /// Lets tasks start on these volumes again.
    private mutating func lift(_ place: Home.Place, _ stamp: Stamp) {
        for bar in homes.bars(of: place.volumes) where bar.node == place.node {
            var home = homes[bar.home]
            home?.forget(place)
            write(home, for: bar.home, stamp)
        }
    }

    // MARK: Checks

    /// The home that a step applies to.
    ///
    /// Throws: why the step is not possible.
    func home(for change: HomeChange) throws(Rejection) -> Home {
        func refusal(_ text: String) -> Rejection { Rejection(.failedPrecondition, text) }
        guard rulesVersion >= .homes else { throw refusal("upgrade Waggle on all managers first") }
        guard rulesVersion < .volumes else { throw refusal("the swarm was upgraded; try again") }
        let name = name(of: change.key)
        guard let home = homes[change.key] ?? (change.step == .set ? firstHome(change.key) : nil)
        else {
            throw Rejection(.notFound, "\(name) has no home; see 'waggle volume ls'")
        }
        if change.step != .cancel, nodes[change.target] == nil {
            throw .missing("node", change.target)
        }
        guard change.step == .begin || change.step == .set else {
            if change.step == .renew,
                let lost = [home.place.node, change.target].compactMap(node).first(where: {
                    $0.status.state == .down
                })
            {
                throw refusal("\(lost.callName) is down")
            }
            if home.move?.id == change.move, home.move?.target == change.target { return home }
            throw refusal("the move of \(name) was cancelled")
        }
        let ends = [home.place.node, change.target]
        for bar in homes.bars(of: home.place.volumes)
        where ends.contains(bar.node) && homes.moves[bar.home] != nil {
            throw refusal(
                "\(self.name(of: bar.home)) is being moved; an interrupted move ends within \(Home.Move.lease.components.seconds) s"
            )
        }
        if change.step == .begin, let why = obstacle(toCopying: home, to: change.target) {
            throw refusal(why)
        }
        return home
    }

    /// For a slot whose task has never started.
    private func firstHome(_ key: ServiceSlot) -> Home? {
        var home = Home(key)
        home.place.volumes = tasks(in: key).last.map(keptVolumes) ?? []
        return home.place.volumes.isEmpty ? nil : home
    }

    private func obstacle(toCopying home: Home, to target: NodeID) -> String? {
        let (source, volumes) = (home.place, home.place.namedVolumes)
        if source.node == target { return "\(source.hostname) is its home already" }
        let advice = "--no-copy changes only the home"
        if volumes.isEmpty { return "it has only bind mounts, which are not copied; \(advice)" }
        if volumes.contains(where: { $0.contains("{") }) {
            return "the name of its volume depends on the node; \(advice)"
        }
        if homes.bars(of: volumes).contains(where: { $0.node == source.node }) {
            return "its data on \(source.hostname) is outdated; \(advice)"
        }
        for place in [source, place(of: volumes, on: target)] {
            guard let node = nodes[place.node]?.value, node.status.state == .ready else {
                return "\(place.hostname) is not ready; \(advice)"
            }
            for task in tasks(on: node.id)
            where task.isLive && task.observed >= .assigned && task.serviceSlot != home.key {
                let mounts = LocalMounts(task.template.value.spec, Labels())
                guard
                    let volume = mounts.names(mounts.volumes, for: task).first(
                        where: volumes.contains
                    )
                else { continue }
                return
                    "\(task.displayName) uses the volume \(volume) on \(place.hostname) too; stop it first"
            }
        }
        return nil
    }
}

extension Home.Place {
    /// Without the bind mounts.
    package var namedVolumes: [String] { volumes.filter { $0.first != "/" } }
}
