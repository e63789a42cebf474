package import Agent
package import Base
package import JSONWire
package import LinuxSystem
import Names
package import Node

/// What a container's `/etc/hosts` and resolv.conf need beyond what its engine writes.
package struct NameFiles: Sendable {
    /// Where the two files are; nil for one that has to stay as it is.
    package struct Paths: Sendable {
        var hosts: String?
        package var resolvConf: String?
        /// The directory that no link may lead out of.
        var root: String?
    }

    private let hostname: String
    private let addresses: [IPAddress]

    /// `namespace`: the path of the container's network namespace, which has its interfaces.
    package init(_ plan: TaskPlan, namespace: String) {
        hostname = plan.hostname
        // Without a network, its name leads to its address on the gateway bridge.
        addresses =
            plan.ownAddresses.isEmpty ? Self.gatewayAddress(in: namespace) : plan.ownAddresses
    }

    private static func gatewayAddress(in namespace: String) -> [IPAddress] {
        let all = try? NetworkNamespace.inside(path: namespace) { () throws(SystemError) in
            try NetworkInterfaces.addresses()
        }
        let own = (all ?? []).filter { $0.interface.hasPrefix("eth") && !$0.address.isV6 }
        return own.max { $0.interface < $1.interface }.map { [$0.address] } ?? []
    }

    /// Changes the files; `gone`: addresses that the container has no more.
    package func write(at paths: Paths, without gone: [IPAddress]) throws(SystemError) {
        if let path = paths.hosts {
            try ForeignFile.edit(.init(path: path, root: paths.root)) { text in
                hosts(HostsFile.text(text, without: gone))
            }
        }
        guard let path = paths.resolvConf else { return }
        try ForeignFile.edit(.init(path: path, root: paths.root), ResolvConf.withOwnServer)
    }

    /// Takes addresses out of the `/etc/hosts` of a process, which may have ended.
    package static func remove(_ addresses: [IPAddress], in pid: Int32) {
        let root = "/proc/\(pid)/root"
        try? ForeignFile.edit(.init(path: root + "/etc/hosts", root: root)) { text in
            HostsFile.text(text, without: addresses)
        }
    }

    private func hosts(_ text: String) -> String {
        HostsFile.text(text, hostname: hostname, addresses: addresses)
    }
}

extension NameFiles.Paths {
    /// The files that the engine has written for an inspected container, but none of its user's.
    package init(of container: JSONValue, by engine: EngineClient) {
        func path(_ key: String) -> String? {
            guard let path = container[key]?.stringValue, let id = container["Id"]?.stringValue,
                path.contains("/\(id)/")
            else { return nil }
            // Inside, they are read-only if the container's root is.
            return engine.settings.root.ownPath(of: path)
        }
        self.init(hosts: path("HostsPath"), resolvConf: path("ResolvConfPath"))
    }

    /// The `/etc/hosts` that a process sees.
    init(in pid: Int32) {
        let root = "/proc/\(pid)/root"
        self.init(hosts: root + "/etc/hosts", resolvConf: nil, root: root)
    }
}
