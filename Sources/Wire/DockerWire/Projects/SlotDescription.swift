import Base
package import JSONWire
import Node
import Overlay
package import SwarmCore

/// A `ProjectSlot` as a container, from the managers' state alone.
package struct SlotDescription {
    let slot: ProjectSlot
    private let state: ClusterState
    private let container: ContainerSpec

    /// Takes the state that the slot is from.
    package init(_ slot: ProjectSlot, in state: ClusterState) {
        self.slot = slot
        self.state = state
        container =
            state.shown(slot.task?.template.value.spec ?? slot.service.spec.task).container
            ?? ContainerSpec()
    }

    /// Without its digest, as in the Compose file.
    package var image: String { ImageName(container.image).tagged }

    /// The date at which its task has started.
    package var startedAt: Timestamp? { slot.startedAt.map(state.calendar.date) }

    /// The hostname of its task's node, if that is down or was removed.
    package var lostNode: String? {
        slot.task?.node.flatMap {
            state.node($0)?.status.state ?? .down == .down ? state.hostname(of: $0) : nil
        }
    }

    var exitCode: Int32 { slot.task?.status.container?.exitCode ?? 0 }

    var labels: Labels {
        let service = slot.service.spec.annotations
        var labels = container.labels
        labels[ComposeLabel.project] = service.stack
        labels[ComposeLabel.service] = service.composeName
        labels[ComposeLabel.number] = "\(slot.number)"
        labels[ComposeLabel.oneOff] = "False"
        // It matches no file, so `docker compose up` tries a change, and gets the advice.
        labels[ComposeLabel.hash] = "waggle"
        labels[ComposeLabel.folder] = service.labels[ServiceLabel.projectFolder]
        labels[ComposeLabel.files] =
            service.labels[ServiceLabel.projectFiles] ?? service.labels[ServiceLabel.projectFolder]
        labels[ContainerLabel.serviceName] = service.name
        labels[ContainerLabel.node] = slot.task?.node?.description
        return labels
    }

    /// An entry of `docker ps`.
    func listed(at now: Timestamp) -> JSONValue {
        [
            "Id": .string(slot.id), "Names": [.string("/" + slot.name)], "Image": .string(image),
            "ImageID": .string(imageID),
            "Command": .string((container.command + container.arguments).joined(separator: " ")),
            "Created": .integer(createdAt.nanoseconds / 1_000_000_000),
            "Ports": ports.listed, "Labels": labels.json, "State": .string(slot.condition.rawValue),
            "Status": .string(status(at: now)),
            "HostConfig": [:], "NetworkSettings": ["Networks": networks], "Mounts": mounts,
        ]
    }

    /// The reply to `docker inspect`.
    package var inspected: JSONValue {
        func date(_ time: Timestamp?) -> JSONValue {
            time.map { .time(nanoseconds: $0.nanoseconds) } ?? "0001-01-01T00:00:00Z"
        }
        var condition: JSONValue = [
            "Status": .string(slot.condition.rawValue),
            "Running": .bool([.running, .paused].contains(slot.condition)),
            "Paused": .bool(slot.condition == .paused),
            "Restarting": .bool(slot.condition == .restarting), "ExitCode": .integer(exitCode),
            "Error": .string(slot.task?.status.error ?? ""),
            "StartedAt": date(startedAt), "FinishedAt": date(finishedAt),
        ]
        condition["Health"] = slot.health.map { ["Status": .string($0)] }
        let config: JSONValue = [
            "Image": .string(image), "Labels": labels.json, "Env": .strings(container.environment),
            "User": .string(container.user),
            "Entrypoint": .strings(container.command), "Cmd": .strings(container.arguments),
            "Tty": .bool(container.hasTerminal), "ExposedPorts": ports.exposedJSON,
        ]
        return [
            "Id": .string(slot.id), "Name": .string("/" + slot.name), "Created": date(createdAt),
            "Image": .string(imageID), "State": condition,
            "RestartCount": .integer(slot.task?.restarts ?? 0), "Config": config, "HostConfig": [:],
            "Mounts": mounts,
            "NetworkSettings": ["Networks": networks, "Ports": ports.bindings],
        ]
    }

    /// The id that the image had on the node that has deployed it.
    package var imageID: String {
        let service = slot.task?.template.value.serviceAnnotations ?? slot.service.spec.annotations
        return service.labels[ServiceLabel.projectImage] ?? container.build.map {
            "sha256:\($0.digest)"
        } ?? ""
    }

    /// What is known of its image, for a node that lacks it.
    package var inspectedImage: JSONValue {
        let service = slot.task?.template.value.serviceAnnotations ?? slot.service.spec.annotations
        // An earlier release has not noted the date.
        let date =
            (service.labels[ServiceLabel.projectImageDate]).map { JSONValue.string($0) }
            ?? .time(nanoseconds: createdAt.nanoseconds)
        return [
            "Id": .string(imageID), "RepoTags": [.string(image)], "Created": date,
            "Metadata": ["LastTagTime": date],
        ]
    }

    private var createdAt: Timestamp {
        state.calendar.date(at: (slot.task?.meta ?? slot.service.meta).createdAt)
    }

    private var finishedAt: Timestamp? {
        slot.task.flatMap { $0.isLive ? nil : state.calendar.date(ofStatus: $0) }
    }

    private func status(at now: Timestamp) -> String {
        func age(_ time: Timestamp?) -> String {
            Self.text(seconds: now.duration(since: time ?? createdAt).components.seconds)
        }
        switch slot.condition {
        case .created: return "Created"
        case .paused: return "Up \(age(startedAt)) (Paused)"
        case .running:
            return "Up \(age(startedAt))"
                + (slot.health.map { $0 == "starting" ? " (health: starting)" : " (\($0))" } ?? "")
        case .restarting:
            return lostNode.map { "Unknown (\($0) is down)" }
                ?? "Restarting (\(exitCode)) \(age(finishedAt)) ago"
        case .exited:
            return slot.task == nil
                ? "Exited (no task)" : "Exited (\(exitCode)) \(age(finishedAt)) ago"
        }
    }

    private static func text(seconds: Int64) -> String {
        let units: [(name: String, seconds: Int64)] = [
            ("days", 86_400), ("hours", 3_600), ("minutes", 60), ("seconds", 1),
        ]
        return units.first { seconds >= 2 * $0.seconds }.map {
            "\(seconds / $0.seconds) \($0.name)"
        } ?? "1 second"
    }

    private var ports: ContainerPorts {
        guard slot.condition == .running else { return ContainerPorts() }
        let service = slot.service.spec.annotations
        let published =
            (slot.service.endpoint?.ports ?? []).filter { $0.mode == .ingress }
            + (slot.task?.status.ports ?? [])
        var ports = ContainerPorts(
            exposed: ProjectContainer.exposed(
                service.labels[ServiceLabel.projectExpose] ?? "",
                beside: []
            )
        )
        for port in published {
            ports.published[port.onNode] = UInt16(clamping: port.target)
            ports.addressLimits[port.onNode] = service.labels[
                ServiceLabel.publishPrefix + "\(port.published)"
            ]?
            .split(separator: ",").map { String($0.prefix { $0 != "/" }) }
        }
        return ports
    }

    private var networks: JSONValue {
        guard let task = slot.task else { return [:] }
        return .object(
            task.attachments.compactMap { place in
                guard let network = state.network(place.network), !network.spec.isIngress else {
                    return nil
                }
                return JSONMember(
                    network.name,
                    LocalContainers.endpoint(
                        "\(network.id)",
                        slot.condition == .running ? place : nil,
                        of: task.id
                    )
                )
            }
        )
    }

    private var mounts: JSONValue {
        .array(
            slot.mounts.filter { $0.kind != .tmpfs }.map { mount in
                var json: JSONValue = [
                    "Type": mount.kind == .volume ? "volume" : "bind",
                    "Destination": .string(mount.target), "RW": .bool(!mount.isReadOnly),
                ]
                json[mount.kind == .volume ? "Name" : "Source"] = .string(mount.source)
                return json
            }
        )
    }
}
