import Base
import Gossip
import GossipNode
import HTTPAPI
import LinuxSystem
import Logging

/// The two Lamport clocks of the tables, stored so that the next run starts above them.
///
/// Other nodes would ignore a run with lower times until it had caught up.
struct TableTimes: Hashable, Sendable {
    /// Margin above the last saved times; it is far more than a killed run can have used since,
    /// because runs save them every `TableSync.Rules.savePeriod`.
    private static let unkeptMax: UInt64 = 1 << 20

    var networks: UInt64
    var tables: UInt64
    /// Whether the run sent nothing after saving them.
    var isFinal: Bool

    /// The first times of the next run.
    var next: (networks: LamportTime, tables: LamportTime) {
        let step = isFinal ? 1 : Self.unkeptMax
        return (LamportTime(networks &+ step), LamportTime(tables &+ step))
    }

    static let none = TableTimes(networks: 0, tables: 0, isFinal: true)
}

extension TableTimes {
    init(_ report: TableReport, isFinal: Bool) {
        networks = report.networkTime.value
        tables = report.tableTime.value
        self.isFinal = isFinal
    }
}

/// Saves the tables' clocks, and where some of the members are.
actor TableClocks {
    /// The maximum number of addresses, by which the next start finds the others again.
    private static let membersMax = 8
    /// The saves after which the members are compared in any case.
    private static let membersTurns = 12

    private let files: GossipFiles
    private let node: GossipNode
    private let logger: Logger
    private var kept: TableTimes?

    private var aliveCount = 1
    private var turns = 0

    init(_ files: GossipFiles, _ node: GossipNode, _ logger: Logger) {
        self.files = files

        self.node = node
        self.logger = logger
    }

    /// Saves their current values.
    ///
    /// `isFinal` means that the node sends nothing afterwards.
    func keep(isFinal: Bool) async {
        guard let counts = try? await GossipNode.answer({ self.node.counts($0) }),
            let tables = counts.tables
        else { return }
        await keepMembers(alive: counts.alive)
        let times = TableTimes(tables, isFinal: isFinal)
        if times == kept || kept?.isFinal == true { return }
        do throws(SystemError) {
            try files.keep(times)
            kept = times
        } catch {
            logger.warning("the gossip clocks were not saved", metadata: ["error": "\(error)"])
        }
    }

    /// Members may also have changed their addresses while their number stayed the same.
    private func keepMembers(alive: Int) async {
        turns += 1
        guard alive != aliveCount || turns.isMultiple(of: Self.membersTurns) else { return }
        let members = (try? await GossipNode.answer { self.node.members($0) }) ?? []
        let others = members.filter { $0.state == .alive && !$0.isOwn }.compactMap(\.address)
        let addresses = Array(others.prefix(Self.membersMax))
        do throws(SystemError) {
            // A node that is alone looks for those that it knew last, unless they have left.
            let states = Set(members.filter { !$0.isOwn }.map(\.state))
            if !addresses.isEmpty || states == [.left], addresses != files.members() {
                try files.keep(members: addresses)
            }
            aliveCount = alive
        } catch {
            logger.warning("the gossip members were not saved", metadata: ["error": "\(error)"])
        }
    }
}
