import LinuxSystem
import ArgumentParser
import ComposeWire
import HTTPAPI
import SwarmCore
import Terminal
import Waiting

struct DeployCommand: AsyncParsableCommand {
    enum Pull: String, CaseIterable, ExpressibleByArgument { case always, missing, never }

    static let configuration = CommandConfiguration(
        commandName: "deploy",
        abstract: "Run a Compose project on the swarm.",
        // With more than 12 options, ArgumentParser prints only `<options>` in the usage line.
        usage: """
            waggle deploy [--file <file> ...] [--project-name <project-name>] [--env-file <env-file> ...] \
            [--profile <profile> ...] [--project-directory <project-directory>] [--pull <pull>] [--remove-orphans] \
            [--take-over] [--accept-difference] [--detach] [--print] [--plan] [--no-deps] [--force-recreate] \
            [--scale <service=number> ...] [--build] [--with-registry-auth] [--socket <socket>] [<service> ...]
            """,
        discussion: """
            Run it on a manager, where you would run 'docker compose up'. It exits with 0 once all services run or \
            have completed. 'waggle project down' removes them, and keeps their volumes.

            Example:
              waggle deploy -f compose.yaml -f production.yaml --remove-orphans
            """
    )

    @OptionGroup var options: ProjectOptions
    @Option(help: "When to pull images, instead of each pull_policy.")
    var pull: Pull?
    @Flag(help: "Remove the services that the project no longer has.")
    var removeOrphans = false
    @Flag(
        help: "Move the project here from another folder or node, or replace a stack of this name."
    )
    var takeOver = false

    @Flag(help: "Go on with this node's folders and volumes, although the data is elsewhere.")
    var acceptDifference = false
    @Flag(name: [.short, .long], help: "Do not wait for the services.")
    var detach = false
    @Flag(help: "Print the stack file, and change nothing.")
    var print = false
    @Flag(help: "Show what would change, as 'waggle plan' does.")
    var plan = false
    @OptionGroup var choice: ServiceChoice

    @Flag(help: "Fail if a Dockerfile is missing; each deploy builds the images anyway.")
    var build = false
    @Flag(
        help:
            "Give your registry login to the nodes; without it, they copy private images from this one."
    )
    var withRegistryAuth = false

    @OptionGroup var socket: SocketOption

    func validate() throws {
        if print, plan { throw ValidationError("use --print or --plan, not both") }
        if takeOver, !choice.service.isEmpty {
            throw ValidationError("--take-over moves the whole project, so name no service")
        }
    }

    func run() async throws {
        if !print { try await DockerEndpoint.check(against: socket) }
        let found = try Compose(options)
        // The origin of a large image takes its time.
        let client = APIClient(
            socketPath: socket.daemon().client.socketPath,
            timeoutMilliseconds: 600_000
        )
        let daemon = LocalAPI(client: client, words: ["deploy"])
        async let parsed = onThread { [choice] in try choice.project(by: found) }
        var around = try await Surroundings(daemon, folder: found.folder)
        let (project, compose) = try await parsed
        (around.options.pull, around.options.takesOver, around.options.isPlan) = (
            pull?.rawValue, takeOver, plan
        )
        around.options.acceptsDifference = acceptDifference
        around.options.selected = choice.selection(in: project)
        around.options.buildsAll = build
        around.options.files = compose.files
        try await around.read(for: project, daemon)
        if print { return try show(Stack(project, in: around)) }

        try compose.complete(&around, for: project)
        var deploy = try ProjectDeploy(
            project,
            around,
            compose,
            daemon,
            removesOrphans: removeOrphans
        )
        deploy.options.recreated = choice.recreated(in: project).map(project.swarmName)
        if plan, choice.forceRecreate {
            Console.complain(
                "note: beyond this plan, --force-recreate replaces the tasks of \(choice.recreated(in: project).joined(separator: ", "))"
            )
        }
        deploy.sendsLogin = withRegistryAuth
        if !plan { try await deploy.getImages() }
        if !withRegistryAuth { await deploy.findPrivateImages() }
        for line in deploy.stack.differences { Console.complain("note: \(line)") }
        let since = Clock.unixSeconds()

        var driver = DeployDriver(deploy, socket.daemon(for: "deploy"))
        let outcome = try await driver.run(plan ? .plan : detach ? .detach : .watch)
        if plan, outcome == .planned || driver.plan?.failure != nil {
            try driver.plan?.show(asJSON: false)
        }
        try await DeployReport(
            project: project,
            stack: deploy.stack,
            daemon: socket.daemon(for: "deploy"),
            secrets: deploy.secrets,
            options: Array(compose.words.dropFirst()),
            since: since
        ).show(outcome)
    }

    private func show(_ stack: Stack) throws {
        try stack.check(stoppingAt: [.refusal])
        for file in stack.contents {
            Console.complain("to deploy this output yourself, put that content into \(file.path)")
        }
        Console.write(json: stack.text())
    }
}

extension Stack {
    /// Prints its remarks but those that were `shown`, and throws if one is of these kinds.
    func check(
        stoppingAt kinds: [Remark.Kind] = [.obstacle, .refusal],
        shown: [Remark] = []
    ) throws {
        for remark in remarks where !kinds.contains(remark.kind) && !shown.contains(remark) {
            Console.complain("\(remark.kind == .note ? "note" : "before a deploy"): \(remark)")
        }
        try Self.refuse(remarks.filter { kinds.contains($0.kind) }.map(\.description))
    }

    /// Ends the command if there is a reason.
    static func refuse(_ reasons: [String]) throws {
        if reasons.isEmpty { return }
        for reason in reasons { Console.complain("refused: \(reason)") }
        throw CommandFailure(
            .failed,
            what: "",
            why: "nothing was deployed",
            advice: "see the \(reasons.count == 1 ? "reason" : "\(reasons.count) reasons") above"
        )
    }
}
