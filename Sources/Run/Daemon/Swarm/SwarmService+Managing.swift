import Base
import ClusterPort
import LinuxSystem
import Logging
import Manager
import Raft
import RaftNode
import SwarmCore

/// Makes the node a manager or a worker, as its certificate says.
extension SwarmService {
    /// Between attempts to become a manager.
    private static let retry = Duration.seconds(1)
    /// Time for the leader to give the node a place in the managers' log.
    private static let placeLimit = Duration.seconds(10)

    /// Follows the node's certificate until it is cancelled.
    func follow(_ session: ManagerSession) async {
        var pause = RestartPause(at: Clock.now())
        for await identity in session.identity.values() {
            do {
                switch (identity.role, manager) {
                case (.manager, nil): await becomeManager(session)
                case (.manager, let manager?):
                    if let log = manager.rightLog {
                        await endManager()
                        try settings.folder.removeLog()
                        var member = session.member
                        member.identity = identity
                        begin(try await open(member, log: log))
                        continue
                    }
                    guard let failure = manager.failure else {
                        try manager.renew(identity)
                        continue
                    }
                    await restart(session, after: failure, pause: pause.next(at: Clock.now()))
                case (.worker, let manager):
                    await endManager()
                    session.serve(at: nil)
                    try settings.folder.removeLog()
                    if manager != nil { logger.info("this node is a worker now") }
                }
            } catch {
                logger.error(
                    "the node's new certificate is not used everywhere yet",
                    metadata: ["why": "\(error)"]
                )
            }
        }
    }

    /// Tries until it is done or cancelled; `docker info` has the reason while it is not.
    private func becomeManager(_ session: ManagerSession) async {
        while !Task.isCancelled, session.identity.value.role == .manager {
            do {
                let manager = try await prepareManager(session)
                problem = nil
                if Task.isCancelled { return await Self.onThread { manager.stop() } }
                begin(manager)
                logger.info("this node is a manager now")
                return await renewExpired(manager, session)
            } catch {
                if problem != "\(error)" {
                    logger.error("this node is no manager yet", metadata: ["why": "\(error)"])
                }
                problem = "\(error)"
                // Only a cancellation ends the sleep early.
                try? await Task.sleep(for: Self.retry)
            }
        }
        problem = nil
    }

    /// Starts the manager again, whose log ended by itself, such as on a full disk.
    private func restart(
        _ session: ManagerSession,
        after failure: RaftNodeError,
        pause: Duration
    ) async {
        problem = "\(failure)"
        logger.error("this manager stopped; it is started again", metadata: ["why": "\(failure)"])
        await endManager()
        session.serve(at: nil)
        // Only a cancellation ends the sleep early.
        try? await Task.sleep(for: pause)
        await becomeManager(session)
    }

    /// Issues the certificate of a manager that was off until it expired.
    ///
    /// No other node accepts it, so no other manager can renew it.
    private func renewExpired(_ manager: SwarmManager, _ session: ManagerSession) async {
        let identity = session.identity.value
        if identity.secondsLeft > 0 { return }
        await wait { manager.state.cluster != nil }
        guard let cluster = manager.state.cluster?.value else { return }
        do {
            session.renew(try identity.renewed(by: cluster, at: Clock.unixSeconds()))
        } catch {
            logger.error(
                "this manager's certificate has expired and cannot be renewed",
                metadata: ["why": "\(error)"]
            )
        }
    }

    /// Continues the manager's log, or gets a place in the others' log.
    private func prepareManager(_ session: ManagerSession) async throws -> SwarmManager {
        var member = session.member
        member.identity = session.identity.value
        if settings.folder.hasLog {
            return try await open(member, log: try settings.folder.logIdentity())
        }
        let (id, consensus) = try await JoinCall.enlist(
            member.identity.port,
            managers: session.managers,
            as: ManagerStatus(raftID: RaftID(0), address: member.address),
            within: Self.placeLimit
        )
        return try await open(member, log: .init(raftID: id, consensus: consensus))
    }

    /// Opens a manager's log, or begins one with this identity.
    func open(
        _ member: SwarmFolder.Member,
        log: SwarmFolder.LogIdentity,
        isFounder: Bool = false
    ) async throws -> SwarmManager {
        let (folder, session, logger) = (settings.folder, session, logger)
        let listen = member.listen ?? settings.listen ?? SwarmAddress.standardListener
        return try await Self.onThread {
            Result {
                try SwarmManager(
                    member,
                    log: log,
                    isFounder: isFounder,
                    in: folder,
                    listen: listen,
                    wantLog: { session.value?.wantLog($0, $1, $2) },
                    complain: { logger.warning("\($0)") }
                )
            }
        }.get()
    }

    func begin(_ manager: SwarmManager) {
        session.value?.serve(at: manager.localEndpoint)
        let lock = ManagerLock(manager: manager, folder: settings.folder, logger: logger)
        let reports = ManagerReports(manager: manager, logger: logger)
        let session = session.value
        let work = Task {
            async let following: Void = lock.run()
            async let working: Void = manager.run()
            await reports.run()
            if !Task.isCancelled { session?.reconsider() }
            _ = await (following, working)
        }
        office = Office(manager: manager, work: work)
    }

    func endManager() async {
        guard let office else { return }
        self.office = nil
        office.work.cancel()
        await office.work.value
        await Self.onThread { office.manager.stop() }
    }
}
