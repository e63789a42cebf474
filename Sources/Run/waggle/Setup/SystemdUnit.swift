import LinuxSystem
import Terminal

/// What systemd shows of a unit.
struct SystemdUnit {
    /// Stopping Docker waits for its containers.
    private static let timeoutSeconds = 600

    private let properties: [(name: Substring, value: String)]

    init(_ name: String) throws(CommandFailure) {
        properties = try Self.systemctl(["show", name]).split(separator: "\n").map { line in
            let name = line.prefix { $0 != "=" }
            return (name, String(line.dropFirst(name.count + 1)))
        }
    }

    /// Empty if the unit has no such property.
    subscript(name: String) -> String { properties.first { $0.name == name }?.value ?? "" }

    var exists: Bool { self["LoadState"] == "loaded" }
    var isActive: Bool { ["active", "activating", "reloading"].contains(self["ActiveState"]) }

    /// The addresses of a socket unit, as `ListenStream=` takes them.
    var streams: [String] {
        let suffix = " (Stream)"
        return properties.filter { $0.name == "Listen" && $0.value.hasSuffix(suffix) }
            .map { String($0.value.dropLast(suffix.count)) }
    }

    /// Returns the program's output.
    @discardableResult
    static func systemctl(_ words: [String]) throws(CommandFailure) -> String {
        do throws(Program.Failure) {
            return try Program.output(of: "systemctl", words, seconds: timeoutSeconds)
        } catch {
            let command = (["systemctl"] + words).joined(separator: " ")
            let reason = error.message.split(separator: "\n").first ?? "status \(error.status)"
            throw CommandFailure(.failed, what: "setup", why: "\(command): \(reason)")
        }
    }
}
