/// A signal of Linux, as `docker kill` and `stop_signal` name it.
package struct ContainerSignal: Hashable, Sendable {
    /// The parameter by which a manager asks a task's node not to pass the container's stop signal on.
    package static let guardParameter = "waggleReplica"

    private static let names = """
        HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG \
        XCPU XFSZ VTALRM PROF WINCH IO PWR SYS
        """.split(separator: " ")

    private let name: String

    /// Takes `HUP`, `sighup` or `1`; the engine refuses what is no signal.
    package init(_ text: String) {
        let number = Int(text) ?? 0
        if (1...Self.names.count).contains(number) {
            name = String(Self.names[number - 1])
        } else if (34...64).contains(number) {
            name = number == 34 ? "RTMIN" : "RTMIN+\(number - 34)"
        } else {
            name = String(text.uppercased().trimmingPrefix("SIG"))
        }
    }

    /// Whether it is KILL.
    package var isKill: Bool { name == "KILL" }

    /// Whether it asks any program to end.
    package var isStop: Bool { ["KILL", "TERM", "INT"].contains(name) }

    /// Whether it is the one that stops a container with this `StopSignal`.
    package func isStopSignal(_ text: String) -> Bool { self == Self(text == "" ? "TERM" : text) }
}
