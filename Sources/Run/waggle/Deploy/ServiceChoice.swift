import ArgumentParser
import ComposeWire

/// The options by which `waggle deploy` chooses and changes services, as `docker compose up` does.
struct ServiceChoice: ParsableArguments {
    struct Scale: ExpressibleByArgument {
        let service: String
        let replicas: Int

        init?(argument: String) {
            let parts = argument.split(separator: "=", omittingEmptySubsequences: false)
            guard parts.count == 2, let count = UInt32(parts[1]) else { return nil }
            (service, replicas) = (String(parts[0]), Int(count))
        }
    }

    @Argument(help: "Services to deploy, with those that they depend on (default: all).")
    var service: [String] = []
    @Flag(help: "Neither deploy nor wait for the services that they depend on.")
    var noDeps = false
    @Flag(help: "Replace their tasks although nothing has changed.")
    var forceRecreate = false
    @Option(
        help: ArgumentHelp(
            "Replicas of a service, instead of the file's; may be repeated.",
            valueName: "service=number"
        )
    )
    var scale: [Scale] = []

    /// Reads the project, with the profiles of the services that are named.
    func project(by compose: Compose) throws -> (Project, Compose) {
        var (project, compose) = (try compose.project(), compose)
        let inactive = service.filter { !project.serviceNames.contains($0) }
        if !inactive.isEmpty {
            let all = try compose.allServices()
            try Stack.refuse(
                inactive.filter { !all.contains($0) }.map {
                    "the project has no service \($0); it has \(all.sorted().joined(separator: ", "))"
                }
            )
            compose.enable(inactive.flatMap(try compose.project(inactive).profiles))
            project = try compose.project()
        }
        let chosen = selection(in: project)
        try Stack.refuse(
            scale.compactMap { scale in
                let reason =
                    project.scale(scale.service, to: scale.replicas)
                    ?? (chosen?.contains(scale.service) == false
                        ? "\(scale.service) is not among the services to deploy; name it too" : nil)
                return reason.map { "--scale: \($0)" }
            }
        )
        return (project, compose)
    }

    /// Nil for all.
    func selection(in project: Project) -> Set<String>? {
        service.isEmpty ? nil : noDeps ? Set(service) : project.withDependencies(service)
    }

    /// The names of the services whose tasks have to be replaced.
    func recreated(in project: Project) -> [String] {
        !forceRecreate ? [] : service.isEmpty ? project.serviceNames : service
    }
}
