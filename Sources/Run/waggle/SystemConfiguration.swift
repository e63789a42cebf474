import JSONWire
import LinuxSystem

/// The configuration file that `waggle.service` starts the daemon with.
enum SystemConfiguration {
    static let path = "/etc/waggle/waggle.json"
    /// Enough for a configuration with the maximum number of endpoints.
    static let bytesMax = 64 << 20

    /// Null if the file is missing, unreadable or no JSON; the daemon is the one to report that.
    static func read() -> JSONValue {
        guard let bytes = try? TextFile.bytes(path: path, bytesMax: bytesMax) else { return .null }
        return (try? JSONValue(parsing: bytes)) ?? .null
    }
}
