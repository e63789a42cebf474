import JSONWire
import SwarmCore

/// Published ports.
extension ServiceMapping {
    private struct Port {
        let published: Int
        let target: Int
        let transport: String
        /// Nil for all addresses.
        var addresses: [String]?
        /// Why it is a port of this node alone.
        var tie: String?

        var name: String { "\(published)/\(transport)" }
    }

    func mapPorts() {
        let ports = merged(keys.list("ports").compactMap(port))
        // Compose discards them too.
        if ports.isEmpty || networkMode == "host" { return }
        let networks = json["networks"].members.map(\.key)
        if !networks.isEmpty, networks.allSatisfy(shared.internalNetworks.contains) {
            return keys.tell(
                .note,
                "ports",
                "they stay closed, as in Compose, since all of its networks are internal"
            )
        }
        let byNumber = Dictionary(grouping: ports, by: \.published)
        json["ports"] = .array(
            ports.map { port in
                if let fault = fault(of: port, among: byNumber[port.published] ?? []) {
                    keys.tell(.refusal, "ports", fault)
                }
                var new: JSONValue = [
                    "target": .integer(port.target), "protocol": .string(port.transport),
                    "mode": port.tie == nil ? "ingress" : "host",
                ]
                if let reason = port.tie { tie(reason) }
                guard port.published != 0 else { return new }
                if replicas > 0 { shared.publishers[port.name] = name }
                set(
                    label: ServiceLabel.publishPrefix + "\(port.published)",
                    to: port.addresses?.joined(separator: ",")
                )
                new["published"] = .integer(port.published)
                return new
            }
        )
    }

    private func port(_ entry: Keys) -> Port? {
        entry.skip("name", "app_protocol")
        let (published, mode) = (entry["published"].text, entry["mode"].text)
        let address = address(of: entry)
        let (target, transport) = (
            Int(entry["target"].text) ?? 0, entry["protocol"]?.stringValue?.lowercased() ?? "tcp"
        )
        guard let number = published == "" ? 0 : Int(published), ["tcp", "udp"].contains(transport)
        else {
            entry.tell(
                .refusal,
                "",
                "a swarm cannot publish \(published):\(target)/\(transport); choose one port, with TCP or UDP"
            )
            return nil
        }
        var port = Port(published: number, target: target, transport: transport)
        let family = ["0.0.0.0": "0.0.0.0/0", "::": "::/0"][address]
        if address != "" { port.addresses = [family ?? address] }
        if address.contains(":"), address != "::1" {
            entry.tell(
                .note,
                "",
                "IPv6 addresses answer only if overlay.publish in waggle.json has them"
            )
        }
        if address != "", family == nil {
            port.tie = "port \(number) is published on \(address)"
        } else if transport == "udp" {
            port.tie = "the routing mesh would hide the clients of its UDP port"
        } else if mode == "host" || networkMode == "bridge" {
            port.tie = "it has a port in host mode"
        }
        return port
    }

    /// The address of a port as under Compose; empty for all.
    private func address(of entry: Keys) -> String {
        let named = entry["host_ip"].text
        // The default bridge has a setting of its own, which the engine applies to tasks too.
        guard named == "", !["bridge", "host"].contains(networkMode),
            let address = around.options.portAddress,
            !["", "0.0.0.0"].contains(address)
        else { return named }
        entry.tell(
            .note,
            "",
            "it is published on \(address), by the engine's default-network-opts; for all addresses, write 0.0.0.0:PORT:\(entry["target"].text)"
        )
        return address
    }

    /// Joins the entries that differ only in their addresses.
    private func merged(_ ports: [Port]) -> [Port] {
        var (all, places) = ([Port](), [String: Int]())
        for port in ports {
            guard let known = places["\(port.name) \(port.target)"] else {
                places["\(port.name) \(port.target)"] = all.count
                all.append(port)
                continue
            }
            all[known].addresses = all[known].addresses.flatMap { own in
                port.addresses.map { (own + $0).sorted() }
            }
            all[known].tie = all[known].tie ?? port.tie
        }
        return all
    }

    private func fault(of port: Port, among sameNumber: [Port]) -> String? {
        if port.addresses != nil, networkMode == "bridge" {
            return
                "on the network bridge, \(port.name) would answer on all addresses; remove network_mode"
        }
        if port.published == 0 {
            return port.addresses.map {
                "a port on \($0[0]) needs a number; write ADDRESS:PORT:\(port.target)"
            }
        }
        if let other = shared.publishers[port.name], replicas > 0 {
            return
                "\(other) publishes \(port.name) too, and a swarm has each port once; choose another number"
        }
        if sameNumber.contains(where: { $0.addresses != port.addresses }) {
            return
                "port \(port.published) has different addresses for TCP and UDP; give both the same"
        }
        return port.tie != nil && replicas > 1
            ? "only one replica can have \(port.name); run one, or publish it by TCP without an address"
            : nil
    }
}
