import JSONWire
import SwarmCore

/// Makes the JSON of tasks, and that of what they share only once.
struct TaskWriter {
    private let state: ClusterState
    /// Of the last task, since successive ones often have the same.
    private var last: (template: Shared<TaskTemplate>, spec: JSONValue)?
    private var networks: [NetworkID: JSONValue?] = [:]
    private var buildWaits: [ServiceID: [TaskID: String]] = [:]

    init(_ state: ClusterState) { self.state = state }

    mutating func json(_ task: SwarmTask) -> JSONValue {
        let spec: JSONValue
        if let last, last.template === task.template {
            spec = last.spec
        } else {
            spec = state.shown(task.template.value.spec).json(namesRuntime: false)
            last = (task.template, spec)
        }
        var attachments: [JSONValue] = []
        for place in task.attachments {
            guard let network = network(place.network) else { continue }
            let addresses = place.addresses.map { $0.description }
            attachments.append(["Network": network, "Addresses": .strings(addresses)])
        }
        var json = task.json(spec: spec, attachments: attachments, state.calendar)
        if let wait = buildWait(of: task) { json["Status"]?["Err"] = .string(wait) }
        return json
    }

    private mutating func buildWait(of task: SwarmTask) -> String? {
        guard task.observed < .assigned, let service = task.service else { return nil }
        if buildWaits[service] == nil { buildWaits[service] = state.buildWaits(of: service) }
        return buildWaits[service]?[task.id]
    }

    private mutating func network(_ id: NetworkID) -> JSONValue? {
        if let known = networks[id] { return known }
        let network = state.network(id).map { state.calendar.dated($0, \.meta).attachmentJSON }
        networks[id] = .some(network)
        return network
    }
}

extension SwarmTask {
    fileprivate func json(
        spec: JSONValue,
        attachments: [JSONValue],
        _ calendar: SwarmCalendar
    ) -> JSONValue {
        var out = ObjectWriter()
        out.begin(id, calendar.dated(meta))
        out.add(ifAny: "Name", name)
        out.add("Labels", [:])
        out.add("Spec", spec)
        out.add(ifAny: "ServiceID", service?.description ?? "")
        out.add(ifAny: "Slot", dockerSlot)
        out.add(ifAny: "NodeID", node?.description ?? "")
        out.add("Status", statusJSON(since: calendar.date(ofStatus: self)))
        out.add("DesiredState", .string(Names.taskState.name(desired)))
        out.add(ifAny: "NetworksAttachments", attachments)
        out.add(ifAny: "GenericResources", genericResources.map { $0.json })
        out.add(ifAny: "JobIteration", jobIteration?.jsonIfAny)
        out.add("Volumes", .null)
        return out.value
    }

    private func statusJSON(since time: Timestamp) -> JSONValue {
        var out = ObjectWriter()
        out.add("Timestamp", .time(nanoseconds: time.nanoseconds))
        out.add("State", .string(Names.taskState.name(observed)))
        out.add(ifAny: "Message", status.message)
        // A client of this API can read the task's variables anyway, so nothing is hidden.
        out.add(ifAny: "Err", status.error == "" ? problem : status.error)
        if let container = status.container {
            out.add(
                "ContainerStatus",
                [
                    "ContainerID": .string(container.id), "PID": .integer(container.pid),
                    "ExitCode": .integer(container.exitCode),
                ]
            )
        }
        out.add(
            "PortStatus",
            status.ports.isEmpty ? [:] : ["Ports": .array(status.ports.map { $0.json })]
        )
        return out.value
    }

    /// Whether the task was made from the service's current spec.
    ///
    /// Placement and credentials do not count, since no task is replaced for them.
    func isCurrent(_ service: Service) -> Bool {
        if specVersion == service.specVersion || template === service.template { return true }
        return template.value.comparable == service.template.value.comparable
    }
}

extension TaskTemplate {
    fileprivate var comparable: TaskTemplate {
        var template = self
        template.serviceAnnotations = Annotations()
        template.spec.placement = nil
        if var container = template.spec.container {
            container.registryAuth = nil
            template.spec.runtime = .container(container)
        }
        return template
    }
}
