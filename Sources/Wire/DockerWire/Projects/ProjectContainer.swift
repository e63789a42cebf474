import Base
import JSONWire
import Node
import Overlay
import SwarmCore

/// What a project's task shows as a container of Compose would, for proxies that read the socket.
struct ProjectContainer {
    private static let portsMax = 1_024

    let labels: [JSONMember]
    /// Such as `80/tcp`.
    let exposed: [String]

    /// Returns nil for a task outside of projects.
    init?(_ task: SwarmTask, in assignment: Assignment) {
        let service = task.template.value.serviceAnnotations
        guard service.isProject else { return nil }
        labels = [
            JSONMember(
                ComposeLabel.project,
                .string(service.stack)
            ),
            JSONMember(ComposeLabel.service, .string(service.composeName)),
            JSONMember(ComposeLabel.number, .string("\(max(task.slot, 1))")),
        ]
        let current = task.service.flatMap { assignment.services[$0] }
        exposed = Self.exposed(current?.exposed ?? "", beside: current?.ports ?? [])
    }

    /// Reads the label `waggle.project.expose`.
    static func exposed(_ label: String, beside configs: [PortConfig]) -> [String] {
        var ports = configs.map {
            "\($0.target)/\(Names.transport.name($0.transport))"
        }
        for entry in label.split(separator: ",")
        where ports.count < Self.portsMax {
            guard let (range, transport) = PortBinding.ports(String(entry)) else { continue }
            ports += range.prefix(Self.portsMax).map { "\($0)/\(transport.rawValue)" }
        }
        return ports
    }
}
