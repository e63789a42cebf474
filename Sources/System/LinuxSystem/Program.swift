import Base
import CLinux
import Glibc

/// Runs a helper program in the calling thread's namespaces, with text on its standard input.
package enum Program {
    package struct Failure: Error, Hashable, Sendable {
        package let program: String
        /// Exit status, or -1 when it could not be started or was killed.
        package let status: Int32
        /// Its standard error output, at most 2,000 bytes.
        package let message: String

        package init(program: String, status: Int32, message: String) {
            self.program = program
            self.status = status
            self.message = message
        }

        /// Whether it was given up, so that its result is unknown.
        package var isTimeout: Bool { status == -1 && message == Program.timeoutText }

        /// Whether the program is not installed.
        package var isMissing: Bool {
            message == SystemError("posix_spawnp", code: ENOENT).description
        }
    }

    /// How long a program may run unless its caller gives another limit.
    package static let defaultSeconds = 30

    private static let messageBytesMax = 2000
    private static let timeoutText = "it timed out"

    /// Throws: `Failure` unless the program exits with 0 within half a minute.
    package static func run(
        _ program: String,
        _ arguments: [String],
        input: String
    ) throws(Failure) {
        _ = try output(of: program, arguments, input: input)
    }

    /// Returns the program's standard output.
    ///
    /// A program that runs for more than `seconds`, or prints more than `outputBytesMax`, is
    /// killed. Throws: `Failure` unless the program exits with 0.
    package static func output(
        of program: String,
        _ arguments: [String],
        input: String = "",
        outputBytesMax: Int = 1 << 16,
        seconds: Int = defaultSeconds
    ) throws(Failure) -> String {
        try outputs(
            of: program,
            arguments,
            input: input,
            outputBytesMax: outputBytesMax,
            seconds: seconds
        ).output
    }

    /// Like `output`, with the beginning of the standard error output.
    package static func outputs(
        of program: String,
        _ arguments: [String],
        input: String,
        outputBytesMax: Int,
        seconds: Int
    ) throws(Failure) -> (output: String, errors: String) {
        let file = try inputFile(program, input)
        let output = try pipe(program)
        let error = try pipe(program)
        let child = try start(
            [program] + arguments,
            file.raw,
            output.writer.raw,
            error.writer.raw
        )
        _ = consume output.writer
        _ = consume error.writer
        let end = Clock.now().advanced(milliseconds: UInt64(seconds) * 1000)
        var texts: [[UInt8]] = [[], []]
        let complaint: String?
        do throws(SystemError) {
            let watch = try ProcessWatch.open(pid: child)
            complaint = read(
                [output.reader.raw, error.reader.raw, watch.raw],
                into: &texts,
                outputBytesMax,
                until: end
            )
        } catch {
            complaint = error.description
        }
        if complaint != nil { kill(child, SIGKILL) }
        var status: Int32 = 0
        while unsafe waitpid(child, &status, 0) < 0, errno == EINTR {}
        let exit = status & 0x7f == 0 ? (status >> 8) & 0xff : -1
        if exit == 0, complaint == nil {
            return (
                String(decoding: texts[0], as: UTF8.self), String(decoding: texts[1], as: UTF8.self)
            )
        }
        var message = String(decoding: texts[1].prefix(messageBytesMax), as: UTF8.self)
        if exit < 0 {
            message =
                "it was killed by signal \(status & 0x7f)" + (message.isEmpty ? "" : "\n" + message)
        }
        throw Failure(
            program: program,
            status: complaint == nil ? exit : -1,
            message: complaint ?? message
        )
    }

    /// A file in memory: unlike a pipe it takes any length, whatever the program reads of it.
    static func inputFile(
        _ program: String,
        _ input: String
    ) throws(Failure) -> Descriptor {
        let raw = waggle_memory_file()
        if raw < 0 { throw failure(program, SystemError("memfd_create", code: -raw)) }
        let file = Descriptor(owning: raw)
        var rest = Array(input.utf8)[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe write(raw, $0.baseAddress, $0.count)
            }
            if count <= 0 { throw failure(program, .last("write")) }
            rest = rest.dropFirst(count)
        }
        lseek(raw, 0, SEEK_SET)
        return file
    }

    static func start(
        _ words: [String],
        _ input: Int32,
        _ output: Int32,
        _ error: Int32
    ) throws(Failure) -> pid_t {
        var actions = unsafe posix_spawn_file_actions_t()
        unsafe posix_spawn_file_actions_init(&actions)
        defer { unsafe posix_spawn_file_actions_destroy(&actions) }
        unsafe posix_spawn_file_actions_adddup2(&actions, input, 0)
        unsafe posix_spawn_file_actions_adddup2(&actions, output, 1)
        unsafe posix_spawn_file_actions_adddup2(&actions, error, 2)
        // SwiftNIO's sockets are inherited otherwise, and a program that outlives the daemon would
        // keep the next one from listening.
        unsafe waggle_spawn_close_others(&actions)
        let copies = unsafe words.map { unsafe strdup($0) }
        defer { unsafe copies.forEach { unsafe free($0) } }
        var vector = unsafe copies + [nil]
        var child = pid_t()
        let code = unsafe posix_spawnp(&child, words[0], &actions, nil, &vector, environ)
        if code != 0 { throw failure(words[0], SystemError("posix_spawnp", code: code)) }
        return child
    }

    /// Reads both pipes to their ends and waits until the program has ended, which the third
    /// descriptor shows.
    ///
    /// Returns why it stopped before.
    private static func read(
        _ descriptors: [Int32],
        into texts: inout [[UInt8]],
        _ outputBytesMax: Int,
        until end: Moment
    ) -> String? {
        var open = descriptors.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while open.contains(where: { $0.fd >= 0 }) {
            let rest = end.milliseconds(since: Clock.now())
            if rest == 0 { return timeoutText }
            let ready = unsafe poll(&open, nfds_t(open.count), Int32(clamping: rest))
            if ready < 0, errno != EINTR { return SystemError.last("poll").description }
            if ready <= 0 { continue }
            if open[2].revents != 0 { open[2].fd = -1 }
            for place in texts.indices where open[place].fd >= 0 && open[place].revents != 0 {
                let count = unsafe chunk.withUnsafeMutableBytes {
                    unsafe Glibc.read(open[place].fd, $0.baseAddress, $0.count)
                }
                if count < 0, errno == EINTR { continue }
                if count <= 0 {
                    open[place].fd = -1
                } else if place == 0, texts[0].count + count > outputBytesMax {
                    return "it printed more than \(outputBytesMax) bytes"
                } else if place == 0 || texts[1].count < messageBytesMax {
                    texts[place] += chunk[..<count]
                }
            }
        }
        return nil
    }

    struct Pipe: ~Copyable {
        var reader: Descriptor
        var writer: Descriptor
    }

    static func pipe(_ program: String) throws(Failure) -> Pipe {
        var ends: [Int32] = [-1, -1]
        let code = unsafe waggle_pipe(&ends)
        if code != 0 { throw failure(program, SystemError("pipe2", code: -code)) }
        return Pipe(reader: Descriptor(owning: ends[0]), writer: Descriptor(owning: ends[1]))
    }

    private static func failure(_ program: String, _ error: SystemError) -> Failure {
        Failure(program: program, status: -1, message: error.description)
    }
}
