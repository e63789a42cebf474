import Glibc

extension Program {
    /// Replaces this process by a program on the PATH; it only returns with the reason of a failure.
    package static func replaceProcess(by words: [String]) -> SystemError {
        // Swift's threads block signals, and the program would inherit that.
        var none = sigset_t()
        unsafe sigemptyset(&none)
        unsafe pthread_sigmask(SIG_SETMASK, &none, nil)
        let arguments = unsafe words.map { unsafe strdup($0) } + [nil]
        unsafe execvp(words.first ?? "", arguments)
        return .last(words.first ?? "")
    }
}
