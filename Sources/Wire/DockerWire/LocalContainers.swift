package import JSONWire
package import Node
package import SwarmCore

/// What this node knows of its containers and the engine does not.
///
/// Users see a container with its networks and ports, in each list, inspection and event.
package struct LocalContainers: Sendable {
    /// The length of an id as `docker` prints it.
    static let shortID = 12

    package var assignment = Assignment()
    /// By the ids of the users' containers.
    package var standalone: [String: StandaloneContainer] = [:]

    package init() {}

    /// One of the engine's events as users see it; nil if they do not.
    package func describe(event: JSONValue) -> JSONValue? {
        var event = event
        event["Actor"]?["Attributes"]?[ContainerLabel.gate] = nil
        if let name = event["Actor"]?["Attributes"]?[ContainerLabel.imageName] {
            event["Actor"]?["Attributes"]?[ContainerLabel.imageName] = nil
            event["Actor"]?["Attributes"]?["image"]?.renameBuild(to: name)
            event["from"]?.renameBuild(to: name)
        }
        for label in task(labelled: event["Actor"]?["Attributes"])?.currentLabels ?? [] {
            event["Actor"]?["Attributes"]?[label.key] = label.value
        }
        // Docker has no event about the network `none` for a container on the swarm's networks.
        let attributes = event["Actor"]?["Attributes"]
        if attributes?["name"] == "none",
            standalone[attributes?["container"]?.stringValue ?? ""]?.hasGate == true
        {
            return nil
        }
        return event
    }

    /// One of the engine's networks as users see it.
    func describe(network: JSONValue) -> JSONValue {
        var network = network
        guard network["Name"] == "none", let members = network["Containers"]?.objectValue else {
            return network
        }
        network["Containers"] = .object(members.filter { standalone[$0.key]?.hasGate != true })
        return network
    }

    /// The member `networks` of a container's statistics, from its `/proc/PID/net/dev`.
    package static func traffic(_ table: String) -> JSONValue {
        let columns = [
            ("rx_bytes", 1), ("rx_packets", 2), ("rx_errors", 3), ("rx_dropped", 4),
            ("tx_bytes", 9), ("tx_packets", 10), ("tx_errors", 11), ("tx_dropped", 12),
        ]
        let rows = table.split(separator: "\n").map { $0.split { $0 == " " || $0 == ":" } }
        return .object(
            rows.filter { $0.count == 17 && ["eth", "swarm"].contains(where: $0[0].hasPrefix) }
                .map { row in
                    let counts = columns.map { JSONMember($0, .integer(UInt64(row[$1]) ?? 0)) }
                    return JSONMember(String(row[0]), .object(counts))
                }
        )
    }
}

extension JSONValue {
    /// A container, listed or inspected, as its user has described it.
    package var restored: JSONValue {
        var container = SocketMounts.restore(GateLabel.restore(self))
        guard let name = containerLabels?[ContainerLabel.imageName] else { return container }
        container["Labels"]?[ContainerLabel.imageName] = nil
        container["Config"]?["Labels"]?[ContainerLabel.imageName] = nil
        container["Image"]?.renameBuild(to: name)
        container["Config"]?["Image"]?.renameBuild(to: name)
        return container
    }

    /// `docker commit` copies the label to images of other names, which stay.
    fileprivate mutating func renameBuild(to name: JSONValue) {
        if stringValue?.hasPrefix(ImageBuild.tagPrefix) == true { self = name }
    }

    /// The labels of a container, listed or inspected; podman's lists have a `Config` of null.
    var containerLabels: JSONValue? { self["Config"]?["Labels"] ?? self["Labels"] }
}
