import LinuxSystem
package import Base
package import DockerWire
package import HTTPAPI
package import JSONWire
import Names
import Node
package import SwarmCore
import Synchronization
import Waiting

/// Drives the `ZoneKeeper` while the configuration has a zone for clients outside.
package final class ZoneService: Sendable {
    private let keeper = Mutex<ZoneKeeper?>(nil)
    /// Counts the keeper's inputs.
    private let inputs = Watched(0)

    /// Begins without a zone.
    package init() {}

    /// Empty unless clients cannot reach the zone.
    package var problems: [Problem] {
        keeper.withLock { $0?.problem }.map { [Problem(.zone, $0)] } ?? []
    }

    /// Follows the configuration until its task is cancelled.
    package func run(on node: NodeRuntime) async {
        let machine = node.machine
        await withNewest(of: machine.zoneSettings(), isSame: ==) { [self] settings in
            keeper.withLock { $0 = settings.map { ZoneKeeper($0) } }
            await serve(nil, machine)
            guard settings != nil else { return }
            await withDiscardingTaskGroup { group in
                group.addTask { await self.followManager(of: node) }
                group.addTask {
                    for await (all, isIsolated) in machine.members() {
                        self.post(.members(all, isIsolated: isIsolated))
                    }
                }
                await drive(node)
            }
        }
    }

    private func post(_ input: ZoneKeeper.Input) {
        keeper.withLock { $0?.handle(input, at: Clock.now()) }
        inputs.change { $0 += 1 }
    }

    private func followManager(of node: NodeRuntime) async {
        let changes = node.driver.published.values().map {
            ($0.manager, $0.phase.activeMember?.host)
        }
        await withNewest(of: changes, isSame: { $0.0 === $1.0 && $0.1 == $1.1 }) { [self] current in
            guard case (let manager?, let address?) = current else { return }
            for await standing in manager.standings() {
                post(
                    .manager(
                        standing.map {
                            .init(node: manager.node, address: address, state: $0, hasLeader: $1)
                        }
                    )
                )
            }
            post(.manager(nil))
        }
    }

    private func drive(_ node: NodeRuntime) async {
        while !Task.isCancelled {
            let seen = inputs.value
            keeper.withLock { _ = $0?.wakeIfDue(at: Clock.now()) }
            while let output = keeper.withLock({ $0?.next() }) {
                switch output {
                case .confirm:
                    post(.confirmed(await node.manager?.current(isWriting: true)?.applied))
                case .serve(let answers): await serve(answers, node.machine)
                }
            }
            let due = keeper.withLock { $0?.nextWake?.moment } ?? .distantFuture
            await inputs.wait(until: due) { $0 != seen }
        }
    }

    private func serve(_ answers: ZoneAnswers?, _ machine: any Machine) async {
        do {
            try await machine.serve(answers)
            post(.served(failure: nil))
        } catch {
            let advice =
                (error as? SystemError)?.isAddressInUse == true
                ? "free that port, or set dns.external.listen"
                : "set dns.external.listen to an address of this machine"
            post(.served(failure: Complaint("\(error)", fix: advice)))
        }
        machine.announce(isZoneClosed: !problems.isEmpty)
    }

    /// How the zone answers a query; nil for a name outside of it.
    package func report(of name: DomainName, _ type: RecordType) -> ExplainReport? {
        guard let served = keeper.withLock({ $0?.answers }), name.isAtOrBelow(served.settings.zone)
        else {
            return nil
        }
        let names = served.records
        let set = names[name]?.first { $0.type == type }
        let exists = names.keys.contains { $0.isAtOrBelow(name) }
        return ExplainReport(
            name: "\(name)",
            type: "\(type)",
            sandbox: "the zone \(served.settings.zone)",
            steps: [
                .init("server", problems.first?.text ?? "this manager answers at \(served.address)")
            ]
                + served.reasons(for: name).map { .init($0.what, $0.detail) },
            verdict: set != nil
                ? .answer : exists ? .noData : served.isComplete ? .nxDomain : .refused,
            rcode: exists ? "NOERROR" : served.isComplete ? "NXDOMAIN" : "SERVFAIL",
            answers: set.map { set in
                set.data.map { "\(name). \(set.ttl) IN \(type) \($0.text(as: type))" }
            }
                ?? []
        )
    }

    /// The document of `waggle explain` without `--from`.
    package func explanation(of text: String, type: String) throws(DockerFault) -> JSONValue {
        guard let name = try? DomainName(text), let type = RecordType(type == "" ? "A" : type)
        else {
            throw DockerFault(400, "expected a domain name and a record type")
        }
        guard let report = report(of: name, type) else {
            throw DockerFault(
                400,
                "\(name) is not in a zone that this node serves; name the container that asks with --from"
            )
        }
        return report.json
    }
}
