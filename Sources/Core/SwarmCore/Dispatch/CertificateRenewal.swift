import Base

/// When the node's certificate has to be renewed.
struct CertificateRenewal {
    /// Between attempts while the certificate is outside its dates, which a manager's clock may cause.
    private static let invalidMilliseconds: UInt64 = 30_000

    private(set) var due = Moment.distantFuture
    /// By this machine's clock; `share`: the age at which it is renewed.
    private var dates: (age: Duration, lifetime: Duration, share: Duration, at: Moment)?
    /// The request that has no answer yet.
    var request: [UInt8]?
    /// Whether that request has the key of the current certificate.
    var keepsKey = false
    /// Whether managers take the node for what it is only with the new certificate.
    var isForRole = false
    /// Whether a manager has refused the last attempt, which is then not repeated early.
    var isRefused = false
    /// Whether the next connection renews the certificate instead of opening a session.
    var isFirst = false
    /// Whether a manager has answered the last request.
    var isAnswered = false
    private var failures: UInt64 = 0

    /// Takes a new certificate; `share`: the thousandths of its validity after which it is renewed.
    mutating func begin(age: Duration, lifetime: Duration, share: Int, at now: Moment) {
        let isNew = isAnswered
        self = CertificateRenewal()
        dates = (age, lifetime, lifetime / 1000 * share, now)
        setClock(by: .zero, at: now)
        // If a new one is due already, the clocks differ, and the manager's decides.
        isFirst = !isNew && age >= lifetime
        if isNew, due <= now {
            due = now.advanced(
                milliseconds: isInvalid(at: now)
                    ? Self.invalidMilliseconds : NodeSession.Rules.renewalMax
            )
        }
    }

    mutating func setClock(by step: Duration, at now: Moment) {
        dates?.age += step
        guard let dates else { return }
        let age = age(at: now)
        let next = age < .zero ? now : now.advanced(by: max(dates.share - age, .zero))
        due = request == nil ? next : min(due, next)
    }

    /// Whether the certificate has expired or is not valid yet.
    func isInvalid(at now: Moment) -> Bool {
        dates.map { age(at: now) < .zero || age(at: now) >= $0.lifetime } ?? false
    }

    private func age(at now: Moment) -> Duration {
        dates.map { $0.age + .milliseconds(now.milliseconds(since: $0.at)) } ?? .zero
    }

    /// Notes an attempt, and when the next one is due without an answer.
    mutating func postpone(at now: Moment) {
        let pause = min(
            NodeSession.Rules.renewalMin << min(failures, 10),
            NodeSession.Rules.renewalMax
        )
        due = now.advanced(milliseconds: isInvalid(at: now) ? Self.invalidMilliseconds : pause)
        failures += 1
        isRefused = false
    }

    /// Repeats a request soon whose answer was lost with the last session.
    ///
    /// The state may have the new certificate already, and then no manager asks for it again.
    mutating func resume(at now: Moment) {
        guard request != nil, !isRefused else { return }
        due = min(due, now.advanced(milliseconds: NodeSession.Rules.renewalResume))
    }
}
