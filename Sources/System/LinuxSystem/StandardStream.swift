import Glibc

/// Standard output and standard error, written completely and without a buffer.
package enum StandardStream: Int32, Sendable {
    case output = 1
    case error = 2

    /// Whether the stream is a terminal.
    package var isTerminal: Bool { isatty(rawValue) == 1 }

    /// Whether the stream is a regular file.
    package var isFile: Bool {
        var status = stat()
        return unsafe fstat(rawValue, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Asks on the terminal for a line, and does not show what is typed.
    ///
    /// Returns nil at the end of the input, and for a line with Ctrl-C in it. That sends no signal
    /// here, as in getpass(3), since the terminal would stay without an echo.
    package static func hiddenLine(after question: String) -> String? {
        StandardStream.error.write(question)
        var settings = termios()
        let isTerminal = unsafe tcgetattr(STDIN_FILENO, &settings) == 0
        if isTerminal {
            var hidden = settings
            hidden.c_lflag &= ~tcflag_t(ECHO | ISIG)
            unsafe tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden)
        }
        defer {
            if isTerminal {
                unsafe tcsetattr(STDIN_FILENO, TCSAFLUSH, &settings)
                StandardStream.error.write("\n")
            }
        }
        return readLine().flatMap { $0.contains("\u{3}") ? nil : $0 }
    }

    /// Ignores errors, for example when the reader has closed the pipe.
    package func write(_ text: String) {
        var rest = Array(text.utf8)[...]
        try? write(&rest)
    }

    /// Leaves in `rest` what an error has kept from being written.
    package func write(_ rest: inout ArraySlice<UInt8>) throws(SystemError) {
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe Glibc.write(rawValue, $0.baseAddress, $0.count)
            }
            if count < 0, errno == EINTR { continue }
            if count <= 0 { throw .last("write") }
            rest = rest.dropFirst(count)
        }
    }

    /// Whether standard input is a terminal.
    package static var isInputTerminal: Bool { isatty(STDIN_FILENO) == 1 }

    /// The next bytes of standard input; none at its end.
    package static func readInput(_ bytesMax: Int) throws(SystemError) -> [UInt8] {
        var failure: SystemError?
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: bytesMax) { buffer, filled in
            var count = 0
            repeat {
                count = unsafe read(STDIN_FILENO, buffer.baseAddress, bytesMax)
            } while count < 0 && errno == EINTR
            if count < 0 { failure = .last("read standard input") }
            filled = max(count, 0)
        }
        if let failure { throw failure }
        return bytes
    }

    /// Lets a write to a closed pipe fail, in place of ending the process.
    package static func surviveClosedPipes() { _ = signal(SIGPIPE, SIG_IGN) }
}
