import Base
import Journal
import LinuxSystem
import Raft

/// Requests that wait through a change of the leader.
extension RaftNode {
    private static var pause: Duration { .milliseconds(20) }

    /// Proposes an entry again and again, until it is applied or the time is over.
    ///
    /// `entry` is called for each attempt. Its command has to take effect once however often it is
    /// applied. Throws: what `entry` throws, and the `RaftNodeError` of the last attempt; `unknown`
    /// if the time is over and an earlier attempt may still be applied.
    package func propose(
        withinMilliseconds limit: UInt64,
        _ entry: () throws -> [UInt8]
    ) async throws -> [UInt8] {
        let wait = LeaderWait(milliseconds: limit, at: Clock.now())
        var mayBeApplied = false
        while true {
            let bytes = try entry()
            let result = await withCheckedContinuation { continuation in
                propose(bytes) { continuation.resume(returning: $0) }
            }
            guard case .failure(let error) = result, error.isPassing else {
                return try result.get()
            }
            mayBeApplied = mayBeApplied || error == .unknown
            guard goesOn(wait, needsLeader: error != .refused(.noStorage)) else {
                throw mayBeApplied ? RaftNodeError.unknown : error
            }
            // A new leader needs some round trips; a cancellation ends the attempts.
            try await Task.sleep(for: Self.pause)
        }
    }

    /// A state with everything that was committed before; nil without a leader.
    ///
    /// `limit`: how long to ask again once the first attempt has failed.
    package func read(withinMilliseconds limit: UInt64) async -> Machine? {
        var first: LeaderWait?
        while true {
            let result = await withCheckedContinuation { continuation in
                read { continuation.resume(returning: $0) }
            }
            if case .success(let machine) = result { return machine }
            let wait = first ?? LeaderWait(milliseconds: limit, at: Clock.now())
            first = wait
            // A new leader needs some round trips; a cancellation ends the attempts.
            guard status.failure == nil, goesOn(wait, needsLeader: true),
                (try? await Task.sleep(for: Self.pause)) != nil
            else { return nil }
        }
    }

    /// No election helps while disks are full.
    private func goesOn(_ wait: LeaderWait, needsLeader: Bool) -> Bool {
        let status = status
        return wait.goesOn(at: Clock.now(), among: status.membership) {
            needsLeader && status.space == .enough && status.reachable.contains($0)
        }
    }
}

extension RaftNodeError {
    /// Whether another attempt may succeed.
    fileprivate var isPassing: Bool {
        switch self {
        case .refused(.inadmissible), .refused(.tooLarge): false
        case .busy, .refused, .superseded, .unknown: true
        case .stopped, .unreadable, .journal, .system, .damagedAlone, .state, .fault, .halted: false
        }
    }
}
