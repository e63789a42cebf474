/// A device of the node in a task's container, by `waggle.devices`.
package struct DeviceMapping: Hashable, Sendable {
    package let source: String
    package let target: String
    /// Some of `rwm`.
    package let permissions: String

    /// Reads `SOURCE[:TARGET][:PERMISSIONS]` between commas; nil unless all are valid.
    package static func all(in text: String) -> [DeviceMapping]? {
        let words = text.split { $0 == "," || $0.isWhitespace }
        let all = words.compactMap { DeviceMapping($0) }
        return (1...64).contains(words.count) && all.count == words.count ? all : nil
    }

    private init?(_ text: Substring) {
        var parts = text.split(separator: ":", omittingEmptySubsequences: false).map { String($0) }
        let hasPermissions = parts.count > 1 && parts.last?.first != "/"
        permissions = hasPermissions ? parts.removeLast() : "rwm"
        guard parts.count <= 2, parts.allSatisfy(Self.isPath), parts[0].hasPrefix("/dev/"),
            permissions != "", permissions.allSatisfy("rwm".contains)
        else { return nil }
        (source, target) = (parts[0], parts[parts.count - 1])
    }

    /// Whether a text is an absolute path without detours.
    package static func isPath(_ text: String) -> Bool {
        let names = text.split(separator: "/", omittingEmptySubsequences: false)
        return names.count > 1 && names[0] == ""
            && !names.dropFirst().contains { ["", ".", ".."].contains($0) }
    }
}

extension ContainerSpec {
    /// The value of the label, from the service or else from the container.
    package var deviceList: String? {
        labels[ServiceLabel.taskDevices] ?? labels[ServiceLabel.devices]
    }
    package var devices: [DeviceMapping] { deviceList.flatMap(DeviceMapping.all) ?? [] }
}

extension NodeDescription {
    /// The devices that the node has and allows.
    package var devices: [String] {
        get { self[.devices]?.split(separator: " ").map { String($0) } ?? [] }
        set {
            self[.devices] =
                newValue.isEmpty ? nil : newValue.joined(separator: " ")
        }
    }
}
