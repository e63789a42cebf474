import Glibc

extension Program {
    /// Runs a program with this process's standard error, its input by default, and its output if that is shown.
    ///
    /// Returns its exit status, which is 128 and the signal if one has ended it.
    package static func relay(
        _ words: [String],
        input: String? = nil,
        showsOutput: Bool = false
    ) throws(Failure) -> Int32 {
        let file = try inputFile(words[0], input ?? "")
        let output = try inputFile(words[0], "")
        let child = try start(
            words,
            input == nil ? STDIN_FILENO : file.raw,
            showsOutput ? STDOUT_FILENO : output.raw,
            STDERR_FILENO
        )
        var status: Int32 = 0
        while unsafe waitpid(child, &status, 0) < 0, errno == EINTR {}
        return status & 0x7f == 0 ? (status >> 8) & 0xff : 128 + status & 0x7f
    }
}
