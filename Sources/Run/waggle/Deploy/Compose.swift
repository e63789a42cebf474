import ArgumentParser
import ComposeWire
import FoundationEssentials
import JSONWire
import LinuxSystem
import Terminal

/// The options by which `docker compose` finds a project.
struct ProjectOptions: ParsableArguments {
    @Option(
        name: [.short, .long],
        parsing: .unconditionalSingleValue,
        help: "Compose file; may be repeated."
    )
    var file: [String] = []
    @Option(name: [.short, .long], help: "Name of the project, and of its stack.")
    var projectName: String?
    @Option(help: "File with variables, instead of .env; may be repeated.")
    var envFile: [String] = []
    @Option(help: "Profile to enable; may be repeated.")
    var profile: [String] = []
    @Option(help: "Directory for relative paths (default: that of the first Compose file).")
    var projectDirectory: String?
}

/// Asks `docker compose` about a project.
struct Compose: Sendable {
    private static let fileNames = [
        "compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml",
    ]

    private static let settingNames = [
        "COMPOSE_FILE", "COMPOSE_PATH_SEPARATOR", "COMPOSE_PROFILES", "COMPOSE_PROJECT_NAME",
        "COMPOSE_COMPATIBILITY",
    ]
    private static let probeName = "waggle-probe"

    /// Compose's own variables, wherever they are set.
    private var settings: [String: String] = [:]

    private var options: ProjectOptions
    /// The file that `-f -` stands for, since Compose runs more than once.
    let input: String

    init(_ options: ProjectOptions) throws {
        self.options = options
        let bytes = options.file.contains("-") ? try Console.read("-", bytesMax: 16 << 20) : []
        input = String(decoding: bytes, as: UTF8.self)
        settings = Console.environment.filter { Self.settingNames.contains($0.key) }
        // As Compose does: first where it begins, and then where it has found its file.
        let start =
            options.projectDirectory != nil || !options.file.isEmpty ? folder : Console.absolute("")
        try learnSettings(in: start)
        if folder != URL(filePath: start).resolvingSymlinksInPath().path {
            try learnSettings(in: folder)
        }
    }

    /// Only a file of variables can add to the environment, and only Compose reads that.
    private mutating func learnSettings(in folder: String) throws {
        guard
            Console.exists("\(folder)/.env") || !envFiles.isEmpty
                || Console.environment["COMPOSE_ENV_FILES"] != nil
        else { return }
        let found = try probe(for: Self.settingNames, in: folder).variables
        settings.merge(found.filter { !["", Self.probeName].contains($0.value) }) { first, _ in
            first
        }
    }

    /// Whether `COMPOSE_PROJECT_NAME` names a project without a file.
    var isOnlyNamed: Bool { settings["COMPOSE_PROJECT_NAME"] != nil && files.isEmpty }

    /// The project's name, also if files are missing that only its containers need.
    func name() throws -> String {
        if let name = options.projectName ?? settings["COMPOSE_PROJECT_NAME"] { return name }
        do { return try project().name } catch var failure as CommandFailure {
            let words =
                words + ["config", "--format", "json", "--no-interpolate", "--no-env-resolution"]
            let name = (try? JSONValue(parsing: ask(words, input)))?["name"]?.stringValue
            if let name, !name.contains("$") { return name }
            if failure.status == .usage {
                failure.advice = "correct that, or name the project with -p"
            }
            throw failure
        }
    }

    /// The words after `docker`.
    var words: [String] {
        var words =
            ["compose"] + options.file.map { "--file=\($0)" }
            + options.profile.map { "--profile=\($0)" }
        if let name = options.projectName { words.append("--project-name=\(name)") }
        if let folder = options.projectDirectory { words.append("--project-directory=\(folder)") }
        return words + envFiles
    }

    private var envFiles: [String] { options.envFile.map { "--env-file=\($0)" } }

    private var listed: [String] {
        let separator = settings["COMPOSE_PATH_SEPARATOR"] ?? ":"
        let named = settings["COMPOSE_FILE"]?.split(separator: separator).map { String($0) }
        return options.file.isEmpty ? named ?? [] : options.file
    }

    /// The paths of its files, which Compose does not print either.
    var files: [String] {
        guard listed.isEmpty else {
            return listed.map {
                $0 == "-" ? $0 : URL(filePath: Console.absolute($0)).standardized.path
            }
        }
        let folder = folder
        return [Self.fileNames, Self.fileNames.map { $0.replacingText(".y", by: ".override.y") }]
            .compactMap { $0.map { "\(folder)/\($0)" }.first(where: Console.exists) }
    }

