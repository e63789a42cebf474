package import Base

/// The addresses of each node at which one published port answers, by `waggle.publish.PORT`.
package struct PortLimit: Hashable, Sendable {
    package var port: UInt32
    /// Empty if the port answers nowhere.
    package var blocks: [CIDR]

    package init(port: UInt32, blocks: [CIDR]) {
        self.port = port
        self.blocks = blocks
    }

    /// Reads addresses and subnets between commas; nil unless all are valid.
    package static func blocks(in text: String) -> [CIDR]? {
        let words = text.split { $0 == "," || $0.isWhitespace }
        let blocks = words.compactMap { word in
            CIDR(String(word))
                ?? IPAddress(word).flatMap { CIDR(around: $0, prefixBits: $0.isV6 ? 128 : 32) }
        }
        return (1...64).contains(words.count) && blocks.count == words.count ? blocks : nil
    }
}

/// The limit of a port that one task publishes in host mode.
package struct TaskPortLimit: Hashable, Sendable {
    package var task: TaskID
    package var port: PortConfig
    package var blocks: [CIDR]

    package init(task: TaskID, port: PortConfig, blocks: [CIDR]) {
        self.task = task
        self.port = port
        self.blocks = blocks
    }
}

extension PortConfig {
    /// Equal for two entries that open the same port in the same way.
    var opening: PortConfig {
        var port = self
        (port.name, port.target) = ("", 0)
        return port
    }
}

extension Assignment {
    /// A task may outlast its port in the service's spec, and with it the label; then its last limit stays.
    func hostLimits(after old: [TaskPortLimit]) -> [TaskPortLimit] {
        var all: [TaskPortLimit] = []
        let earlier = Dictionary(grouping: old, by: \.task)
        for (id, task) in tasks {
            let template = task.template
            let ports = template.value.endpoint.ports.filter { $0.mode == .host }
            if ports.isEmpty { continue }
            func byPort(_ limits: [PortLimit]) -> [UInt32: [CIDR]] {
                Dictionary(limits.map { ($0.port, $0.blocks) }) { first, _ in first }
            }
            let service = task.service.flatMap { services[$0] }
            let openings = Set(service?.ports.map(\.opening) ?? [])
            let current = byPort(service?.limits ?? [])
            let own = byPort(template.value.serviceAnnotations.portLimits)
            let last = Dictionary((earlier[id] ?? []).map { ($0.port, $0.blocks) }) { first, _ in
                first
            }
            for port in ports {
                let found =
                    openings.contains(port.opening)
                    ? current[port.published] : last[port] ?? own[port.published]
                if let found { all.append(TaskPortLimit(task: id, port: port, blocks: found)) }
            }
        }
        return all
    }
}

extension Annotations {
    /// A value that cannot be read closes its port; an earlier version may have stored one.
    package var portLimits: [PortLimit] {
        labels.entries.filter { $0.key.hasPrefix(ServiceLabel.publishPrefix) }.compactMap { entry in
            UInt32(entry.key.dropFirst(ServiceLabel.publishPrefix.count)).map {
                PortLimit(port: $0, blocks: PortLimit.blocks(in: entry.value) ?? [])
            }
        }
    }
}
