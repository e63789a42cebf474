import JSONWire

/// The stack that has the meaning of a Compose project, and what its deploy has to do first.
package struct Stack: Sendable {
    /// One of its services.
    package struct Service: Sendable {
        /// Its name in the project.
        package let name: String
        /// Why it has to stay on this node; nil if it may run on any.
        package var tie: String?
        /// Whether a node has to allow its devices or security options.
        package var needsPermission = false
        /// Those of this node that it uses.
        package var devices: [String] = []
        package var isBuilt = false
        /// The image that has to be pulled.
        package var pull: String?
        /// The image of which it is not known whether nodes can pull it without a login.
        package var unaskedImage: String?
        /// The folders that have to be created.
        package var folders: [String] = []
        /// How long Compose would wait for its first healthy check.
        package var checkSeconds = 0
        /// Nil if its image, which this node lacks, may have one.
        package var hasHealthCheck: Bool?
    }

    package let services: [Service]
    package let remarks: [Remark]
    /// The notes for the services that are deployed for the first time.
    package let differences: [String]
    /// The secrets and configs that the project has no files for.
    package let contents: [(path: String, text: String)]
    private let document: JSONValue

    /// Maps each key, or adds a remark about it.
    package init(_ project: Project, in surroundings: Surroundings) {
        let mapping = ProjectMapping(project, surroundings)
        let all = mapping.mapServices().filter {
            surroundings.options.selected?.contains($0.name) != false
        }
        if surroundings.options.selected != nil { mapping.keep(all) }
        mapping.checkOwner()
        mapping.checkContainers()
        differences = Differences.lines(for: all)
        var seen: Set<Remark> = []
        remarks = mapping.keys.remarks.filter { seen.insert($0).inserted }
            .merged(forAll: project.serviceNames.count)
        (services, contents, document) = (all.map(\.summary), mapping.contents, mapping.stack)
    }

    /// The stack file, without the services of these names in the project.
    package func text(without names: [String] = []) -> String {
        var document = document
        for name in names { document["services"]?[name.asSwarmName] = nil }
        return document.mappingTexts { $0.replacingText("$", by: "$$") }.indented()
    }

    /// The variables without a value, which `docker stack deploy` would fill from its own environment.
    package var emptyVariables: [String] {
        document["services"].members.flatMap { $0.value["environment"].members }
            .filter { !Optional($0.value).isSet && $0.key != "" && !$0.key.contains("=") }.map(
                \.key
            )
    }
}
