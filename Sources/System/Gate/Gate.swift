import Base
import Glibc
package import LinuxSystem

/// The program at which a new container waits for its networks; `Program/gate.c` is its source.
package enum Gate {
    /// Where a container's first process is.
    package enum Progress: Hashable, Sendable {
        case waiting
        /// It runs the container's command, or has never been a gate.
        case passed
        case ended
    }

    private static let socketName = "waggle-gate"
    /// The names of the files as which containers have it.
    private static let names = ["docker-init", ".waggle-gate"]
    private static let answerBytesMax = 4_096
    private static let timeoutSeconds: Int32 = 10
    /// How long a process that the engine has just started may need until it listens.
    private static let patienceMilliseconds: UInt64 = 2_000

    /// The executable for this machine's processor; `isInit`: the one that stays as process 1.
    package static func program(isInit: Bool) -> [UInt8] {
        isInit ? GateBytes.supervisor : GateBytes.command
    }

    /// Looks at a container's first process.
    package static func progress(of pid: Int32) -> Progress {
        let text = (try? TextFile.read(path: "/proc/\(pid)/stat", bytesMax: 4_096)) ?? ""
        guard let open = text.firstIndex(of: "("), let close = text.lastIndex(of: ")"), open < close
        else { return .ended }
        // The fields of proc_pid_stat(5), from the second one on.
        let (name, fields) = (text[open..<close].dropFirst(), text[close...].split(separator: " "))
        guard fields.count > 31, !["Z", "X"].contains(fields[1]), let flags = UInt64(fields[7]),
            let ignored = UInt64(fields[31])
        else { return .ended }
        let (isExiting, hasNotExecuted) = (flags & 0x4 != 0, flags & 0x40 != 0)
        if isExiting { return .ended }
        // The engine reports the start before the runtime has executed the gate.
        if hasNotExecuted || name.hasPrefix("runc:[") { return .waiting }
        let isInit = ignored & 1 << UInt64(SIGTTOU - 1) != 0
        return names.contains(String(name)) && !isInit ? .waiting : .passed
    }

    /// Lets a process go on to its command; blocks until it has.
    ///
    /// Returns why the command cannot be started; nil if it runs. Throws ECONNREFUSED if no gate
    /// listens in the process's network namespace.
    package static func open(in pid: Int32) throws(SystemError) -> String? {
        try NetworkNamespace.inside(path: "/proc/\(pid)/ns/net") { () throws(SystemError) in
            let connection = try connect(to: pid)
            _ = try Sockets.send(connection.raw, [1])
            var (answer, buffer) = ([UInt8](), [UInt8](repeating: 0, count: answerBytesMax))
            while answer.count < answerBytesMax {
                let count = try Sockets.receive(
                    connection.raw,
                    into: &buffer,
                    bytesMax: buffer.count
                )
                guard let count else { throw .timedOut("recv @\(socketName)") }
                if count == 0 { break }
                answer += buffer[..<count]
            }
            return answer.isEmpty ? nil : String(decoding: answer, as: UTF8.self)
        }
    }

    private static func connect(to pid: Int32) throws(SystemError) -> Descriptor {
        let end = Clock.now().advanced(milliseconds: patienceMilliseconds)
        while true {
            do {
                return try Sockets.stream(toAbstract: socketName, timeoutSeconds: timeoutSeconds)
            } catch {
                guard error.isRefused, Clock.now() < end, progress(of: pid) != .ended else {
                    throw error
                }
                // The kernel has no event for a socket that begins to listen, so this thread polls.
                usleep(2_000)
            }
        }
    }
}
