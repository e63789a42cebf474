import Glibc
import Harness
import LinuxSystem
import Testing

/// How the daemon runs `ip`, `nft` and `iptables`.
@Suite("Helper programs", .timeLimit(.minutes(10)))
struct ProgramTests {
    /// Runs a shell script on a thread of its own.
    private static func run(
        _ script: String,
        input: String = "",
        outputBytesMax: Int = 1 << 20,
        seconds: Int = 60
    ) async -> Result<String, Program.Failure> {
        await withCheckedContinuation { continuation in
            let thread = try? PinnedThread(name: "test") {
                do throws(Program.Failure) {
                    let output = try Program.output(
                        of: "sh",
                        ["-c", script],
                        input: input,
                        outputBytesMax: outputBytesMax,
                        seconds: seconds
                    )
                    continuation.resume(returning: .success(output))
                } catch {
                    continuation.resume(returning: .failure(error))
                }
            }
            precondition(thread != nil, "no thread for the test")
        }
    }

    private static func failure(_ status: Int32, _ message: String) -> Program.Failure {
        Program.Failure(program: "sh", status: status, message: message)
    }

    @Test("input of any length arrives, and a program need not read it")
    func input() async {
        let text = String(repeating: "0123456789", count: 50_000)
        #expect(await Self.run("cat", input: text) == .success(text))
        #expect(await Self.run("exec < /dev/null; echo done", input: text) == .success("done\n"))
    }

    @Test("a program inherits no descriptor of the daemon")
    func descriptors() async {
        let inheritable = fcntl(STDERR_FILENO, F_DUPFD, 200)
        defer { close(inheritable) }
        #expect(await Self.run("ls /proc/$$/fd; true") == .success("0\n1\n2\n"))
    }

    @Test("a failure has the status and the program's own words, at most 2,000 bytes of them")
    func failures() async {
        let plain = await Self.run("echo this; echo why >&2; exit 3")
        #expect(plain == .failure(Self.failure(3, "why\n")))
        let long = await Self.run("head -c 300000 /dev/zero | tr '\\0' x >&2; exit 1")
        #expect(long == .failure(Self.failure(1, String(repeating: "x", count: 2000))))
        #expect(
            await Self.run("kill -9 $$") == .failure(Self.failure(-1, "it was killed by signal 9"))
        )
    }

    @Test("a program that prints too much or does not end is killed")
    func limits() async {
        let endless = await Self.run("exec yes", outputBytesMax: 100_000)
        #expect(endless == .failure(Self.failure(-1, "it printed more than 100000 bytes")))
        let late = Self.failure(-1, "it timed out")
        #expect(await Self.run("exec sleep 600", seconds: 1) == .failure(late))
        // It has closed what its caller reads.
        let silent = await Self.run("exec sleep 600 > /dev/null 2>&1", seconds: 1)
        #expect(silent == .failure(late))
    }
}
