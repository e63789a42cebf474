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
    ]

    /// For arguments that the parser has refused; nil if nothing is near.
    static func failure(for arguments: [String]) -> CommandFailure? {
        let path = CommandPath(arguments, root: Waggle.self)

        guard !path.next.isEmpty, let word = arguments.dropFirst(path.words.count).first,
            word.first != "-"
        else { return nil }
        let typed = (path.words + [word]).joined(separator: " ")
        // Later arguments may be secrets.
        let meant =
            dockerCommands.contains(typed)
            ? (["docker"] + arguments.prefix(2).prefix { $0.first != "-" }).joined(separator: " ")
            : others[typed]
                ?? Spelling.nearest(to: word, among: path.next).map {
                    (["waggle"] + path.words + [$0]).joined(separator: " ")
                }
        return meant.map {
            CommandFailure(
                .usage,
                what: "",
                why: "there is no command '\(typed)'",
                advice: "did you mean '\($0)'?"
            )
        }
    }
}
