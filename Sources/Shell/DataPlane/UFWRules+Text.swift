import Base
import Overlay

extension UFWRules {
    /// The content of their table, for `nft`.
    var chains: String {
        // ufw rejects a source's sixth connection within 30 s.
        let recent =
            "set recent { typeof ip saddr; size 65535; flags dynamic,timeout; timeout 1m; }"
        return """
            \(rules.contains { $0.verdict == .limit } ? recent : "")
            chain user {
              \(bridges.map { "iifname \(Self.quoted($0)) return" }.joined(separator: "\n"))
              \(rules.map(Self.text).joined(separator: "\n"))
            }
            chain published {
              type filter hook forward priority -1;
              oifname "\(GatewayBridge.name)" ct state new ct status dnat jump user
            }
            """
    }

    private static func quoted(_ interface: String) -> String {
        "\"\(interface.hasSuffix("+") ? interface.dropLast() + "*" : interface)\""
    }

    private static func text(_ rule: Rule) -> String {
        func matching(_ field: String, _ ports: [ClosedRange<UInt16>]) -> String? {
            let list = ports.map {
                $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)"
            }
            return list.isEmpty ? nil : "ct original \(field) { \(list.joined(separator: ", ")) }"
        }
        let verdict =
            switch rule.verdict {
            case .allow: "return"
            case .deny: "drop"
            case .reject: rule.transport == .tcp ? "reject with tcp reset" : "reject"
            case .limit:
                "update @recent { ip saddr limit rate over 10/minute burst 5 packets } reject"
            }
        return [
            rule.interface.map { "iifname \(quoted($0))" },
            rule.source.map { "ip saddr \($0)" },
            rule.destination.map { "ct original ip daddr \($0)" },
            rule.transport.map { "meta l4proto \($0.rawValue)" },
            matching("proto-src", rule.sourcePorts), matching("proto-dst", rule.ports), verdict,
        ].compactMap(\.self).joined(separator: " ")
    }
}
