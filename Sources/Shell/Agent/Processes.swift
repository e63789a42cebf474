import FoundationEssentials

/// The processes of the machine.
package enum Processes {
    /// Their ids; nil if they cannot be listed.
    package static var all: Set<Int32>? {
        let names = try? FileManager.default.contentsOfDirectory(atPath: "/proc")
        return names.map { Set($0.compactMap { Int32($0) }) }
    }
}
