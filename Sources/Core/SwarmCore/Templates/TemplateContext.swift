import Base

/// What the templates of a task may learn: `.Service`, `.Node` and `.Task`.
package struct TemplateContext: Sendable {
    let value: TemplateValue
    /// False for a task, whose spec an earlier version may have accepted; see `Template.init`.
    private let isStrict: Bool

    package init(_ task: SwarmTask, on node: NodeID, hostname: String, platform: Platform) {
        self.init(
            service: (task.service?.description ?? "", task.template.value.serviceAnnotations),
            node: ("\(node)", hostname, platform),
            task: ("\(task.id)", task.displayName, task.slot == 0 ? "\(node)" : "\(task.slot)"),
            isStrict: false
        )
    }

    /// Made-up values of the usual lengths, to find the mistakes of a service before it has a task.
    package init(checking spec: ServiceSpec) {
        let id = String(repeating: "x", count: 25)
        var platform = Platform()
        (platform.architecture, platform.os) = ("x86_64", "linux")
        self.init(
            service: (id, spec.annotations),
            node: (id, "node-hostname", platform),
            task: (id, "\(spec.annotations.name).1.\(id)", "1"),
            isStrict: true
        )
    }

    private init(
        service: (id: String, annotations: Annotations),
        node: (id: String, hostname: String, platform: Platform),
        task: (id: String, name: String, slot: String),
        isStrict: Bool
    ) {
        func members(_ pairs: KeyValuePairs<String, String>) -> [TemplateValue.Member] {
            pairs.map { .init($0.key, TemplateValue($0.value)) }
        }
        let labels = service.annotations.labels.entries.sorted { $0.key < $1.key }
            .map { TemplateValue.Member($0.key, TemplateValue($0.value)) }
        let platform = members(["Architecture": node.platform.architecture, "OS": node.platform.os])
        let ofService = members(["ID": service.id, "Name": service.annotations.name])
        let ofNode = members(["ID": node.id, "Hostname": node.hostname])
        value = .object([
            .init("Service", .object(ofService + [.init("Labels", .map(labels))])),
            .init("Node", .object(ofNode + [.init("Platform", .object(platform))])),
            .init("Task", .object(members(["ID": task.id, "Name": task.name, "Slot": task.slot]))),
        ])
        self.isStrict = isStrict
    }

    /// The spec with its hostname, the values of its variables, and its mounts expanded.
    ///
    /// Throws: `TemplateError`, which names the field as a compose file does.
    package func expand(_ spec: ContainerSpec) throws(TemplateError) -> ContainerSpec {
        var expander = TemplateExpander(self)
        func expand(
            _ text: String,
            in field: @autoclosure () -> String
        ) throws(TemplateError) -> String {
            guard text.utf8.contains(UInt8(ascii: "{")) else { return text }
            do {
                let template = try Template(Array(text.utf8), isStrict: isStrict)
                return String(decoding: try expander.expand(template), as: UTF8.self)
            } catch {
                throw TemplateError("invalid template in \(field()): \(error)")
            }
        }
        func expand(_ labels: Labels, in field: String) throws(TemplateError) -> Labels {
            var expanded = labels
            for entry in labels.entries {
                expanded[entry.key] = try expand(entry.value, in: "\(field) \(entry.key)")
            }
            return expanded
        }
        var spec = spec
        spec.hostname = try expand(spec.hostname, in: "hostname")
        for (place, line) in spec.environment.enumerated() {
            guard let sign = line.utf8.firstIndex(of: UInt8(ascii: "=")) else { continue }
            let value = try expand(String(line[sign...]), in: "environment \(line[..<sign])")
            spec.environment[place] = line[..<sign] + value
        }
        for (place, mount) in spec.mounts.enumerated() {
            spec.mounts[place].source = try expand(mount.source, in: "volumes: source")
            spec.mounts[place].target = try expand(mount.target, in: "volumes: target")
            guard let volume = mount.volume else { continue }
            spec.mounts[place].volume?.labels = try expand(volume.labels, in: "volumes: label")
            guard let options = volume.driver?.options else { continue }
            spec.mounts[place].volume?.driver?.options = try expand(
                options,
                in: "volumes: driver_opts"
            )
        }
        return spec
    }
}
