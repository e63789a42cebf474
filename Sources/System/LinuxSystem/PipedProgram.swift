import Glibc
import Synchronization

/// A helper program that reads or writes a stream of any length; dropping it kills the program.
///
/// Its methods block, and one thread may call them at a time.
package final class PipedProgram: Sendable {
    /// `F_SETPIPE_SZ`.
    private static let setPipeSize: Int32 = 1031

    private let name: String
    private let errors: Descriptor
    private let stream: Mutex<Descriptor?>
    /// Nil once it has been waited for.
    private let child: Mutex<pid_t?>

    /// `takesInput`: whether the stream is its standard input, and not its output.
    package init(_ words: [String], takesInput: Bool) throws(Program.Failure) {
        let name = words[0]
        let pipe = try Program.pipe(name)
        let errors = try Program.pipe(name)
        let empty = try Program.inputFile(name, "")
        _ = fcntl(pipe.reader.raw, Self.setPipeSize, 1 << 20)
        // Messages are read at the end, and must not stop it before.
        _ = fcntl(errors.writer.raw, F_SETFL, O_NONBLOCK)
        let (input, output) =
            takesInput ? (pipe.reader.raw, empty.raw) : (empty.raw, pipe.writer.raw)
        let child = try Program.start(words, input, output, errors.writer.raw)
        self.name = name
        self.child = Mutex(child)
        self.errors = errors.reader
        if takesInput { stream = Mutex(pipe.writer) } else { stream = Mutex(pipe.reader) }
    }

    deinit { stop() }

    private var raw: Int32 { stream.withLock { $0?.raw ?? -1 } }

    /// The next bytes of its output, fewer only at the end.
    package func read(_ count: Int) -> [UInt8] { Self.read(raw, count) }

    /// Throws: why the program has ended before its input.
    package func write(_ bytes: [UInt8]) throws(Program.Failure) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe Glibc.write(raw, $0.baseAddress, $0.count)
            }
            if count < 0, errno != EINTR { return try finish() }
            rest = rest.dropFirst(max(count, 0))
        }
    }

    /// Closes the stream, and throws unless the program then exits with 0.
    package func finish() throws(Program.Failure) {
        stream.withLock { $0 = nil }
        guard let child = child.withLock({ $0.take() }) else { return }
        var status: Int32 = 0
        while unsafe waitpid(child, &status, 0) < 0, errno == EINTR {}
        if status == 0 { return }
        throw Program.Failure(
            program: name,
            status: status & 0x7f == 0 ? status >> 8 & 0xff : -1,
            message: messages()
        )
    }

    /// The beginning of its standard error, once it has ended.
    package func messages() -> String {
        String(decoding: Self.read(errors.raw, 2_000), as: UTF8.self)
    }

    /// Kills the program if it still runs.
    package func stop() {
        child.withLock { if let child = $0 { kill(child, SIGKILL) } }
        try? finish()
    }

    private static func read(_ descriptor: Int32, _ wanted: Int) -> [UInt8] {
        unsafe Array(unsafeUninitializedCapacity: wanted) { buffer, filled in
            while filled < wanted {
                let count = unsafe Glibc.read(
                    descriptor,
                    buffer.baseAddress?.advanced(by: filled),
                    wanted - filled
                )
                if count == 0 || count < 0 && errno != EINTR { break }
                filled += max(count, 0)
            }
        }
    }
}