    /// The project's directory, without symbolic links; Compose does not print it.
    var folder: String {
        let parents = sequence(first: URL(filePath: Console.absolute(""))) {
            $0.path == "/" ? nil : $0.deletingLastPathComponent()
        }
        let found =
            options.projectDirectory
            ?? listed.first.map {
                URL(filePath: Console.absolute($0)).deletingLastPathComponent().path
            }
            ?? parents.map(\.path).first { path in
                Self.fileNames.contains { Console.exists("\(path)/\($0)") }
            }
        return URL(filePath: Console.absolute(found ?? "")).resolvingSymlinksInPath().path
    }

    /// Adds profiles; with the option, Compose no longer reads them from its environment.
    mutating func enable(_ profiles: [String]) {
        if options.profile.isEmpty {
            options.profile =
                settings["COMPOSE_PROFILES"]?.split { $0 == "," || $0 == " " }.map { String($0) }
                ?? []
        }
        options.profile += profiles
    }

    /// `services`: only these, whatever their profiles.
    func project(_ services: [String] = []) throws -> Project {
        Project(
            try JSONValue(
                parsing: try ask(
                    words + ["config", "--format", "json", "--"] + services,
                    input,
                    warns: services.isEmpty
                )
            ),
            // The spellings that Compose takes for true.
            isCompatible: ["1", "t", "true", "y"].contains(
                settings["COMPOSE_COMPATIBILITY"]?.lowercased()
            )
        )
    }

    /// The names of its services, also of those in profiles that are not active.
    func allServices() throws -> [String] {
        let profiles = try ask(words + ["config", "--profiles"], input).split(separator: "\n")
        return try ask(
            words + profiles.map { "--profile=\($0)" } + ["config", "--services"],
            input
        ).split(separator: "\n").map { String($0) }
    }

    /// Adds what the output for the user's project leaves out.
    func complete(_ around: inout Surroundings, for project: Project) throws {
        if project.variables.isEmpty, project.paths.isEmpty { return around.variables = [:] }
        let found = try probe(for: project.variables, in: around.folder)
        (around.variables, around.createsPathsByDefault) = (found.variables, found.createsPaths)
    }

    /// Lets Compose read a small project that quotes these variables.
    private func probe(
        for names: [String],
        in folder: String
    ) throws -> (variables: [String: String], createsPaths: Bool) {
        let variables = Set(names).map { JSONMember($0, .string("${\($0):-}")) }
        let service: JSONValue = [
            "image": "none", "volumes": ["/a:/a"], "environment": .object(variables),
        ]
        let file: JSONValue = ["name": .string(Self.probeName), "services": ["a": service]]
        let words = ["compose", "--file=-", "--project-directory=\(folder)"] + envFiles
        let read = try JSONValue(
            parsing: try ask(words + ["config", "--format", "json"], "\(file)")
        )["services"]?["a"]
        return (
            [String: String](reading: read?["environment"]).mapValues {
                $0.replacingText("$$", by: "$")
            },
            read?["volumes"]?.arrayValue?.first?["bind"]?["create_host_path"] != true
        )
    }

    /// Whether the client lacks the plugin; one that is only slow to answer is installed.
    private static var isMissing: Bool {
        do {
            _ = try Program.output(of: "docker", ["compose", "version"])
            return false
        } catch {
            return !error.isTimeout
        }
    }

    private func ask(_ words: [String], _ input: String, warns: Bool = false) throws -> String {
        do {
            let (output, errors) = try Program.outputs(
                of: "docker",
                words,
                input: input,
                outputBytesMax: 16 << 20,
                seconds: 600
            )
            if warns { StandardStream.error.write(errors) }
            return output
        } catch {
            if error.isTimeout {
                throw CommandFailure(
                    .failed,
                    what: "",
                    why: "'docker compose' has not answered for 10 minutes",
                    advice: "check that 'docker compose config' ends, then try again"
                )
            }
            if Self.isMissing {
                throw CommandFailure(
                    .failed,
                    what: "",
                    why: "'docker compose' is not installed",
                    advice:
                        "run 'apt install docker-compose-plugin' with Docker's packages, or 'apt install docker-compose' on Debian 13"
                )
            }
            throw CommandFailure(
                .usage,
                what: "",
                why:
                    "Compose cannot read the project: \(error.message.split(separator: "\n").joined(separator: " "))",
                advice: "correct that, or name the file with -f"
            )
        }
    }
}
