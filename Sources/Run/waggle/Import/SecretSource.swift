import LinuxSystem
import Terminal

/// Where an import gets the values of secrets, besides its file.
enum SecretSource {
    /// One file for each secret; they count before the saved values.
    case directory(String)
    case prompt
    /// Any value, for a trial.
    case standIn

    private static let bytesMax = 500 << 10

    /// Throws: `CommandFailure` with what to do.
    func value(of secret: String, in saved: SavedSwarm) throws(CommandFailure) -> [UInt8] {
        switch self {
        case .standIn: return [0]
        case .directory(let path):
            do {
                return try TextFile.bytes(path: "\(path)/\(secret)", bytesMax: Self.bytesMax)
            } catch {
                if error.isNoSuchFile, let value = saved.value(ofSecret: secret) { return value }
                throw CommandFailure(.failed, what: "", why: "\(error)")
            }
        case .prompt:
            if let value = saved.value(ofSecret: secret) { return value }
            if let line = StandardStream.hiddenLine(after: "Value of the secret \(secret): ") {
                return Array(line.utf8)
            }
            throw CommandFailure(
                .failed,
                what: "",
                why: "no value; specify a directory with --secrets"
            )
        }
    }
}
