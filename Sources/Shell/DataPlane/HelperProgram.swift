import Base
import LinuxSystem
import Overlay

/// A helper program with its arguments and input.
struct HelperProgram: Sendable {
    /// Enough for the interfaces of 10,000 containers.
    private static let outputBytesMax = 1 << 25

    let name: String
    let arguments: [String]
    var input = ""

    static func nft(_ rules: String) -> HelperProgram {
        HelperProgram(name: "nft", arguments: ["-f", "-"], input: rules)
    }

    static func iptables(_ arguments: String, isV6: Bool = false) -> HelperProgram {
        // Another program may hold the lock of the rules for a moment.
        let words = ["-w", "5"] + arguments.split(separator: " ").map { String($0) }
        return HelperProgram(name: isV6 ? "ip6tables" : "iptables", arguments: words)
    }

    /// Puts the gateway bridge into a zone of firewalld until that restarts; nil takes it out.
    static func firewallZone(_ zone: String?) -> HelperProgram {
        let words = zone.map { ["--zone=\($0)", "--add-interface"] } ?? ["--remove-interface"]
        return HelperProgram(name: "firewall-cmd", arguments: words + [GatewayBridge.name])
    }

    /// Debian's packages of the programs that have to be there.
    private static let packages = [
        "ip": "iproute2", "nft": "nftables", "wg": "wireguard-tools",
    ]

    /// Returns its standard output.
    @discardableResult
    func run() throws(Program.Failure) -> String {
        try Program.output(
            of: name,
            arguments,
            input: input,
            outputBytesMax: Self.outputBytesMax
        )
    }

    /// What failed, with the program's own words, in one line.
    func complaint(_ failure: Program.Failure) -> Complaint {
        let lines = failure.message.split(separator: "\n").map { String($0) }
        let command = ([name] + arguments).joined(separator: " ")
        // iptables begins with a warning if the machine has rules of both of its kinds.
        let reason =
            lines.first { !$0.hasPrefix("# ") } ?? "it exited with status \(failure.status)"
        if reason.hasPrefix("posix_spawnp"), let package = Self.packages[name] {
            return Complaint("\(name): \(reason)", fix: "install \(package)")
        }
        return "\(command): \(reason)"
    }
}

extension HelperProgram {
    /// A program with arguments that have no spaces.
    init(_ line: String) {
        let words = line.split(separator: " ").map { String($0) }
        self.init(name: words.first ?? "", arguments: Array(words.dropFirst()))
    }
}

/// Runs code in a network namespace; `nil` is a namespace that cannot be entered.
func inNamespace<Value: Sendable>(
    _ path: String,
    _ body: @escaping @Sendable () -> Value
) throws(SystemError) -> Value {
    try NetworkNamespace.inside(path: path) { () throws(SystemError) in body() }
}
