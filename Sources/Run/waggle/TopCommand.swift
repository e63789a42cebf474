import ArgumentParser
import HTTPAPI
import JSONWire
import LinuxSystem
import Terminal

struct TopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "Show the busiest names, sandboxes and upstreams.",
        discussion: """
            On a terminal this refreshes every few seconds and shows rates; press Ctrl-C to quit. In \
            a pipe it prints totals since the daemon's start once.
            """
    )

    @Flag(help: "Print once and exit.") var once = false
    @Option(help: ArgumentHelp("Seconds between refreshes.", valueName: "seconds"))
    var interval = Seconds(2)
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func validate() throws {
        guard (1...3600).contains(interval.count) else {
            throw ValidationError("--interval: found \(interval.count); expected 1 to 3600 seconds")
        }
    }

    func run() async throws {
        let daemon = socket.daemon(for: "top")
        let isLive = !once && !json.json && StandardStream.output.isTerminal
        guard isLive else {
            try await daemon.show(["top"], asJSON: json.json) { Views.top($0, since: nil) }
            return
        }
        var last: JSONValue?
        while true {
            let response = try await daemon.send("GET", ["top"])
            try daemon.print(response, asJSON: false) { document in
                defer { last = document }
                Console.redraw(Views.top(document, since: last))
                return ""
            }
            try await Task.sleep(for: .seconds(interval.count))
        }
    }
}
