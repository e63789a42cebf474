package import Base

extension NodeSession {
    package enum Input: Sendable {
        /// What managers should know of the node.
        case described(NodeDescription)
        /// Statuses for the managers; the number comes back in `settled`. A later report replaces
        /// one that is not settled.
        case report(UInt64, [TaskStatusReport])
        /// All containers outside of services that the node wants on attachable networks.
        ///
        /// `assign` brings a task for each, with an address, or rejected and with the reason.
        case attached([AttachmentRequest])
        /// The manager's machine answers, and the TLS handshake begins.
        case reached
        /// The connection is there, and the manager's certificate is right.
        case opened
        case received(DispatchMessage)
        /// The connection ended, or there was none; the text says why. Not after `close`.
        case closed(Complaint)
        /// The node's certificate, with the part of its validity that is over; negative before it.
        case certified(age: Duration, lifetime: Duration)
        /// This machine's clock was set forward, or back.
        case clockSet(by: Duration)
        /// A certificate request, as `renew` asked for.
        case requested([UInt8])
        /// Ask the leader to pass on a call of this node's manager.
        case requestCall(CallID, CallRequest)
        /// A task waits for `drained` before it stops.
        case drain(TaskID)
        /// This node sends no new connections to a task that is `leaving`.
        case confirm(TaskID)
        /// Try this manager next, unless there is a session.
        case prefer(String)
        /// The node leaves the swarm.
        case leave
        /// The daemon stops; the session ends once the manager has read everything.
        case close
    }

    package enum Output: Sendable {
        /// Connect to a manager, such as `10.0.0.1:2377`, or take one of the `EarlierAttempts`.
        case connect(String)
        /// Connect to the leader through another manager.
        case detour(to: String, through: String)
        case send(NodeMessage)
        /// Close the connection once everything before was sent, and pass in no more of it.
        case close
        case welcome(Welcome)
        case assign(AssignmentChange)
        /// Managers have applied or refused each status of the report.
        case settled(UInt64)
        /// Managers may have replaced the node's tasks, so their names are drained, until false.
        case isolated(Bool)
        /// Make a certificate request for a new key, or for the old one if the certificate has
        /// expired.
        case renew(keepsKey: Bool)
        /// Keep the new certificate, and use it for the next connection.
        case renewed([UInt8])
        /// The node is no member any more; the text says why.
        case removed(String)
        /// Answer a call on a connection of its own.
        case answerCall(CallID, CallRequest, to: String)
        /// Pass in `confirm` once this node sends no new connections to the task.
        case leaving(LeavingTask)
        /// No node is left to wait for; `isConfirmed` is false if some could not be asked.
        case drained(TaskID, isConfirmed: Bool)
        /// Why there is no session, for the operator; nil once there is one.
        case trouble(Complaint?)
    }

    package enum WakeReason: Hashable, Sendable {
        case connect
        case beat
        case silence
        case renewal
    }

    enum Rules {
        /// The pause in milliseconds after a first failure; it doubles with each further one.
        static let pauseMin: UInt64 = 100
        static let pauseMax: UInt64 = 8_000
        /// The longest pause while managers answer that none of them leads, since one will soon.
        static let leaderlessMax: UInt64 = 1_000
        /// How often in a row a node goes at once where a manager sends it.
        ///
        /// Two managers may each name the other for a moment.
        static let hopsMax = 2
        /// For so many milliseconds the leader has to be out of reach before a detour.
        ///
        /// Other managers name a leader that has died for less than that.
        static let detourMilliseconds: UInt64 = 3_000

        /// Calls that wait for a session.
        static let callsMax = 1_000
        /// The time in milliseconds from one attempt to the next while no manager can be reached.
        ///
        /// When the network is back, a node has to stop within a second what was replaced. An
        /// attempt on a dead network costs managers nothing. TCP alone would repeat it after
        /// one, three and seven seconds. A distant manager answers later: see `EarlierAttempts`.
        static let reachMilliseconds: UInt64 = 250
        /// The time in milliseconds for the TLS handshake, and again for the manager's answer.
        static let answerMilliseconds: UInt64 = 10_000
        /// Periods without an answer after which a connection counts as lost.
        static let silentPeriods = 2
        /// Tenths of a period without an answer after which the node is isolated.
        ///
        /// Managers replace its tasks after 30.
        static let isolatedTenths = 24
        /// The same once the last leader has resigned; the next one waits for 60 from its start.
        static let leaderlessTenths = 44
        /// The pause in milliseconds before a renewal is tried again; it doubles up to an hour.
        static let renewalMin: UInt64 = 60_000
        static let renewalMax: UInt64 = 3_600_000
        /// The pause in a new session, in which the leader may ask for the renewal itself.
        static let renewalResume: UInt64 = 500
    }
}
