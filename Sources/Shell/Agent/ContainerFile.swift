package import SwarmCore

/// A file that a task's container gets from the swarm: a secret or a config.
package struct ContainerFile: Hashable, Sendable {
    /// The node has to wait for its managers, since it does not store secrets and configs.
    package struct Missing: Error, CustomStringConvertible {
        package let description: String
    }

    /// The absolute path in the container.
    package var path: String
    package var bytes: [UInt8]
    package var user: UInt32
    package var group: UInt32
    /// The permissions, such as `0o444`.
    package var mode: UInt32

    package init(path: String, bytes: [UInt8], user: UInt32, group: UInt32, mode: UInt32) {
        self.path = path
        self.bytes = bytes
        self.user = user
        self.group = group
        self.mode = mode
    }

    /// All files of a task's container, with their templates filled in.
    ///
    /// Throws: `Missing` if `files` lacks one, and another error if the task can never run here.
    package static func all(
        of task: SwarmTask,
        on node: AgentNode,
        from files: TaskFiles
    ) throws -> [ContainerFile] {
        guard let spec = task.template.value.spec.container else { return [] }
        let context = node.context(of: task)
        func table<Value>(_ pairs: [(String, Value)]) -> [String: Value] {
            Dictionary(pairs) { first, _ in first }
        }
        let secrets = table(files.secrets.map { ("\($0.id)", $0.spec) })
        let configs = table(files.configs.map { ("\($0.id)", $0.spec) })
        let secretIDs = table(spec.secrets.map { ($0.file?.name ?? "", $0.id) })
        let configIDs = table(spec.configs.map { ($0.file?.name ?? "", $0.id) })
        let variables = table(
            try ContainerBody(task, on: node).spec.environment.filter { $0.contains("=") }
                .map { line in (String(line.prefix { $0 != "=" }), line) }
        )
        var expander = TemplateExpander(context) { function, name in
            switch function {
            case .secret: secretIDs[name].flatMap { secrets[$0] }?.data
            case .config: configIDs[name].flatMap { configs[$0] }?.data
            default: Array((variables[name] ?? "").utf8.dropFirst(name.utf8.count + 1))
            }
        }
        var all: [ContainerFile] = []
        for secret in spec.secrets {
            guard let file = secret.file else { continue }
            guard let known = secrets[secret.id] else {
                throw Missing(description: "waiting for managers to send the secret \(secret.name)")
            }
            let bytes = try Self.expand(known.data, known.templating, &expander, secret.name)
            all.append(try ContainerFile(file, in: "/run/secrets/", bytes))
        }
        for config in spec.configs where !config.isForRuntime {
            guard let file = config.file else { continue }
            guard let known = configs[config.id] else {
                throw Missing(description: "waiting for managers to send the config \(config.name)")
            }
            let bytes = try Self.expand(known.data, known.templating, &expander, config.name)
            all.append(try ContainerFile(file, in: "/", bytes))
        }
        return all
    }

    /// `folder`: where files without an absolute path are.
    private init(_ file: FileTarget, in folder: String, _ bytes: [UInt8]) throws {
        self.init(
            path: file.name.hasPrefix("/") ? file.name : folder + file.name,
            bytes: bytes,
            user: try Self.number(file.user, file),
            group: try Self.number(file.group, file),
            mode: file.mode & 0o777
        )
    }

    private static func number(_ text: String, _ file: FileTarget) throws -> UInt32 {
        if text == "" { return 0 }
        guard let number = UInt32(text) else {
            let reason = "the owner of \(file.name) has to be a number, not \(text)"
            throw ContainerBody.Refusal(description: reason)
        }
        return number
    }

    private static func expand(
        _ bytes: [UInt8],
        _ templating: Driver?,
        _ expander: inout TemplateExpander,
        _ name: String
    ) throws -> [UInt8] {
        if templating == nil { return bytes }
        do {
            return try expander.expand(Template(bytes, readsFiles: true, isStrict: false))
        } catch {
            throw ContainerBody.Refusal(description: "invalid template in \(name): \(error)")
        }
    }
}
