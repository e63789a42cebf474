import DockerWire
import FoundationEssentials
import HTTPAPI
import LinuxSystem
import Manager
import OpenSSL
import SwarmCore

/// What this machine tells about itself.
enum MachineFacts {
    private static let textBytesMax = 1 << 16

    static func read(name: String) -> DockerNode.Machine {
        var machine = DockerNode.Machine()
        machine.name = name
        machine.version = WaggleVersion.text
        machine.operatingSystem = operatingSystem
        machine.kernel = line("/proc/sys/kernel/osrelease")
        machine.architecture = architecture
        machine.cpuCount = ProcessInfo.processInfo.activeProcessorCount
        machine.memoryBytes = memoryBytes
        return machine
    }

    /// The file of a time zone; nil if there is none.
    @Sendable
    static func zoneFile(_ name: String) -> [UInt8]? {
        guard
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "/_+-".contains($0)) }),
            let bytes = try? TextFile.bytes(
                path: "/usr/share/zoneinfo/\(name)",
                bytesMax: textBytesMax
            ),
            bytes.starts(with: "TZif".utf8)
        else { return nil }
        return bytes
    }

    private static func text(_ path: String) -> String {
        (try? TextFile.read(path: path, bytesMax: textBytesMax)) ?? ""
    }

    private static func line(_ path: String) -> String {
        text(path).split(separator: "\n").first.map { String($0) } ?? ""
    }

    private static var operatingSystem: String {
        let key = "PRETTY_NAME="
        let line = text("/etc/os-release").split(separator: "\n").first { $0.hasPrefix(key) }
        return line.map { $0.dropFirst(key.count).filter { $0 != "\"" } } ?? "Linux"
    }

    private static var memoryBytes: Int64 {
        let line = text("/proc/meminfo").split(separator: "\n").first { $0.hasPrefix("MemTotal:") }
        let kilobytes = line?.split(separator: " ").dropFirst().first.flatMap { Int64($0) } ?? 0
        return kilobytes * 1024
    }

    /// As Docker and images name it.
    private static var architecture: String {
        #if arch(x86_64)
        "amd64"
        #elseif arch(arm64)
        "arm64"
        #else
        "unknown"
        #endif
    }
}

extension DockerNode.Machine {
    /// What managers learn of a node without a container engine: it has room for no task.
    var description: NodeDescription {
        var description = NodeDescription()
        description.hostname = name
        description.platform = platform
        description.resources = Resources()
        description.engine = NodeDescription.Engine()
        return description
    }
}

extension NodeDescription.TLS {
    /// The root that nodes trust and the issuer of their certificates, as `docker` compares them.
    init(_ root: RootCA) throws {
        let issuer = root.rotation?.certificate ?? root.certificate
        self.init(root: root.certificate, issuer: try OpenSSL.Certificate(pem: issuer))
    }

    /// The same for one node.
    init(_ identity: NodeIdentity) throws {
        let chain = try OpenSSL.Certificate.all(pem: identity.certificate).dropFirst()
        let root = try OpenSSL.Certificate(pem: identity.root)
        self.init(root: identity.root, issuer: chain.first ?? root)
    }

    private init(root: [UInt8], issuer: OpenSSL.Certificate) {
        self.init()
        trustRoot = root
        issuerSubject = issuer.subjectBytes
        issuerPublicKey = issuer.publicKeyBytes
    }
}
