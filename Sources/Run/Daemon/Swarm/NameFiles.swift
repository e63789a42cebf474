import Agent
import Base
import LinuxSystem
import Names
import Node

/// What a container's `/etc/hosts` and resolv.conf need beyond what its engine writes.
struct NameFiles: Sendable {
    private let hostname: String
    private let addresses: [IPAddress]

    /// `namespace`: the path of the container's network namespace, which has its interfaces.
    init(_ plan: TaskPlan, namespace: String) {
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

    /// Changes the files of a running process; the containers in its namespace have the same ones.
    ///
    /// `gone`: addresses that it has no more. `setsResolver`: false to leave resolv.conf as it is.
    func write(in pid: Int32, without gone: [IPAddress], setsResolver: Bool) throws(SystemError) {
        let root = "/proc/\(pid)/root"
        try ForeignFile.edit(.init(path: root + "/etc/hosts", root: root)) { text in
            hosts(HostsFile.text(text, without: gone))
        }
        guard setsResolver else { return }
        try ForeignFile.edit(
            .init(path: root + "/etc/resolv.conf", root: root),
            ResolvConf.withOwnServer
        )
    }

    /// Takes addresses out of the `/etc/hosts` of a process, which may have ended.
    static func remove(_ addresses: [IPAddress], in pid: Int32) {
        let root = "/proc/\(pid)/root"
        try? ForeignFile.edit(.init(path: root + "/etc/hosts", root: root)) { text in
            HostsFile.text(text, without: addresses)
        }
    }

    /// Like `write`, for one of the files that podman's containers get.
    func adjust(_ file: ContainerFile) -> ContainerFile {
        var file = file
        let text = String(decoding: file.bytes, as: UTF8.self)
        file.bytes = Array(
            (file.path == "/etc/hosts" ? hosts(text) : ResolvConf.withOwnServer(text)).utf8
        )
        return file
    }

    private func hosts(_ text: String) -> String {
        HostsFile.text(text, hostname: hostname, addresses: addresses)
    }
}
