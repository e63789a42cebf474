import DequeModule

extension Scheduler {
    /// Carries out the verdicts of `DataPlacer`; the other rules place the tasks that it leaves alone.
    mutating func placeAtData(_ service: Shared<Service>, _ number: Int, _ turn: inout Turn) {
        let slots = turn.state.volumes.slots(of: service.value.name)
        for group in services[number].groups {
            guard let template = group.tasks.first?.task.value.template else { continue }
            let user = VolumeUser(service, template, in: turn.state)
            let hasData = !user.sources.isEmpty || !slots.isEmpty
            guard hasData || group.hasOrigins else { continue }
            var request = DataPlacer.VolumeRequest(
                user: user,

                filter: NodeFilter(turn.needs(of: template, strategy))
            )
            let (weight, generic) = (TaskWeight(template), request.filter.needs.generic)
            // The other rules cannot place more tasks than this in one turn.
            var room = turn.max
            for waiting in group.tasks {
                if turn.isFull || room == 0 { break }
                let task = waiting.task
                if turn.needsNoNode(task.id) { continue }
                let placer = DataPlacer(nodes: nodes, counts: services[number].tasks)
                let uses = slots[task.value.slot] ?? SortedMap()
                var verdict = placer.verdictAtContainer(for: task, uses, &request, &turn)
                if hasData, !verdict.isWaiting,
                    case let atData = placer.verdict(for: task, uses, &request, &turn),
                    !atData.isOpen
                {
                    verdict = atData
                }
                switch verdict {
                case .anyNode:
                    if task.value.slot > 0 { room -= 1 }
                    if task.value.reason?.code != .noNodeFits { services[number].rest = nil }
                    continue
                case .place(let node):
                    let claims = generic.isEmpty ? [] : nodes.loads[node].claim(generic) ?? []
                    give(
                        task.id,
                        Gift(service: number, node: node, weight: weight, claims: claims),
                        &turn
                    )
                case .wait(let code, let text) where task.value.reason?.has(text) != true:
                    turn.commands.append(
                        .explain(.task(task.id), Reason(code, text, since: turn.time))
                    )
                case .wait, .nextTurn: break
                }
                turn.handled.insert(task.id)
            }
        }
    }
}
