import ComposeWire
import FoundationEssentials
import ArgumentParser
import JSONWire
import LinuxSystem
import Terminal

/// The configuration file that `waggle.service` starts the daemon with.
enum SystemConfiguration {
    static let path = "/etc/waggle/waggle.json"
    /// Enough for a configuration with the maximum number of endpoints.
    static let bytesMax = 64 << 20

    /// Reads this or dockerd's configuration; null if the file is missing or empty.
    static func read(at path: String = path) throws(CommandFailure) -> JSONValue {
        do {
            let text = try TextFile.text(ifAny: path, bytesMax: bytesMax) ?? ""
            let limits = JSONLimits(bytesMax: bytesMax, keepsLastDuplicate: true)
            return text.allSatisfy(\.isWhitespace)
                ? .null : try JSONValue(parsing: text, limits: limits)
        } catch {
            throw CommandFailure(.failed, what: "", why: "\(path): \(error)")
        }
    }

    /// The file that the installed unit names, which may be another one; nil for none.
    static var unitPath: String? {
        try? DaemonCommand.parse(flags(of: SystemdUnit("waggle.service"))).config
    }

    private static func flags(of unit: SystemdUnit) -> [String] {
        unit["ExecStart"].split(separator: " ").drop { $0 != "daemon" }.dropFirst().prefix {
            $0 != ";"
        }.map { String($0) }
    }

    /// Sets `overlay.outboundIPv6`, and keeps the file's other keys and its mode.
    static func enableOutboundIPv6(at path: String) throws {
        var document = try JSONValue(file: try Console.read(path, bytesMax: bytesMax))
        var overlay = document["overlay"] ?? [:]
        overlay["outboundIPv6"] = true
        document["overlay"] = overlay
        let file = URL(filePath: path).resolvingSymlinksInPath().path
        let kept = try FileManager.default.attributesOfItem(atPath: file).filter {
            [.posixPermissions, .ownerAccountID, .groupOwnerAccountID].contains($0.key)
        }
        try DurableFile.replace(file, with: Array("\(document.indented())\n".utf8))
        try FileManager.default.setAttributes(kept, ofItemAtPath: file)
    }

    /// Reads it with the flags and variables of `waggle.service`, as the daemon does at its start.
    static func check() throws(CommandFailure) {
        let unit = try SystemdUnit("waggle.service")
        let words = flags(of: unit)
        var environment: [String: String] = [:]
        for pair in unit["Environment"].split(separator: " ") where !pair.contains("\"") {
            let halves = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            if halves.count == 2 { environment[String(halves[0])] = String(halves[1]) }
        }
        do {
            // The unit may use variables in its command, which only systemd expands.
            let given = words.isEmpty ? nil : try? DaemonCommand.parse(words)
            let daemon =
                try given ?? DaemonCommand.parse(Console.exists(path) ? ["--config", path] : [])
            try daemon.checkConfiguration(environment: environment)
        } catch {
            throw SetupPlan.failure(
                "Waggle would not start: \(error)",
                "mend that, and run the command again"
            )
        }
    }
}
