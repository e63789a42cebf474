import JSONWire
import SwarmCore

extension Network {
    static let numbersOption = "com.docker.network.driver.overlay.vxlanid_list"

    /// As in lists and `docker network inspect`.
    ///
    /// `members`: shown if there are any; `containers`: those of this node; `isVerbose`: whether
    /// services are shown too.
    func json(
        _ version: DockerVersion,
        _ members: NetworkMembers? = nil,
        containers: JSONValue? = nil,
        isVerbose: Bool = false
    ) -> JSONValue {
        var out = ObjectWriter()
        out.add("Name", .string(name))
        out.add("Id", .string(id.description))
        out.add("Created", .time(nanoseconds: meta.createdAt.nanoseconds))
        out.add("Scope", "swarm")
        out.add("Driver", .string(isAllocated || !spec.isOverlay ? spec.driverName : ""))
        if version >= DockerVersion(major: 1, minor: 48) { out.add("EnableIPv4", true) }
        out.add("EnableIPv6", .bool(spec.hasIPv6))
        out.add("IPAM", addressesJSON)
        out.add("Internal", .bool(spec.isInternal))
        out.add("Attachable", .bool(spec.isAttachable))
        out.add("Ingress", .bool(spec.isIngress))
        out.add("ConfigFrom", ["Network": .string(spec.configFrom ?? "")])
        out.add("ConfigOnly", false)
        out.add("Containers", containers ?? .null)
        out.add("Options", driverOptions.jsonIfAny ?? .null)
        out.add("Labels", spec.annotations.labels.json)
        if let members {
            if version >= DockerVersion(major: 1, minor: 52) { out.add("Status", members.status) }
            out.add(ifAny: "Peers", members.peers)
            if isVerbose, members.services != [:] { out.add("Services", members.services) }
        }
        return out.value
    }

    private var addressesJSON: JSONValue {
        [
            "Driver": .string(subnets == nil ? "" : "default"),
            "Options": spec.ipam?.driver?.options.jsonIfAny ?? .null,
            "Config": subnets.map { .array($0.map { $0.json }) } ?? .null,
        ]
    }

    /// The driver's options with the numbers of the subnets.
    private var driverOptions: Labels {
        var options = spec.driver?.options ?? Labels()
        if let subnets, !subnets.isEmpty {
            options[Self.numbersOption] = subnets.map { String($0.number) }.joined(separator: ",")
        }
        return options
    }

    /// As part of a task.
    var attachmentJSON: JSONValue {
        var out = ObjectWriter()
        out.begin(id, meta)
        var wanted = ObjectWriter()
        wanted.add("Name", .string(name))
        wanted.add("Labels", spec.annotations.labels.json)
        wanted.add("DriverConfiguration", (spec.driver ?? Driver(name: spec.driverName)).json)
        wanted.add(ifAny: "Internal", spec.isInternal)
        wanted.add(ifAny: "Attachable", spec.isAttachable)
        wanted.add(ifAny: "Ingress", spec.isIngress)
        if spec.ipam != nil || spec.isIngress {
            wanted.add("IPAMOptions", ["Driver": ["Name": "default"]])
        }
        wanted.add("Scope", "swarm")
        out.add("Spec", wanted.value)
        out.add("DriverState", Driver(name: spec.driverName, options: driverOptions).json)
        var addresses = ObjectWriter()
        addresses.add("Driver", ["Name": "default"])
        addresses.add(ifAny: "Configs", (subnets ?? []).map { $0.json })
        out.add("IPAMOptions", addresses.value)
        return out.value
    }
}

extension Subnet {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("Subnet", .string("\(block)"))
        out.add(ifAny: "IPRange", range.map { "\($0)" } ?? "")
        out.add("Gateway", .string("\(gateway)"))
        return out.value
    }
}
