package import Base
package import JSONWire
package import Overlay
import SwarmCore

/// One `--publish` of a standalone container, before the node has chosen its port.
package struct PortBinding: Hashable, Sendable {
    package let transport: NodePort.Transport
    /// The container's port.
    package let target: UInt16
    /// The node's ports to choose from; 0 for any.
    package let choices: ClosedRange<UInt16>
    /// Nil for all addresses of the node.
    package let address: IPv4Address?

    /// The bindings in a container's `HostConfig`; `exposed`: its ports, for `--publish-all`.
    ///
    /// Throws: `DockerFault` for one that is malformed, or that has an IPv6 address.
    package static func all(in host: JSONValue, exposed: [String]) throws(DockerFault) -> [Self] {
        var ports = host["PortBindings"]?.objectValue ?? []
        if host["PublishAllPorts"] == true {
            let bound = Set(ports.map(\.key))
            ports += exposed.filter { !bound.contains($0) }.map { JSONMember($0, [[:]]) }
        }
        var all: [Self] = []
        for port in ports {
            for binding in port.value.arrayValue ?? [] { all.append(try Self(port.key, binding)) }
        }
        return all
    }

    private init(_ port: String, _ binding: JSONValue) throws(DockerFault) {
        let published = binding["HostPort"]?.stringValue ?? ""
        guard let (targets, transport) = Self.ports(port), targets.count == 1,
            let (choices, _) = Self.ports(published == "" ? "0" : published)
        else { throw DockerFault(400, "invalid port specification: \"\(published):\(port)\"") }
        let text = binding["HostIp"]?.stringValue ?? ""
        // The IPv6 addresses that stand for these answer whenever they do.
        let address = IPv4Address(["::": "0.0.0.0", "::1": "127.0.0.1"][text] ?? text)
        guard address != nil || text == "" else {
            throw DockerFault(
                400,
                "cannot publish a port on \(text): use an IPv4 address, or name the subnet in overlay.publish"
            )
        }
        self.transport = transport
        self.choices = choices
        self.address = address?.value == 0 ? nil : address
        target = targets.lowerBound
    }

    /// Reads `80`, `53/udp` or `8000-8010/tcp`.
    static func ports(_ text: String) -> (ClosedRange<UInt16>, NodePort.Transport)? {
        let parts = text.lowercased().split(separator: "/", maxSplits: 1)
        let bounds = (parts.first ?? "").split(separator: "-", maxSplits: 1).map { UInt16($0) }
        guard let first = bounds.first ?? nil, let last = bounds.last ?? nil, first <= last,
            let transport = NodePort.Transport(
                rawValue: parts.count == 2 ? String(parts[1]) : "tcp"
            )
        else { return nil }
        return (first...last, transport)
    }

    /// Whether a port of the node that leads to `target` is one that this asks for.
    package func isMet(by port: NodePort, to target: UInt16) -> Bool {
        (transport, self.target) == (port.transport, target) && address == port.address
            && (choices.upperBound == 0 || choices.contains(port.number))
    }
}

/// The ports of one container, as descriptions show them.
struct ContainerPorts {
    /// Such as `80/tcp`.
    var exposed: [String] = []
    var published: [NodePort: UInt16] = [:]
    /// The addresses to which a service's port is limited, which may be IPv6.
    var addressLimits: [NodePort: [String]] = [:]

    /// Each of the container's ports with the node's ports that lead to it.
    private var all: [(name: String, ports: [NodePort])] {
        let bound = Dictionary(grouping: published.keys.sorted()) {
            "\(published[$0] ?? 0)/\($0.transport.rawValue)"
        }
        return Set(exposed).union(bound.keys).sorted().map { ($0, bound[$0] ?? []) }
    }

    var exposedJSON: JSONValue { .object(all.map { JSONMember($0.name, [:]) }) }

    /// As `docker inspect` and `docker port` read them.
    var bindings: JSONValue {
        .object(
            all.map { name, ports in
                let bindings = ports.flatMap(addresses).map { address, number -> JSONValue in
                    ["HostIp": .string(address), "HostPort": .string("\(number)")]
                }
                return JSONMember(name, ports.isEmpty ? .null : .array(bindings))
            }
        )
    }

    /// As `docker ps` reads them.
    var listed: JSONValue {
        .array(
            all.flatMap { name, ports -> [JSONValue] in
                guard let (own, transport) = PortBinding.ports(name) else { return [] }
                let entry: JSONValue = [
                    "PrivatePort": .integer(own.lowerBound), "Type": .string(transport.rawValue),
                ]
                if ports.isEmpty { return [entry] }
                return ports.flatMap(addresses).map { address, number in
                    var entry = entry
                    entry["IP"] = .string(address)
                    entry["PublicPort"] = .integer(number)
                    return entry
                }
            }
        )
    }

    private func addresses(of port: NodePort) -> [(address: String, number: UInt16)] {
        (addressLimits[port] ?? ["\(port.address ?? IPv4Address(0))"]).map { ($0, port.number) }
    }
}
