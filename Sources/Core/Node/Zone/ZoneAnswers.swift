package import Base
package import Names

/// All that a manager's answers for the zone for clients outside follow from.
package struct ZoneAnswers: Hashable, Sendable {
    enum Standing {
        case informed
        /// It has no leader, and has just lost a node.
        case unsure
        case cutOff
    }

    /// The configuration.
    package let settings: ZoneSettings
    /// Where the manager listens.
    package let address: SocketEndpoint
    let facts: ZoneFacts
    /// Those of the live nodes; nil if the manager knows nothing of them.
    var notes: [IPAddress: GossipNote]?
    var standing = Standing.informed

    /// Whether a name that `records` lacks does not exist; otherwise it gets SERVFAIL.
    package var isComplete: Bool { standing == .informed }

    /// All names with their records.
    package var records: [DomainName: [RecordSet]] {
        let all = notes.map { SwarmZone(facts, notes: $0).records } ?? [:]
        return isComplete ? all : all.filter { !$0.value.isEmpty }
    }

    /// The zone for a name server whose tables have this seed.
    package func zone(seed: UInt64, compiler: RecordCompiler) -> AuthoritativeZone {
        AuthoritativeZone(
            apex: settings.zone,
            names: records,
            isComplete: isComplete,
            seed: seed,
            compiler: compiler
        )
    }

    /// Why a name gets its answer.
    package func reasons(for name: DomainName) -> [(what: String, detail: String)] {
        let doubt: String? =
            switch standing {
            case .informed: nil
            case .unsure: "it has no quorum and has just lost a node, so it denies no name"
            case .cutOff where notes == nil:
                "it has reached too few nodes since its start, so it has no answers"
            case .cutOff:
                "it reaches too few nodes, so it keeps its last answers and denies no name"
            }
        return (doubt.map { [("manager", $0)] } ?? [])
            + (notes.map { SwarmZone(facts, notes: $0).reasons(for: name) } ?? [])
    }
}
