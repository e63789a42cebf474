import Base
import FoundationEssentials

/// The devices that tasks may have on this node.
package struct NodeDevices: Sendable {
    /// Managers store the list.
    private static let countMax = 256

    /// Paths of devices or of their directories; a last `*` stands for any end of a name.
    let allowed: [String]

    /// Takes `engine.devices`.
    package init(allowed: [String]) { self.allowed = allowed }

    /// Those that exist now, with the entries of directories.
    package var offered: [String] {
        let found = allowed.flatMap { path -> [String] in
            guard path.last == "*" else {
                return FileManager.default.fileExists(atPath: path)
                    ? [path] + Self.entries(of: path) : []
            }
            let directory = path[..<(path.lastIndex(of: "/") ?? path.startIndex)]
            return Self.entries(of: String(directory)).filter { $0.hasPrefix(path.dropLast()) }
        }
        return Array(Set(found).filter { !$0.contains(" ") }.sorted().prefix(Self.countMax))
    }

    private static func entries(of directory: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).map {
            "\(directory)/\($0)"
        }
    }
}
