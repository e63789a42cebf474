import Base
import JSONWire
package import Node
import Overlay
import SwarmCore

/// The file `containers.json`, in which a node keeps its standalone containers.
extension StandaloneContainer {
    private static let format = 1

    package static func storedBytes(of containers: [StandaloneContainer]) -> [UInt8] {
        let file: JSONValue = [
            "format": .integer(format), "containers": .array(containers.map(\.json)),
        ]
        return file.bytes + [0x0a]
    }

    /// Returns nil for a file that is damaged, or that a later version has written.
    package static func all(storedBytes bytes: [UInt8]) -> [StandaloneContainer]? {
        guard let file = try? JSONValue(file: bytes, limits: JSONLimits(bytesMax: bytes.count)),
            file["format"]?.intValue == format, let list = file["containers"]?.arrayValue
        else { return nil }
        let containers = list.compactMap { StandaloneContainer($0) }
        return containers.count == list.count ? containers : nil
    }

    private var json: JSONValue {
        let networks = connections.map { connection -> JSONValue in
            [
                "task": .string("\(connection.task)"), "name": .string(connection.network),
                "id": .string(connection.networkID), "address": .string(connection.address),
                "aliases": .strings(connection.aliases),
            ]
        }
        let ports = ContainerPorts(published: setup.published).bindings
        var json: JSONValue = [
            "id": .string("\(id)"), "container": .string(container),
            "mode": .string(mode), "networks": .array(networks), "name": .string(setup.name),
            "hostname": .string(setup.hostname), "servers": .strings(setup.servers),
            "sysctls": .strings(setup.sysctls), "exposed": .strings(setup.exposed), "ports": ports,
            "engineNetworks": .string(setup.engineNetworks.rawValue),
            "engineResolver": .bool(setup.hasEngineResolver),
            "resolvConf": .optional(setup.resolvConf),
        ]
        if hasGate { json["gate"] = true }
        if oneOffProject != "" { json["oneOffProject"] = .string(oneOffProject) }
        let sysctls = setup.interfaceSettings.map {
            JSONMember("net/\($0.name)", .string($0.value))
        }
        if !sysctls.isEmpty { json["interfaceSysctls"] = .object(sysctls) }
        return json
    }

    private init?(_ json: JSONValue) {
        func text(_ key: String, in value: JSONValue? = nil) -> String {
            (value ?? json)[key]?.stringValue ?? ""
        }
        guard let id = TaskID(text("id")), text("container") != "",
            let engineNetworks = EngineNetworks(rawValue: text("engineNetworks")),
            let ports = try? PortBinding.all(
                in: ["PortBindings": json["ports"] ?? .null],
                exposed: []
            )
        else { return nil }
        self.init(id: id, container: text("container"))
        hasGate = json["gate"] == true
        setup.interfaceSettings = (json["interfaceSysctls"]?.objectValue ?? []).compactMap {
            KernelSetting(interfaceSysctl: $0.key, $0.value.stringValue ?? "")
        }
        mode = text("mode")
        oneOffProject = text("oneOffProject")
        for network in json["networks"]?.arrayValue ?? [] {
            guard let task = TaskID(text("task", in: network)) else { return nil }
            var connection = Connection(task: task, network: text("name", in: network))
            connection.networkID = text("id", in: network)
            connection.address = text("address", in: network)
            connection.aliases = network["aliases"].texts
            connections.append(connection)
        }
        (setup.name, setup.hostname) = (text("name"), text("hostname"))
        (setup.servers, setup.sysctls) = (json["servers"].texts, json["sysctls"].texts)
        (setup.exposed, setup.engineNetworks) = (json["exposed"].texts, engineNetworks)
        setup.hasEngineResolver = json["engineResolver"] == true
        setup.resolvConf = json["resolvConf"]?.stringValue
        for port in ports {
            setup.published[NodePort(port.transport, port.choices.lowerBound, at: port.address)] =
                port.target
        }
    }
}
