/// What a task needs of its node beyond the usual limits of a container, or what a node allows.
package struct HostAccess: Hashable, Sendable {
    static let devicesKey = "engine.devices"

    private let devices: [String]
    private let security: [SecurityOption]

    /// Nothing by default.
    package init(devices: [String] = [], security: [SecurityOption] = []) {
        (self.devices, self.security) = (devices, security)
    }

    /// What a container needs.
    package init(for container: ContainerSpec) {
        self.init(
            devices: container.devices.map(\.source),
            security: container.security.filter(\.loosens)
        )
    }

    /// Why a node that allows this much cannot run the task, after a word for the node; nil if it can.
    package func refusal(by allowed: @autoclosure () -> HostAccess) -> String? {
        if self == HostAccess() { return nil }
        let allowed = allowed()
        if let device = devices.first(where: { !allowed.devices.contains($0) }) {
            return "has no \(device), or its \(Self.devicesKey) does not allow it"
        }
        return SecurityOption.text(of: security.filter { !allowed.security.contains($0) }).map {
            "does not allow \($0) in engine.security of its waggle.json"
        }
    }

    /// Tells managers what a node allows.
    package func describe(_ description: inout NodeDescription) {
        (description.devices, description.security) = (devices, security)
    }
}

extension NodeDescription {
    var access: HostAccess { HostAccess(devices: devices, security: security) }
}
