package import Base

/// Decides when the daemon reads again what can change without an event, such as a container's addresses.
///
/// Each step reads only a few subjects, so that commands do not wait. Without subjects it never wakes.
package struct ReviewSchedule: Sendable {
    private static let stepMilliseconds: UInt64 = 1_000
    private static let subjectsPerStep = 64

    /// Something to compare with the machine.
    package enum Subject: Hashable, Sendable {
        /// The addresses of a container's endpoint, by its id.
        case endpoint(String)
        /// The rewritten files of a sandbox, by its name.
        case files(String)
        /// The id of a network of the swarm that commands have named.
        case overlay(DomainName)
        /// The addresses from which this machine may ask a listener.
        case machine
    }

    /// The rest of this round.
    private var remaining: [Subject] = []
    /// When to call `takeDue`.
    package private(set) var nextWake: Moment?

    /// Begins without subjects.
    package init() {}

    /// Notes that the registry may have got a subject.
    package mutating func noteChange(at now: Moment) {
        nextWake = nextWake ?? now.advanced(milliseconds: Self.stepMilliseconds)
    }

    /// Returns what to read now.
    package mutating func takeDue(of registry: borrowing Registry, at now: Moment) -> [Subject] {
        guard let due = nextWake, due <= now else { return [] }
        if remaining.isEmpty { remaining = Self.subjects(of: registry) }
        let step = Array(remaining.suffix(Self.subjectsPerStep))
        remaining.removeLast(step.count)
        nextWake = step.isEmpty ? nil : now.advanced(milliseconds: Self.stepMilliseconds)
        return step
    }

    private static func subjects(of registry: borrowing Registry) -> [Subject] {
        var all = registry.endpoints.containerIDs.sorted().map(Subject.endpoint)
        let handmade = registry.sandboxes.values.filter { $0.owner == nil }.sorted {
            $0.name < $1.name
        }
        all += handmade.filter { !$0.files.paths.isEmpty }.map { .files($0.name) }
        if handmade.contains(where: \.place.isExposed) { all.append(.machine) }
        return all + registry.discovery.overlays.keys.sorted().map(Subject.overlay)
    }
}
