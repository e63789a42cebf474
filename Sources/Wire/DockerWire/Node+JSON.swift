import JSONWire
import SwarmCore

extension Node {
    /// `manager`: what this node knows about the other one's part in the consensus.
    func json(manager: DockerNode.Manager?) -> JSONValue {
        var out = ObjectWriter()
        out.begin(id, meta)
        out.add("Spec", spec.json)
        out.add("Description", (description ?? NodeDescription()).json)
        var state = ObjectWriter()
        state.add("State", .string(Names.nodeState.name(status.state)))
        let problem = description?.problem.map { "cannot run tasks: \($0)" }
        state.add(
            ifAny: "Message",
            status.state == .ready ? problem ?? status.message : status.message
        )
        state.add(ifAny: "Addr", status.address)
        out.add("Status", state.value)
        out.add(ifAny: "ManagerStatus", manager?.json)
        return out.value
    }
}

extension DockerNode.Manager {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add(ifAny: "Leader", isLeader)
        out.add("Reachability", isReachable ? "reachable" : "unreachable")
        out.add("Addr", .string(address))
        return out.value
    }
}

extension NodeSpec {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add(ifAny: "Name", annotations.name)
        out.add("Labels", annotations.labels.json)
        out.add("Role", .string(Names.role.name(desiredRole)))
        out.add("Availability", .string(Names.availability.name(availability)))
        return out.value
    }
}

extension NodeDescription {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("Hostname", .string(hostname))
        out.add("Platform", (platform ?? Platform()).json)
        var amounts = ObjectWriter()
        resources?.write(to: &amounts)
        out.add("Resources", amounts.value)
        var program = ObjectWriter()
        program.add(ifAny: "EngineVersion", engine?.version ?? "")
        program.add(ifAny: "Labels", engineLabels.jsonIfAny)
        program.add(
            ifAny: "Plugins",
            (engine?.plugins ?? []).map { (plugin) -> JSONValue in
                ["Type": .string(plugin.kind), "Name": .string(plugin.name)]
            }
        )
        out.add("Engine", program.value)
        out.add("TLSInfo", tls?.json ?? [:])
        return out.value
    }
}

extension NodeDescription.TLS {
    var json: JSONValue {
        [
            "TrustRoot": .string(String(decoding: trustRoot, as: UTF8.self)),
            "CertIssuerSubject": .base64(issuerSubject),
            "CertIssuerPublicKey": .base64(issuerPublicKey),
        ]
    }
}
