import Base
import FoundationEssentials
import LinuxSystem
import Overlay

/// A program that has opened a port of the node.
struct PortHolder: CustomStringConvertible {
    let name: String
    let pid: Int32

    var description: String { "\(name) (pid \(pid))" }

    /// Enough for the sockets of a busy server.
    private static let tableBytesMax = 1 << 26

    /// Looks for the program in the calling thread's network namespace; nil if it hides.
    static func find(_ port: NodePort) -> PortHolder? {
        let files = [port.transport.rawValue, "\(port.transport.rawValue)6"]
        let sockets = Set(files.flatMap { Self.sockets(in: $0, port) })
        if sockets.isEmpty { return nil }
        let manager = FileManager.default
        let processes = (try? manager.contentsOfDirectory(atPath: "/proc"))?.compactMap {
            Int32($0)
        }
        for pid in (processes ?? []).sorted() {
            let folder = "/proc/\(pid)/fd"
            let descriptors = (try? manager.contentsOfDirectory(atPath: folder)) ?? []
            let hasSocket = descriptors.contains { name in
                let target = try? manager.destinationOfSymbolicLink(atPath: "\(folder)/\(name)")
                return target.map { sockets.contains($0) } ?? false
            }
            if !hasSocket { continue }
            let name = try? TextFile.read(path: "/proc/\(pid)/comm", bytesMax: 64)
            return PortHolder(
                name: name?.split(separator: "\n").first.map { "\($0)" } ?? "?",
                pid: pid
            )
        }
        return nil
    }

    /// The sockets with this local port that wait for connections or datagrams, as
    /// `socket:[NUMBER]` (proc(5)).
    private static func sockets(in file: String, _ port: NodePort) -> [String] {
        let path = "/proc/thread-self/net/\(file)"
        let text = (try? TextFile.read(path: path, bytesMax: tableBytesMax)) ?? ""
        let states = port.transport == .tcp ? ["0A"] : ["07", "01"]
        return text.split(separator: "\n").dropFirst().compactMap { line in
            let fields = line.split(separator: " ")
            guard fields.count > 9, states.contains(String(fields[3])),
                let number = fields[1].split(separator: ":").last,
                UInt16(number, radix: 16) == port.number
            else { return nil }
            return "socket:[\(fields[9])]"
        }
    }
}
