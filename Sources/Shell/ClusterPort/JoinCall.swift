import Base
import ClusterWire
import DequeModule
import LinuxSystem
import OpenSSL
package import Raft
package import SwarmCore
import Synchronization

/// What a node gets when it joins a swarm.
package struct JoinedNode: Sendable {
    package let identity: PortIdentity
    package let cluster: ClusterID
    package let node: NodeID
    /// The address of this machine's end of the connection.
    package let address: String
    /// The manager that took the node, such as `10.0.0.1:2377`.
    package let manager: String
}

/// Joins a swarm, as `docker swarm join` asks for, and its managers' log.
package enum JoinCall {
    static let defaultPort: UInt16 = 2377
    /// The pause before a manager that has no leader yet is asked again.
    private static let pauseMilliseconds: UInt64 = 200

    /// Asks managers for a place in their swarm until one gives it.
    ///
    /// `managers`: addresses such as `10.0.0.1:2377`. `limit`: the time for all attempts.
    /// `family`: that of the node's data path address; nil if that is the one which reaches the manager.
    ///
    /// Throws: `JoinFault`, which says what to do.
    package static func join(
        managers: [String],
        token: String,
        availability: NodeSpec.Availability = .active,
        family: String? = nil,
        encryptionProblem: String = "",
        within limit: Duration
    ) async throws -> JoinedNode {
        guard let digest = JoinToken(token) else { throw JoinFault.token }
        // The same request in each attempt: a manager that has answered it gives the same answer.
        let key = try PrivateKey()
        var request = JoinRequest()
        request.request = try CertificateRequest(for: key).pem()
        request.token = token
        request.availability = availability
        request.encryptionProblem = encryptionProblem
        return try await ask(managers, within: limit) { [request] call throws(JoinFault) in
            var request = request
            request.family = family ?? call.endpoint.address.family
            return try call.join(request, digest, key)
        }
    }

    /// Asks for a place in the managers' log, which a node with a manager's certificate needs.
    ///
    /// `offer`: the address at which other managers reach this one; its raft id is 0. Each call that
    /// succeeds gives another place.
    ///
    /// Throws: as `join`.
    package static func enlist(
        _ identity: PortIdentity,
        managers: [String],
        as offer: ManagerStatus,
        within limit: Duration
    ) async throws -> (RaftID, ClusterIdentity) {
        try await ask(managers, within: limit) { call throws(JoinFault) in
            try call.enlist(identity, offer)
        }
    }

    /// Asks managers until one has an answer.
    private static func ask<Answer: Sendable>(
        _ managers: [String],
        within limit: Duration,
        _ question: @escaping @Sendable (ManagerCall) throws(JoinFault) -> Answer
    ) async throws -> Answer {
        let milliseconds = UInt64(max(0, limit / .milliseconds(1)))
        let deadline = Clock.now().advanced(milliseconds: milliseconds)
        let cancellation = JoinCancellation()
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                do throws(SystemError) {
                    // The calls below block.
                    _ = try PinnedThread(name: "waggle-join") {
                        let result = Result { try ask(managers, deadline, cancellation, question) }
                        continuation.resume(with: result)
                    }
                } catch { continuation.resume(throwing: error) }
            }
        } onCancel: {
            cancellation.isSet.store(true, ordering: .relaxed)
        }
    }

    private static func ask<Answer>(
        _ managers: [String],
        _ deadline: Moment,
        _ cancellation: JoinCancellation,
        _ question: (ManagerCall) throws(JoinFault) -> Answer
    ) throws(JoinFault) -> Answer {
        while true {
            var fault = JoinFault.noManager
            var others = Deque(managers)
            // Two managers may each name the other, so each one is asked once before the pause.
            var asked: Set<String> = []
            while let manager = others.popFirst() {
                if !asked.insert(manager).inserted { continue }
                // A manager that is silent leaves time for the others.
                let left = deadline.milliseconds(since: Clock.now())
                let share = left / UInt64(others.count + 1)
                let limit = Clock.now().advanced(milliseconds: share)
                do throws(JoinFault) {
                    return try question(
                        ManagerCall(manager, until: limit, port: defaultPort, cancellation)
                    )
                } catch {
                    // Only the leader refuses, so no other manager has a better answer.
                    if case .refused = error { throw error }
                    if case .clock = error { throw error }
                    if case .postponed(_, let leader) = error, !leader.isEmpty {
                        others.prepend(leader)
                    }
                    // One that will have an answer counts for more than one that is silent.
                    if !fault.isPassing || error.isPassing { fault = error }
                }
            }
            let next = Clock.now().advanced(milliseconds: pauseMilliseconds)
            guard fault.isPassing, next < deadline else { throw fault }
            JoinTalk.pause(until: next)
        }
    }
}

/// Set when the caller no longer waits, so that no manager is asked afterwards.
final class JoinCancellation: Sendable {
    let isSet = Atomic(false)

    func check() throws(JoinFault) {
        if isSet.load(ordering: .relaxed) { throw .refused("the request was cancelled") }
    }
}

/// Why a node could not join a swarm, and what its operator can do.
package enum JoinFault: Error, Hashable, CustomStringConvertible {
    case noManager
    case token
    case address(String)
    /// Nobody answers there; the second text says how the attempt ended.
    case silent(String, String)
    /// Another program answers.
    case foreign(String)
    /// The manager is not in the swarm of the token.
    case digest(String)
    case clock(String)
    /// The manager has not taken the node; the text is its answer.
    case refused(String)
    /// The manager cannot take the node yet, or names the one that can.
    case postponed(String, leader: String = "")

    /// Whether another attempt may succeed.
    var isPassing: Bool { if case .postponed = self { true } else { false } }

    package var description: String {
        switch self {
        case .noManager: "no manager address; specify one such as 10.0.0.1:2377"
        case .token:
            "invalid join token: it is not complete; copy it from \"docker swarm join-token"
                + " worker\" on a manager"
        case .address(let manager):
            "invalid manager address \"\(manager)\": expected HOST:PORT"
        case .silent(let manager, let reason):
            "no manager answers at \(manager): \(reason); check the address, and that firewalls let"
                + " its port through"
        case .foreign(let manager):
            "\(manager) does not speak Waggle's protocol; Waggle cannot join a swarm of Docker's own swarm mode"
                + " only"
        case .digest(let manager):
            "remote CA does not match fingerprint: \(manager) is not a manager of the join token's"
                + " swarm; take address and token from the same manager"
        case .clock(let manager):
            "the certificates of \(manager) are not valid at this machine's time; set the clocks of"
                + " both right"
        case .refused(let reason): reason
        case .postponed(let reason, let leader):
            leader.isEmpty
                ? reason
                : "\(reason) at \(leader), and gave no answer; check that it can be reached"
        }
    }
}
