/// A value of the label `waggle.security`, which means what it does for `docker run`.
package enum SecurityOption: String, CaseIterable, Hashable, Sendable {
    case privileged
    case noNewPrivileges = "no-new-privileges"
    case noSeccomp = "seccomp=unconfined"
    case noAppArmor = "apparmor=unconfined"
    case noSELinux = "label=disable"

    /// Whether a node has to allow it in `engine.security`.
    package var loosens: Bool { self != .noNewPrivileges }

    /// Also reads Docker's other spellings, such as `no-new-privileges:true`.
    package init?(_ text: some StringProtocol) {
        let plain = String(text.map { $0 == ":" ? "=" : $0 })
        self.init(rawValue: plain == "no-new-privileges=true" ? "no-new-privileges" : plain)
    }

    /// Reads options between commas; nil unless all are valid.
    package static func all(in text: String) -> [SecurityOption]? {
        let read = text.split { $0 == "," || $0.isWhitespace }.map { SecurityOption($0) }
        return read.contains(nil) ? nil : allCases.filter { read.contains($0) }
    }

    /// The text that `all` reads; nil for no options.
    package static func text(of options: [SecurityOption]) -> String? {
        options.isEmpty ? nil : options.map(\.rawValue).joined(separator: ",")
    }
}

extension ContainerSpec {
    /// What its service's label asks for.
    package var security: [SecurityOption] {
        labels[ServiceLabel.taskSecurity].flatMap(SecurityOption.all) ?? []
    }
}

extension NodeDescription {
    /// The options that the node allows.
    package var security: [SecurityOption] {
        get { self[.security]?.split(separator: ",").compactMap { SecurityOption($0) } ?? [] }
        set { self[.security] = SecurityOption.text(of: newValue) }
    }
}
