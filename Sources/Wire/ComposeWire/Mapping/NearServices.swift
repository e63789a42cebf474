import Base
import JSONWire
import SwarmCore

/// Marks the services whose settings mean "this machine", so that managers keep them on it.
///
/// Under Compose, a log address on loopback and the address of the engine's bridge lead to the one
/// machine. On another node they lead nowhere, and nothing fails to show it.
struct NearServices {
    private static let defaultPorts = ["syslog": "514", "fluentd": "24224"]

    let services: [ServiceMapping]
    let project: ProjectMapping

    func apply() {
        let bridge = bridgeAddress
        for service in services where service.summary.tie == nil && !service.isGlobal {
            guard
                let reason = logReason(of: service)
                    ?? bridge.flatMap({ reason(of: service, naming: $0) })
            else { continue }
            if let other = service.sharers(among: services).dropFirst().first(where: {
                $0.json["deploy"]?["placement"]?["constraints"] != .none
            }) {
                service.keys.tell(
                    .note,
                    "",
                    "\(reason), which leads elsewhere on other nodes; it runs with the volume of \(other.name), so name an address that all its nodes reach"
                )
            } else {
                service.set(label: ServiceLabel.projectNear, to: reason)
            }
        }
    }

    private var bridgeAddress: String? {
        let bridge = project.around.networks.first {
            $0["Name"] == "bridge" && $0["Scope"] != "swarm"
        }
        return (bridge?["IPAM"]?["Config"]).elements.lazy.compactMap { config -> String? in
            guard case .v4(let base)? = CIDR(config["Subnet"].text)?.network else { return nil }
            // dockerd names no gateway before its first restart.
            return config["Gateway"].isSet
                ? config["Gateway"].text : "\(IPv4Address(base.value &+ 1))"
        }.first
    }

    private func reason(of service: ServiceMapping, naming address: String) -> String? {
        ["environment", "entrypoint", "command", "extra_hosts"].first { key in
            let value = service.json[key]
            return ([value.text] + value.texts + value.members.map { Optional($0.value).text })
                .contains {
                    $0.split { !$0.isNumber && $0 != "." }.contains(address[...])
                }
        }.map { "its key \($0) has \(address), the address of the engine's bridge" }
    }

    private func logReason(of service: ServiceMapping) -> String? {
        let logging = service.json["logging"]
        let driver = (logging?["driver"]).text
        let options = (logging?["options"]).members.filter { option in
            ["address", "url", "endpoint", "host"].contains(where: option.key.hasSuffix)
        }
        let addresses =
            options.isEmpty && driver == "fluentd"
            ? ["localhost"] : options.map { Optional($0.value).text }
        for address in addresses.map(LogAddress.init) where address.isLoopback {
            let port =
                address.port ?? Self.defaultPorts[driver]
                ?? (address.scheme == "https" ? "443" : "80")
            if isOnEveryNode(port, address.scheme == "udp" ? "udp" : "tcp") { continue }
            return "its logs go to \(address.host):\(port)"
        }
        return nil
    }

    private func isOnEveryNode(_ port: String, _ transport: String) -> Bool {
        let limit = ServiceLabel.publishPrefix + port
        let isOwn = services.contains { service in
            let isEverywhere =
                service.isGlobal && service.summary.tie == nil
                && service.json["deploy"]?["placement"] == .none
            return [nil, "0.0.0.0/0"].contains(service.label(limit))
                && service.json["ports"].elements.contains {
                    $0["published"].text == port && $0["protocol"].text == transport
                        && ($0["mode"] == "ingress" || isEverywhere)
                }
        }
        return isOwn
            || project.around.services.contains { other in
                !services.contains { $0.fullName == other.name }
                    && [nil, "0.0.0.0/0"].contains(other.label(limit))
                    && other.publishesOnEveryNode(port, transport)
            }
    }
}

/// Such as `udp://127.0.0.1:514`, `localhost:24224` or `http://user@[::1]:3100/push`.
private struct LogAddress {
    let scheme: String
    let host: String
    let port: String?

    init(_ text: String) {
        let parts = text.lowercased().split(separator: "://", maxSplits: 1)
        scheme = parts.count == 2 ? String(parts[0]) : ""
        let authority = (parts.last ?? "").prefix { $0 != "/" }.split(separator: "@").last ?? ""
        let digits = authority.reversed().prefix(while: \.isNumber).count
        let hasPort = digits > 0 && authority.dropLast(digits).last == ":"
        port = hasPort ? String(authority.suffix(digits)) : nil
        host = String(hasPort ? authority.dropLast(digits + 1) : authority)
    }

    /// The unspecified address also leads to the machine itself.
    var isLoopback: Bool {
        ["localhost", "[::1]", "0.0.0.0"].contains(host)
            || IPv4Address(host).map { $0.value >> 24 == 127 } == true
    }
}
