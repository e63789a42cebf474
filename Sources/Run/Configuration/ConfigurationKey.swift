import HTTPAPI
import JSONWire

/// A configuration key that an environment variable, and in some cases a flag, can set.
struct ConfigurationKey {
    /// Conversion of a variable's text to JSON.
    enum Kind {
        case text
        /// Empty means null.
        case textOrNull
        case number
        /// `true` or `false`.
        case truth
        /// Elements separated by commas; empty means the empty list.
        case list
    }

    let path: [String]
    let kind: Kind
    var flag: String?

    init(_ path: String, _ kind: Kind, flag: String? = nil) {
        self.path = path.split(separator: ".").map { String($0) }
        self.kind = kind
        self.flag = flag
    }

    /// All scalars and lists of scalars, section by section.
    static let all = [
        ConfigurationKey("node.name", .text, flag: "--name"),
        ConfigurationKey("stateDirectory", .text, flag: "--state-dir"),
        ConfigurationKey("api.socket", .text, flag: "--socket"),
        ConfigurationKey("api.group", .textOrNull),
        ConfigurationKey("dns.upstreams", .list, flag: "--upstream"),
        ConfigurationKey("dns.profile", .text),
        ConfigurationKey("dns.ttl.task", .number),
        ConfigurationKey("dns.ttl.vip", .number),
        ConfigurationKey("dns.ttl.negative", .number),
        ConfigurationKey("dns.zoneFiles", .list),
        ConfigurationKey("dns.forwardLimit", .number),
        ConfigurationKey("dns.cacheEntries", .number),
        ConfigurationKey("dns.threads", .number),
        ConfigurationKey("dns.external.zone", .text),
        ConfigurationKey("dns.external.listen", .text),
        ConfigurationKey("dns.external.rateLimit", .number),
        ConfigurationKey("gossip.bind", .text, flag: "--gossip-bind"),
        ConfigurationKey("gossip.advertise", .text, flag: "--gossip-advertise"),
        ConfigurationKey("gossip.join", .list, flag: "--gossip-join"),
        ConfigurationKey("gossip.loopbackPort", .number),
        ConfigurationKey("gossip.profile", .text),
        ConfigurationKey("gossip.delegate", .text),
        ConfigurationKey("gossip.keys", .list),
        ConfigurationKey("gossip.insecure", .truth),
        ConfigurationKey("cluster.listen", .text),
        ConfigurationKey("cluster.advertise", .text),
        ConfigurationKey("cluster.init", .truth),
        ConfigurationKey("engine.socket", .text, flag: "--engine"),
        ConfigurationKey("engine.devices", .list),
        ConfigurationKey("engine.security", .list),
        ConfigurationKey("overlay.balance", .truth),
        ConfigurationKey("overlay.publish", .list),
        ConfigurationKey("overlay.limitForwarding", .truth),
        ConfigurationKey("overlay.outboundIPv6", .truth),
        ConfigurationKey("overlay.encrypted", .truth),
        ConfigurationKey("overlay.gatewaySubnet", .text),
        ConfigurationKey("metrics.listen", .textOrNull),
        ConfigurationKey("metrics.nameSample", .number),
        ConfigurationKey("log.level", .text, flag: "--log-level"),
        ConfigurationKey("log.format", .text),
        ConfigurationKey("log.queries", .number),
    ]

    /// Sections with reserved variable names, so that a misspelt variable is an error.
    static let sections = [
        "node", "stateDirectory", "api", "dns", "gossip", "cluster", "engine", "overlay", "metrics",
        "log", "sandboxes", "endpoints", "networks",
    ]

    /// Sections that null disables and that a variable or flag enables again.
    static let nullable = ["gossip", "cluster", "engine"]

    /// The path with dots, such as `dns.ttl.task`.
    var dotted: String { path.joined(separator: ".") }

    /// The name of the environment variable, such as `WAGGLE_DNS_TTL_TASK`.
    var variable: String { Self.variable(path) }

    /// `WAGGLE_` and the path in upper snake case: `cacheEntries` becomes `CACHE_ENTRIES`.
    static func variable(_ path: [String]) -> String {
        "WAGGLE"
            + path.map { word in
                word.replacing("IPv6", with: "Ipv6").reduce(into: "_") { name, letter in
                    name += letter.isUppercase ? "_\(letter)" : letter.uppercased()
                }
            }.joined()
    }

    /// The JSON value for the text of a variable; decoding validates it.
    func value(of text: String) -> JSONValue {
        switch kind {
        case .text: .string(text)
        case .textOrNull: text.isEmpty ? .null : .string(text)
        case .number: Int(text).map { .integer($0) } ?? .string(text)
        case .truth: ["true": true, "false": false][text.lowercased()] ?? .string(text)
        case .list: .strings(Self.elements(text))
        }
    }

    private static func elements(_ text: String) -> [String] {
        guard !text.allSatisfy({ $0 == " " }) else { return [] }
        return text.split(separator: ",", omittingEmptySubsequences: false).map { element in
            let start = element.drop { $0 == " " }
            return String(start.prefix(start.count - start.reversed().prefix { $0 == " " }.count))
        }
    }
}
