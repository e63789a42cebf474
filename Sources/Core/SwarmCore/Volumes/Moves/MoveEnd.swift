/// A node's end of a move: it decides what each request of the `Mover` does to the disk.
///
/// The driver looks at the volumes before each request, carries out the steps in their order, and
/// starts no task on these volumes during `install`. It may stop after any step: the source is
/// only read, and the target has the mark `unfinished` before its first rename.
package struct MoveEnd: Sendable {
    /// What both ends know of the move.
    package struct Order: Hashable, Sendable, Codable {
        package var id: UInt64
        /// The volumes, as the source has to find them.
        package var claims: [VolumeClaim]
        package var generation: UInt64
        /// The ids of the tasks that may still use them.
        package var tasks: [String]
        /// Whether the tasks have stopped; before that, the ends only check the move.
        package var isStopped: Bool
        /// The paths that the tasks mount.
        package var bindSources: [String]
        /// Whether data on the target may be set aside.
        package var replaces: Bool
        /// Only 0.4.0 reads it; without it, that release would use SHA-256.
        package var checksum: Checksum?
    }

    /// How both ends sum up a volume.
    package enum Checksum: String, Hashable, Sendable, Codable {
        /// AES-GMAC, which is several times faster than SHA-256 on most processors.
        case gmac
    }

    /// What the source has to copy.
    package struct Offer: Hashable, Sendable, Codable {
        /// By volume.
        package var labels: [String: [String: String]] = [:]
        /// An upper limit for all archives together.
        package var bytes: UInt64 = 0
        /// The ids of a container's root under `userns-remap`, such as `200000.200000`.
        package var remapping = ""
    }

    /// The source gets `offer`, `send` and `confirm`, and the target the others.
    package enum Request: Hashable, Sendable, Codable {
        case offer(Order)
        case prepare(Order, Offer)
        case send(String)
        case receive(String)
        case install
        case confirm
    }

    /// The answer to a request.
    package struct Reply: Hashable, Sendable, Codable {
        package var offer: Offer?
        /// The checksum of the volume that was sent or received.
        package var digest: [UInt8] = []
        /// What the operator should know.
        package var notes: [String] = []
        /// Only a manager of 0.4.0 reads it, to choose `Order.checksum`.
        package var checksums: [String]?

        /// An answer that only says that the request is done.
        package init() {}
    }

    /// One of the move's volumes, as it is now.
    package struct Volume: Sendable {
        package var sighting: VolumeSighting
        package var labels: [String: String] = [:]
        /// Whether its files are in the engine's own directory.
        package var isPlain = true
        /// The running containers that mount it, each with the id of its task.
        package var users: [(name: String, task: String)] = []
        /// The size of its archive at most, and a value that each write changes; see `measures`.
        package var bytes: UInt64 = 0
        package var fingerprint = 0

        /// An unused volume.
        package init(_ sighting: VolumeSighting) { self.sighting = sighting }
    }

    /// The machine as it is now.
    package struct Facts: Sendable {
        /// Those of `names` that exist.
        package var volumes: [String: Volume] = [:]
        package var remapping = ""
        /// Those of the order's bind mounts that do not exist.
        package var missingPaths: [String] = []

        /// A machine without volumes.
        package init() {}
    }

    /// One action on a volume.
    package enum Step: Hashable, Sendable {
        case create(String, labels: [String: String])
        /// Remove the copies that are not installed, also those of other moves.
        case discard(String)
        /// Fail unless its disk has this much room.
        case reserve(String, bytes: UInt64)
        /// Send its archive, and compute its checksum.
        case pack(String)
        /// Write an archive beside the volume's contents, and compute the checksum of the result.
        case unpack(String)
        case mark(String, VolumeMark)
        /// Rename its contents into a new volume.
        case setAside(String, as: String)
        /// Rename the unpacked copy into the place of the contents, which must be empty.
        case install(String)
    }

    /// The middle of the name of a volume that has the data which a move has replaced.
    package static let asideInfix = ".replaced-"

    /// The name for the data that is set aside from a volume; `id` is a random number.
    package static func asideName(of volume: String, id: UInt64) -> String {
        "\(volume)\(asideInfix)\(String(id, radix: 16).prefix(8))"
    }

    /// Tells the user where that data is, and how to delete it.
    package static func asideNotice(_ name: String, on hostname: String) -> String {
        "the earlier data on \(hostname) is in the volume \(name); to delete it, run 'docker volume rm \(name)' there"
    }

    /// Nil before the first request.
    package private(set) var order: Order?
    private var fingerprints: [String: Int] = [:]
    private var received: Set<String> = []
    /// What the source may still send.
    private var allowance: UInt64 = 0

    /// An end that has got no request yet.
    package init() {}

    /// The volumes of the move.
    package var names: [String] { order?.claims.map(\.name) ?? [] }

    /// Takes the order of a request, and returns whether the facts need sizes and fingerprints.
    package mutating func measures(for request: Request) -> Bool {
        switch request {
        case .offer(let new), .prepare(let new, _): order = new
        default: break
        }
        if case .offer = request { return true }
        return request == .confirm
    }

    /// What to do for a request, and the reply after that.
    package mutating func plan(
        _ request: Request,
        _ facts: Facts
    ) throws(CallFailure) -> (steps: [Step], reply: Reply) {
        guard let order else { throw .refused("invalid request") }
        for name in names { try checkUnused(facts.volumes[name], order) }
        var reply = Reply()
        reply.checksums = [Checksum.gmac.rawValue]
        switch request {
        case .offer:
            reply.offer = try offer(order, facts)
            return ([], reply)
        case .prepare(_, let offer): return (try prepare(order, for: offer, facts), reply)
        case .send(let name) where names.contains(name) && order.isStopped:
            return ([.pack(name)], reply)
        case .receive(let name) where names.contains(name) && order.isStopped:
            received.insert(name)
            return ([.unpack(name)], reply)
        case .install where received == Set(names):
            let steps = try install(order, facts)
            for case .setAside(_, let name) in steps { reply.notes.append(name) }
            return (steps, reply)
        case .confirm:
            for name in names where facts.volumes[name]?.fingerprint != fingerprints[name] {
                throw .refused("the volume \(name) has changed during the copy")
            }
            return ([], reply)
        default: throw .refused("invalid request")
        }
    }

    /// Counts a part of an archive, so that no source can fill the disk.
    package mutating func receive(bytes: Int) throws(CallFailure) {
        guard bytes <= allowance else {
            throw .refused("the source sends more than it has offered")
        }
        allowance -= UInt64(bytes)
    }

    private func checkUnused(_ volume: Volume?, _ order: Order) throws(CallFailure) {
        guard let volume else { return }
        guard volume.isPlain else {
            throw .refused(
                "the volume \(volume.sighting.name) has a driver or options of its own; copy it yourself, and use --no-copy"
            )
        }
        guard let other = volume.users.first(where: { !order.tasks.contains($0.task) }) else {
            return
        }
        throw .refused(
            "the container \(other.name) uses the volume \(volume.sighting.name); stop it first"
        )
    }

    private mutating func offer(_ order: Order, _ facts: Facts) throws(CallFailure) -> Offer {
        var offer = Offer(remapping: facts.remapping)
        for claim in order.claims {
            guard let volume = facts.volumes[claim.name] else {
                throw .refused("it has no volume \(claim.name)")
            }
            if case .differs(let how) = claim.verdict(on: volume.sighting) {
                throw .refused("the volume \(claim.name) \(how)")
            }
            offer.labels[claim.name] = volume.labels
            offer.bytes += volume.bytes
            fingerprints[claim.name] = volume.fingerprint
        }
        return offer
    }

    private mutating func prepare(
        _ order: Order,
        for offer: Offer,
        _ facts: Facts
    ) throws(CallFailure) -> [Step] {
        guard facts.remapping == offer.remapping else {
            throw .refused(
                "its engine has another userns-remap than the source's, so the owners would be wrong"
            )
        }
        if let path = facts.missingPaths.first {
            throw .refused(
                "the task mounts \(path), which is missing there; bind mounts are not copied"
            )
        }
        try checkReplaceable(order, facts)
        (allowance, received) = (offer.bytes, [])
        return names.filter { facts.volumes[$0] == nil }.map {
            .create($0, labels: offer.labels[$0] ?? [:])
        }
            + names.map { .discard($0) } + names.prefix(1).map { .reserve($0, bytes: offer.bytes) }
    }

    private func checkReplaceable(_ order: Order, _ facts: Facts) throws(CallFailure) {
        for case let volume? in names.map({ facts.volumes[$0]?.sighting }) {
            if volume.mark?.generation ?? 0 > order.generation {
                throw .refused(
                    "the volume \(volume.name) has a later mark than the managers know; try again in a minute"
                )
            }
            if volume.isEmpty || order.replaces || volume.mark?.isBarred == true { continue }
            throw .refused(
                "the volume \(volume.name) has data there; --replace sets it aside, and --no-copy starts the task on it"
            )
        }
    }

    private func install(_ order: Order, _ facts: Facts) throws(CallFailure) -> [Step] {
        try checkReplaceable(order, facts)
        var steps: [Step] = order.claims.map {
            .mark(
                $0.name,
                VolumeMark(.unfinished, data: $0.mark.data, generation: order.generation)
            )
        }
        for name in names {
            if facts.volumes[name]?.sighting.isEmpty == false {
                steps.append(.setAside(name, as: Self.asideName(of: name, id: order.id)))
            }
            steps.append(.install(name))
        }
        return steps
    }
}
