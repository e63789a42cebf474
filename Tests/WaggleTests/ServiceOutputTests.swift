import Testing
import waggle

@Suite("Log lines on the page")
struct ServiceOutputTests {
    @Test(
        "they are in order and name their task, without progress bars or colours",
        arguments: [false, true]
    )
    func lines(hasTerminal: Bool) {
        let bar = (1...60).map { "\r\($0)%" }.joined()
        let rows = [
            (3, "a", "\u{1b}[1;31mlast\u{1b}[0m\r"), (1, "b", bar), (2, "b", "z"), (2, "b", "y"),
        ]
        let reply = rows.flatMap { second, task, text -> [UInt8] in
            let line = Array(
                "2026-01-01T00:00:0\(second).000000000Z com.docker.swarm.task.id=\(task) \(text)\n"
                    .utf8
            )
            return hasTerminal
                ? line : [1, 0, 0, 0, 0, 0, UInt8(line.count >> 8), UInt8(line.count & 255)] + line
        }
        let shown = ServiceOutput.lines(of: reply, names: ["a": "web.1", "b": "web.2"])
        #expect(
            shown.map { $0.dropFirst(25) } == [
                "web.2 | 60%", "web.2 | z", "web.2 | y", "web.1 | last",
            ]
        )
    }
}
