import ArgumentParser
import SwarmCore
import Terminal

/// Finds the command that a user has meant by one that Waggle does not have.
enum CommandHint {
    private static let dockerCommands: Set = [
        "build", "config", "container", "cp", "events", "exec", "image", "images", "info",
        "inspect", "login", "logs", "node",
        "ps", "pull", "push", "rm", "run", "secret", "service", "stack", "swarm", "system",
        "network create",
        "network connect", "network disconnect", "network prune", "volume create", "volume inspect",
        "volume prune", "volume rm",
    ]
    private static let others = [
        "version": "waggle --version", "up": "waggle deploy", "compose": "waggle deploy",
        "down": "waggle project down", "stop": "waggle project stop",
        "start": "waggle project start", "restart": "waggle project restart",
        "project up": "waggle deploy", "project ps": "docker compose ps",
        "project ls": "docker compose ls", "project logs": "docker compose logs",
        "init": "docker swarm init", "nodes": "docker node ls", "services": "docker service ls",
        "ls": "docker service ls",
        "scale": "docker service scale SERVICE=REPLICAS",
        "reload": "systemctl reload waggle", "network inspect": "waggle network show",
        "network rm": "waggle network detach", "endpoint inspect": "waggle endpoint ls --json",
        "sandbox inspect": "waggle sandbox ls --json", "jobs ls": "waggle jobs",
        "jobs list": "waggle jobs", "members ls": "waggle members",
        "members list": "waggle members",
        "records ls": "waggle records", "records list": "waggle records",
    ]
    private static let verbs = [
        "list": "ls", "remove": "rm", "delete": "rm", "del": "rm", "create": "add",
    ]

    /// For arguments that the parser has refused; nil if nothing is near.
    static func failure(for arguments: [String]) -> CommandFailure? {
        let path = CommandPath(arguments, root: Waggle.self)
        let rest = Array(arguments.dropFirst(path.words.count))
        return command(rest, after: path) ?? habit(rest, after: path.words)
    }

    private static func command(_ rest: [String], after path: CommandPath) -> CommandFailure? {
        guard let word = rest.first, word.first != "-" else { return nil }
        let typed = (path.words + [word]).joined(separator: " ")
        let near =
            path.next.first { $0 == verbs[word] } ?? Spelling.nearest(to: word, among: path.next)
        // Later arguments may be secrets.
        let meant =
            dockerCommands.contains(typed)
            ? (["docker"] + (path.words + rest).prefix(2).prefix { $0.first != "-" })
                .joined(separator: " ")
            : others[typed] ?? near.map { (["waggle"] + path.words + [$0]).joined(separator: " ") }
        return meant.map {
            CommandFailure(
                .usage,
                what: "",
                why: "there is no command '\(typed)'",
                advice: "did you mean '\($0)'?"
            )
        }
    }

    /// For options and lists that `docker` would take.
    private static func habit(_ rest: [String], after words: [String]) -> CommandFailure? {
        func isTaken(_ arguments: some Sequence<String>) -> Bool {
            (try? Waggle.parseAsRoot(words + arguments)) != nil
        }
        let what = words.joined(separator: " ")
        if let index = rest.firstIndex(where: {
            ["-q", "--quiet"].contains($0) || $0.hasPrefix("--format")
        }),
            isTaken(rest[..<index] + ["--json"]), !isTaken(rest[...index])
        {
            return CommandFailure(
                .usage,
                what: what,
                why: "there is no option \(rest[index].prefix { $0 != "=" })",
                advice: "did you mean '--json'?"
            )
        }
        guard rest.count > 1, rest.prefix(2).allSatisfy({ $0.first != "-" }),
            isTaken(rest.prefix(1)),
            ["rm", "drain", "undrain", "renew", "detach", "forget"].contains(words.last)
        else { return nil }
        return CommandFailure(
            .usage,
            what: what,
            why: "it takes one name",
            advice: "run it for each"
        )
    }
}
