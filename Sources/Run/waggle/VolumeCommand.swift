import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import LinuxSystem
import Terminal

struct VolumeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "volume",
        abstract: "Show where the data of tasks is; move, export and import it.",
        subcommands: [
            List.self, Move.self, Export.self, Import.self, Accept.self, Unpin.self, Default.self,
        ]
    )

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ls",
            abstract: "List the home of each task that has local volumes."
        )

        @OptionGroup var json: JSONFlag
        @OptionGroup var socket: SocketOption

        func run() async throws {
            try await socket.daemon(for: "volume", "ls").show(
                ["swarm", "volumes"],
                asJSON: json.json
            ) { homes in
                Views.table(homes, ["TASK", "VOLUMES", "HOME", "STATE", "OTHER DATA"]) { home in
                    let others = (home["others"]?.arrayValue ?? []).map {
                        "\(Table.cell($0["kind"])) on \(Table.cell($0["node"]))"
                            + ($0["volumes"] == home["volumes"]
                                ? "" : " (\(Table.cell($0["volumes"])))")
                    }
                    return ["task", "volumes", "node"].map { Table.cell(home[$0]) } + [
                        Table.cell(home["state"]) + (home["pinned"] == true ? ", pinned" : ""),
                        others.isEmpty ? "-" : others.joined(separator: ", "),
                    ]
                }
            }
        }
    }

    struct Accept: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Let a task go on with the volumes that it has now.",
            discussion:
                "Use it after a failover, or to start afresh after a volume was removed. It deletes no data."
        )

        @Argument(help: "Task, such as db.1, or a service for all of its tasks.") var task: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let reply = try await socket.daemon(for: "volume", "accept").send(
                "POST",
                ["swarm", "volumes", "accept"],
                query: [.init("task", task)]
            )
            let accepted = try JSONValue(parsing: reply.body)["accepted"]?.arrayValue ?? []
            for problem in accepted {
                Console.write("accepted: \(Table.cell(problem))")
            }
            Console.write("\(task.printable()) goes on with the volumes that it has now")
        }
    }

    struct Unpin: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Let a task start without its data if its node is down.",
            discussion: "Use it for a pin that has outlasted a rename, scaling or another mode."
        )

        @Argument(help: "Task, such as db.1, or a service for all of its tasks.") var task: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let reply = try await socket.daemon(for: "volume", "unpin").send(
                "POST",
                ["swarm", "volumes", "unpin"],
                query: [.init("task", task)]
            )
            let names = try JSONValue(parsing: reply.body)["unpinned"]?.arrayValue ?? []
            for name in names { Console.write("\(Table.cell(name)) is no longer pinned") }
            if names.isEmpty { Console.write("\(task.printable()) has no pinned volume") }
        }
    }

    struct Default: AsyncParsableCommand {
        enum Value: String, CaseIterable, ExpressibleByArgument { case pinned, failover }

        static let configuration = CommandConfiguration(
            abstract: "Show or set whether volumes are pinned without a label.",
            discussion:
                "With 'pinned', the default, a task waits for the node on whose own disk it writes a named volume or a bind mount. With 'failover', it starts on another node without that data."
        )

        @Argument(help: "New default.") var value: Value?
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let reply = try await socket.daemon(for: "volume", "default").send(
                value == nil ? "GET" : "POST",
                ["swarm", "volumes", "default"],
                query: value.map { [.init("value", $0.rawValue)] } ?? []
            )
            Console.write(Table.cell(try JSONValue(parsing: reply.body)["default"]))
        }
    }

    struct Move: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop a task, copy its volumes to another node, and start it there.",
            discussion:
                "All tasks that use these volumes go along. It deletes no data. If it is interrupted, the task starts again at its old home."
        )

        @Argument(help: "Task to move, such as db.1.") var task: String
        @Argument(help: "Hostname or id of its new home.") var node: String
        @Flag(help: "Set data on that node aside, in a new volume.") var replace = false
        @Flag(help: "Change only the home; the task starts on the data that is there.") var noCopy =
            false
        @OptionGroup var socket: SocketOption

        func validate() throws {
            if replace, noCopy { throw ValidationError("--replace has no effect with --no-copy") }
        }

        func run() async throws {
            let daemon = socket.daemon(for: "volume", "move")
            // For the usual messages if no daemon answers.
            _ = try await daemon.send("GET", ["status"])
            let query = [
                ("task", task), ("node", node), ("copy", "\(!noCopy)"), ("replace", "\(replace)"),
            ]
            try await daemon.followMove(
                ["volumes", "move"],
                query: query.map { .init($0, $1) },
                of: task
            )
        }
    }
}
