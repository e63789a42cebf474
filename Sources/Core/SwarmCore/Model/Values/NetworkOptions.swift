import Base

/// The options of the overlay driver that have an effect.
extension NetworkSpec {
    package static let encryptedOption = "encrypted"
    package static let mtuOption = "com.docker.network.driver.mtu"

    /// As in Docker, the value of the stored option does not matter.
    package var isEncrypted: Bool { isOverlay && driver?.options[Self.encryptedOption] != nil }

    /// Whether a new network with this value of the option is in clear text.
    package static func isClear(_ value: String) -> Bool {
        ["false", "0", "no"].contains(value.lowercased())
    }

    /// Gives a new overlay the option, or removes one that asks for clear text; stored networks keep their meaning.
    package mutating func settleEncryption(byDefault: Bool) {
        guard isOverlay else { return }
        if driver == nil { driver = Driver(name: "overlay") }
        let value = driver?.options[Self.encryptedOption] ?? (byDefault ? "true" : "false")
        driver?.options[Self.encryptedOption] = Self.isClear(value) ? nil : value
    }

    /// The MTU between the nodes, in bytes, if the user has set it.
    package var mtu: Int? {
        guard isOverlay, let mtu = driver?.options[Self.mtuOption].flatMap({ Int($0) }), mtu > 0
        else { return nil }
        return mtu
    }

    /// Whether each node's engine has the network, such as `bridge` or a macvlan.
    package var isOfEngine: Bool { !isOverlay && driverName != "host" }

    /// The lowest level of a node that carries out everything in this spec.
    package var level: NodeLevel { isEncrypted || mtu != nil || isOfEngine ? .networks : .first }
}

/// The options of a task's interface that have an effect.
extension NetworkAttachmentConfig {
    package static let interfaceOption = "com.docker.network.endpoint.ifname"
    package static let sysctlsOption = "com.docker.network.endpoint.sysctls"

    /// The interface's name in the container; nil for `ethN`.
    package var interface: String? {
        options[Self.interfaceOption].flatMap { name in
            let isValid =
                (1...15).contains(name.utf8.count) && name.first?.isLetter == true
                && name.allSatisfy {
                    $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0))
                }
            return isValid && name != "lo" ? name : nil
        }
    }

    /// The interface's sysctls with paths such as `ipv4/conf/IFNAME/rp_filter`; nil if one is invalid.
    package var sysctls: [(path: String, value: String)]? {
        var all: [(path: String, value: String)] = []
        for entry in (options[Self.sysctlsOption] ?? "").split(separator: ",") {
            let sides = entry.split(separator: "=", maxSplits: 1)
            let words = sides.first?.lowercased().split(separator: ".") ?? []
            guard sides.count == 2, words.count == 5, words[0] == "net", words[3] == "ifname",
                ["ipv4", "ipv6", "mpls"].contains(words[1]), !sides[0].contains("/")
            else { return nil }
            all.append(("\(words[1])/\(words[2])/IFNAME/\(words[4])", String(sides[1])))
        }
        return all
    }

    var level: NodeLevel {
        interface != nil || options[Self.sysctlsOption] != nil ? .networks : .first
    }
}
