import ClusterPort
import JSONWire
import Node
import OpenSSL
import SwarmCore
import Waiting

/// `waggle setup --join`.
extension WayIn {
    /// How long a node waits for a manager of which it sees nothing.
    private static let patienceSeconds = 180

    func join(_ token: JoinToken, at manager: String) async throws {
        if let root = try directory?.file("certificates/swarm-root-ca.crt"),
            SHA256.hash(root.span) == token.digest
        {
            throw SetupPlan.failure(
                "the token belongs to Docker's swarm",
                "use the one that 'waggle import save' printed"
            )
        }
        let host = Self.host(of: manager)
        var record = try await record(
            MoveRecord(
                isBack: false,
                own: machine,
                coordinator: .init(id: manager, name: host, address: host),
                secrets: ["\(token)"]
            )
        )
        if await isInSwarm {
            SetupCommand.say("This node is in a swarm already.")
            if !record.hasBegun { record.progress.phase = .switched }
        }
        guard
            try await command.agrees(
                to: record,
                { (try await plan(), try await consequences().all) },
                then: ["join the swarm at \(manager)"]
            )
        else { return }
        if !record.hasBegun { try await wait(for: manager, token, orDocker: true) }
        let isRepeated = record.hasBegun
        try await CutOverDriver(record, in: directory?.root).run {
            JoinCall.listener(at: manager, for: token) == .manager
        } step: { step, facts in
            // Without a roll call, Docker's swarm may go on replacing tasks until this node has parked it.
            if step == .stop, facts["frozen"] == nil {
                return (try? await perform(step, facts)) ?? [:]
            }
            if step == .change, isRepeated { await reportLateDeploys(facts) }
            let new = try await perform(step, facts)
            if step == .change, await !isInSwarm {
                try await wait(for: manager, token, orDocker: false)
                var body = try addresses()
                (body["RemoteAddrs"], body["JoinToken"]) = ([.string(manager)], .string("\(token)"))
                try await waggle.docker("POST", ["swarm", "join"], body)
            }
            return new
        }
        sayDone()
    }

    /// This manager may have taken writes that the first one has not seen.
    private func reportLateDeploys(_ facts: CutOverDriver.Facts) async {
        guard let directory, directory.isOfManager else { return }
        var now = try? LateDeploys(in: directory, unlockKey: "")
        if now == nil, let engine { now = try? await LateDeploys(at: engine.api) }
        LateDeploys.report(now?.names(since: facts) ?? [])
    }

    private func wait(for manager: String, _ token: JoinToken, orDocker: Bool) async throws {
        var listener = JoinCall.Listener.nothing
        try await awaitNothingMissing(seconds: Self.patienceSeconds) {
            listener = await onThread { JoinCall.listener(at: manager, for: token) }
            return switch listener {
            case .manager, .otherSwarm: nil
            case .otherProgram: orDocker ? nil : "dockerd still answers at \(manager)"
            case .nothing: "no manager answers at \(manager): it refuses the connection"
            case .unknown(let why): "no manager answers at \(manager): \(why)"
            }
        }
        if listener == .otherSwarm {
            throw SetupPlan.failure(
                "\(manager) is a manager of another swarm than the token's",
                "take both from the same 'waggle import save'"
            )
        }
    }
}
