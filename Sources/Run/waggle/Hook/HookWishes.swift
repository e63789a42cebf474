package import Base
import HTTPAPI
package import JSONWire
package import Names

/// The DNS settings in a container's annotations; docs/guides/oci-hook.md has the table.
///
/// An invalid annotation is an error: a container with wrong names must not start.
package struct HookWishes: Hashable, Sendable {
    /// A value for one network, or for the only network.
    package struct Assigned<Value: Hashable & Sendable>: Hashable, Sendable {
        package let network: String?
        package let value: Value
    }

    package static let prefix = "io.waggle."

    /// Empty for a container that Waggle does not serve.
    package private(set) var networks: [String] = []
    /// Nil for a name derived from the container's id.
    package private(set) var sandbox: String?
    package private(set) var name: String?
    package private(set) var aliases: [String] = []
    package private(set) var service: String?
    package private(set) var serviceID: String?
    package private(set) var serviceAliases: [String] = []
    package private(set) var ports: [ServicePort] = []
    package private(set) var addresses: [Assigned<IPAddress>] = []
    package private(set) var virtualAddresses: [Assigned<IPAddress>] = []
    package private(set) var upstreams: [UpstreamChoice] = []
    package private(set) var isInternal = false
    /// Nil without the annotation.
    package private(set) var redirect: Bool?
    /// Whether the container's resolv.conf stays unchanged.
    package private(set) var keepsResolvConf = false

    /// Throws: `FieldError` for an unknown or invalid annotation under `prefix`.
    package init(_ annotations: [String: String]) throws(FieldError) {
        for key in annotations.keys.sorted() where key.hasPrefix(Self.prefix) {
            guard let text = annotations[key] else { continue }
            try read(String(key.dropFirst(Self.prefix.count)), Value(key: key, text: text))
        }
    }

    private mutating func read(_ key: String, _ value: Value) throws(FieldError) {
        switch key {
        case "networks": networks = try value.names()
        case "sandbox": sandbox = try value.name()
        case "name": name = try value.name()
        case "aliases": aliases = try value.names()
        case "service": service = try value.name()
        case "service-id":
            serviceID = try value.one(NameRule.idWanted) { NameRule.isID($0) ? $0 : nil }
        case "service-aliases": serviceAliases = try value.names()
        case "ports":
            ports = try value.list("PROTO:NAME:PORT such as tcp:http:8080") { ServicePort($0) }
        case "ip": addresses = try value.addresses()
        case "vip": virtualAddresses = try value.addresses()
        case "upstreams": upstreams = try value.list(Value.upstreamWanted, Value.upstream)
        case "internal": isInternal = try value.bool()
        case "redirect": redirect = try value.bool()
        case "resolv-conf":
            keepsResolvConf = try value.one("rewrite or keep") {
                ["rewrite": false, "keep": true][$0]
            }
        default: throw FieldError(path: value.key, .unknownKey(allowed: Self.keys))
        }
    }

    private static let keys = [
        "networks", "sandbox", "name", "aliases", "service", "service-id", "service-aliases",
        "ports", "ip", "vip", "upstreams", "internal", "redirect", "resolv-conf",
    ].map { prefix + $0 }

    /// One annotation and its parsers.
    private struct Value {
        let key: String
        let text: String

        static let upstreamWanted =
            "ADDR, ADDR:PORT, or sandbox=ADDR to query from inside the container"

        static func upstream(_ text: String) -> UpstreamChoice? {
            let inside = "sandbox="
            let isInside = text.hasPrefix(inside)
            let server = JSONValue.string(isInside ? String(text.dropFirst(inside.count)) : text)
            var spec = try? UpstreamChoice(server, path: "")
            spec?.fromSandbox = isInside
            return spec
        }

        func one<Parsed>(
            _ wanted: String,
            _ parse: (String) -> Parsed?
        ) throws(FieldError) -> Parsed {
            guard let parsed = parse(text) else { throw wrong(text, wanted) }
            return parsed
        }

        /// Parses words separated by commas or spaces.
        func list<Parsed: Hashable>(
            _ wanted: String,
            _ parse: (String) -> Parsed?
        ) throws(FieldError) -> [Parsed] {
            var list: [Parsed] = []
            for word in text.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
                guard let parsed = parse(String(word)) else { throw wrong(String(word), wanted) }
                if !list.contains(parsed) { list.append(parsed) }
            }
            if list.isEmpty || list.count > ObjectReader.listCountMax { throw wrong(text, wanted) }
            return list
        }

        func name() throws(FieldError) -> String {
            try one(NameRule.nameWanted, NameRule.typed)
        }

        func names() throws(FieldError) -> [String] {
            try list("names: \(NameRule.nameWanted)", NameRule.typed)
        }

        func bool() throws(FieldError) -> Bool {
            try one("true or false") { ["true": true, "false": false][$0] }
        }

        func addresses() throws(FieldError) -> [Assigned<IPAddress>] {
            try list("ADDR or NETWORK=ADDR") { word in
                let parts = word.split(
                    separator: "=",
                    maxSplits: 1,
                    omittingEmptySubsequences: false
                )
                .map { String($0) }
                guard let address = parts.last.flatMap({ IPAddress($0) }), !address.isUnspecified
                else { return nil }
                if parts.count == 1 { return Assigned(network: nil, value: address) }
                return NameRule.isName(parts[0])
                    ? Assigned(network: parts[0], value: address) : nil
            }
        }

        private func wrong(_ found: String, _ wanted: String) -> FieldError {
            FieldError(
                path: key,
                .wrong(found: JSONValue.string(found).shown, allowed: wanted)
            )
        }
    }
}
