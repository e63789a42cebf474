package import JSONWire
package import SwarmCore

/// A project as `docker compose config --format json` prints it.
package struct Project: Sendable {
    private(set) var json: JSONValue
    /// Between the parts of the names that Compose gives to images and containers.
    let separator: String

    /// Undoes the doubling of `$`, by which Compose makes its output a valid input.
    ///
    /// `isCompatible`: whether `COMPOSE_COMPATIBILITY` asks for the names of Compose 1.
    package init(_ printed: JSONValue, isCompatible: Bool = false) {
        separator = isCompatible ? "_" : "-"
        json = printed.mappingTexts(withKeys: true) { $0.replacingText("$$", by: "$") }
    }

    /// It is the stack's name too.
    package var name: String { json["name"].text }
    var services: [JSONMember] { json["services"].members }

    /// Those of the active profiles.
    package var serviceNames: [String] { services.map(\.key) }

    /// The profiles of a service.
    package func profiles(of service: String) -> [String] {
        (json["services"]?[service]?["profiles"]).texts
    }

    /// These services, and all that they depend on.
    package func withDependencies(_ names: [String]) -> Set<String> {
        var (all, open) = (Set(names), names)
        while let name = open.popLast() {
            open += (json["services"]?[name]?["depends_on"]).members.map(\.key).filter {
                all.insert($0).inserted
            }
        }
        return all
    }

    /// Sets the replicas of a service, or returns why that is not possible.
    package mutating func scale(_ name: String, to count: Int) -> String? {
        guard let service = json["services"]?[name] else {
            return "the project has no active service \(name)"
        }
        if (service["deploy"]?["mode"]).text.hasPrefix("global") {
            return "\(name) is global, and has one task on each node"
        }
        if count > 1, service["container_name"].isSet {
            return "\(name) has a container_name; remove it to run several replicas"
        }
        json.set(["services", name, "scale"], to: .integer(count))
        return nil
    }

    /// The name of one of its services in the swarm.
    package func swarmName(of service: String) -> String { "\(name)_\(service.asSwarmName)" }

    func image(of service: JSONMember) -> String {
        service.value["image"]?.stringValue ?? "\(name)\(separator)\(service.key)".lowercased()
    }

    // MARK: What `Surroundings` has to know

    /// The names of all services' images.
    package var images: [String] { Set(services.map(image)).sorted() }

    /// The paths of this machine that it uses.
    package var paths: [String] {
        let binds = services.flatMap { $0.value["volumes"].elements }.filter {
            $0["type"] == "bind"
        }
        let devices = services.flatMap { $0.value["devices"].elements }.map {
            $0.stringValue.map { String($0.prefix { $0 != ":" }) } ?? $0["source"].text
        }
        let all =
            devices + binds.map { $0["source"].text } + files.map { $0["file"].text }
            + services.compactMap { Self.dockerfile(of: $0.value["build"]) }
        return Set(all).sorted().filter { $0 != "" }
    }

    /// The variables that secrets and configs take their content from.
    package var variables: [String] { files.compactMap { $0["environment"]?.stringValue } }

    /// The paths of the secrets that are files.
    package var secretPaths: [String] {
        json["secrets"].members.compactMap { $0.value["file"]?.stringValue }
    }

    /// Whether the engine's settings decide the address of one of its published ports.
    package var hasPortWithoutAddress: Bool {
        services.contains { $0.value["ports"].elements.contains { $0["host_ip"].text == "" } }
    }

    /// The volumes that have to exist.
    package var externalVolumes: [String] {
        json["volumes"].members.filter { $0.value["external"].isSet }.map { $0.value["name"].text }
    }

    /// What `waggle project down --volumes` goes by.
    package var file: ProjectRequest.File {
        ProjectRequest.File(
            services: serviceNames.map(swarmName),
            ownVolumes: json["volumes"].members.filter { !$0.value["external"].isSet }.map {
                $0.value["name"].text
            },
            externalVolumes: externalVolumes
        )
    }

    private var files: [JSONValue] {
        (json["secrets"].members + json["configs"].members).map(\.value)
    }

    /// Nil unless it is a file of this machine.
    static func dockerfile(of build: JSONValue?) -> String? {
        guard let context = build?["context"]?.stringValue, context.first == "/",
            build?["dockerfile_inline"] == nil
        else { return nil }
        let name = build?["dockerfile"]?.stringValue ?? "Dockerfile"
        return name.first == "/" ? name : "\(context)/\(name)"
    }
}
