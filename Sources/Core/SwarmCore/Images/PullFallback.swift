package import Base

/// Decides whether a node pulls a project's image, waits for a copy of it, or rejects the task.
package struct PullFallback: Sendable {
    /// What to do for a task whose image the node lacks.
    package enum Action: Hashable, Sendable {
        case pull
        /// With the error of the last pull.
        case wait(String)
        case reject(String)
    }

    /// More attempts would use up a registry's rate limit.
    private static let retryMilliseconds: UInt64 = 30_000

    /// By the digest of the build.
    private var failures: [String: (error: String, retry: Moment, isLost: Bool)] = [:]

    /// Begins without failures.
    package init() {}

    /// Notes a failed pull.
    package mutating func fail(_ build: ImageBuild, _ error: String, at now: Moment) {
        failures = failures.filter { now < $0.value.retry }
        failures[build.digest] = (error, now.advanced(milliseconds: Self.retryMilliseconds), false)
    }

    /// Notes for which builds the leader has found no source.
    package mutating func take(_ survey: ImageCourier.Survey) {
        for digest in survey.lost ?? [] { failures[digest]?.isLost = true }
    }

    /// After a rejection, the next task begins with a pull.
    package mutating func action(for build: ImageBuild, at now: Moment) -> Action {
        guard let failure = failures[build.digest], now < failure.retry else { return .pull }
        guard failure.isLost else { return .wait(failure.error) }
        failures[build.digest] = nil
        return .reject(failure.error)
    }
}
