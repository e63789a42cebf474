/// Why a slot or a service falls short, before it is put into a sentence.
///
/// The tables here give each status its delay, and each kind of trouble its words and its fix.
struct Trouble: Hashable {
    let kind: Shortfall.Kind
    /// Empty if the cause is unknown.
    let detail: String
    /// What to do, if the kind's usual fix does not say it.
    var fix: String?

    init(_ kind: Shortfall.Kind, _ detail: String, fix: String? = nil) {
        self.kind = kind
        self.detail = detail
        self.fix = fix
    }
}

extension SlotStatus {
    /// How long a slot may have this status before that is a problem; nil if it never is.
    ///
    /// Managers see neither the progress of a pull nor the health check of an image.
    func delay(for service: Service) -> Duration? {
        let period = service.spec.task.container?.healthCheck?.startPeriod ?? .zero
        return switch self {
        case .healthy, .waiting(.move): nil
        case .unhealthy, .failed, .stopped, .completed, .waiting(.placement), .waiting(.data): .zero
        case .paused, .lost, .restarting, .waiting(.order), .waiting(.node), .waiting(.nextStep):
            Shortfall.patience
        case .waiting(.transfer), .waiting(.pull): UpdateProgress.progressMax
        case .starting: UpdateProgress.progressMax + min(max(period, .zero), .seconds(86_400))
        case .stopping, .waiting(.predecessor): service.stopLimit
        }
    }
}

extension Shortfall.Kind {
    /// What one task does, and what several do.
    var verb: (one: String, several: String) {
        switch self {
        case .crashing: ("keeps ending", "keep ending")
        case .rejected: ("cannot start", "cannot start")
        case .unhealthy: ("fails its health check", "fail their health check")
        case .stopped: ("has ended, and is not restarted", "have ended, and are not restarted")
        case .unplaced, .data, .order: ("waits", "wait")
        case .node, .update, .job, .unknown, .paused, .permission, .port, .name:
            ("does not run", "do not run")
        }
    }

    /// What to do for the service with this name.
    func fix(for name: String) -> String {
        switch self {
        case .unhealthy: "correct the program or its healthcheck; see 'docker service logs \(name)'"
        case .crashing, .job: "see 'docker service logs \(name)'"
        case .rejected:
            "correct its image, credentials or mounts with 'docker service update \(name)'"
        case .stopped:
            "see 'docker service logs \(name)', then run 'docker service update --force \(name)'"
        case .unplaced: "change the service, or add a node that fits"
        case .data: "see 'waggle volume ls'"
        case .order: "start that service, or change the label \(ServiceLabel.after)"
        case .node: "repair that node, or drain it"
        case .update: "deploy a correction, or run 'docker service rollback \(name)'"
        case .unknown, .paused, .permission, .port, .name:
            "see 'docker service ps --no-trunc \(name)', and the log of its node"
        }
    }
}

extension ContainerSpec {
    /// Nil if only the image can tell.
    package var hasHealthCheck: Bool? { healthCheck?.test.first.map { $0 != "NONE" } }
}

extension SlotStatus {
    /// Says of a task that stays `starting` no more than is known.
    package static func slowStart(hasHealthCheck: Bool?) -> String {
        switch hasHealthCheck {
        case true?: "has not passed its health check"
        case false?: "has not started"
        case nil: "has not started, or has not passed a health check of its image"
        }
    }
}
