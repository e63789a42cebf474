package import JSONWire
import SwarmCore

/// A service that the swarm has already.
package struct DeployedService: Sendable {
    static let nodeLabel = ServiceLabel.projectNode
    static let folderLabel = ServiceLabel.projectFolder
    static let imageLabel = ServiceLabel.projectImage
    static let stackLabel = "com.docker.stack.namespace"

    private let spec: JSONValue

    /// Takes the service as Docker's API describes it.
    package init(_ json: JSONValue) { spec = json["Spec"] ?? [:] }

    package var name: String { spec["Name"].text }
    package var stack: String? { label(Self.stackLabel) }

    func runs(_ image: JSONValue, named name: String) -> Bool {
        hasImage(named: name) && label(Self.imageLabel) == image["Id"].text
    }

    func hasImage(named name: String) -> Bool {
        let (own, other) = (ImageName(container["Image"].text), ImageName(name))
        return label(Self.imageLabel) != nil && own.key == other.key
            && own.digest == other.digest ?? own.digest
    }

    func label(_ key: String) -> String? { spec["Labels"]?[key]?.stringValue }
    var container: JSONValue { spec["TaskTemplate"]?["ContainerSpec"] ?? [:] }
    var constraints: [JSONValue] { (spec["TaskTemplate"]?["Placement"]?["Constraints"]).elements }

    /// As a stack file writes it.
    var mode: String {
        let modes = [
            "Global": "global", "ReplicatedJob": "replicated-job", "GlobalJob": "global-job",
        ]
        return spec["Mode"].members.first.flatMap { modes[$0.key] } ?? "replicated"
    }

    /// The node of a project's service that mounts Docker's socket, and so sees only the tasks there.
    var socketNode: String? {
        mounts("bind").contains(where: \.source.isEngineSocket) ? label(Self.nodeLabel) : nil
    }

    func publishesOnEveryNode(_ port: String, _ transport: String) -> Bool {
        (spec["EndpointSpec"]?["Ports"]).elements.contains {
            $0["PublishedPort"].text == port && $0["Protocol"].text == transport
                && ($0["PublishMode"] != "host" || mode == "global" && constraints.isEmpty)
        }
    }

    var networkIDs: [String] {
        (spec["TaskTemplate"]?["Networks"]).elements.map { $0["Target"].text }
    }

    func mounts(_ type: String) -> [(source: String, target: String)] {
        container["Mounts"].elements.filter { $0["Type"].text == type }.map {
            ($0["Source"].text, $0["Target"].text)
        }
    }
}
