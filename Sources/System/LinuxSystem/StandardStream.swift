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

    package func write(_ text: String) {
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe Glibc.write(rawValue, $0.baseAddress, $0.count)
            }
            if count < 0, errno == EINTR { continue }
            // Ignore errors, for example when the reader has closed the pipe.
            if count <= 0 { return }
            rest = rest.dropFirst(count)
        }
    }
}
