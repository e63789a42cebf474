package import Agent
import Base
import DockerWire
import FoundationEssentials
import JSONWire
package import LinuxSystem
import Names
package import SwarmCore

/// The `hosts`, `hostname` and `resolv.conf` of containers for which the engine writes none.
///
/// The engine mounts them from `TASK/own`. Before a task starts, that becomes a link to
/// `TASK/docker/containers/ID`, because programs look for their container's id in `mountinfo`.
/// `TASK/run` tells a later task in the same container whether it has run.
package struct NameFolders: Sendable {
    private static let names = ["hosts", "resolv.conf", "hostname"]

    let path: String

    private func folder(_ id: TaskID) -> String { "\(path)/\(id)/own" }
    private func exists(_ path: String) -> Bool { (try? FileIdentity(path: path)) != nil }

    /// Nil for a container that has the engine's files.
    package func paths(of id: TaskID) -> NameFiles.Paths? {
        guard exists(folder(id)) else { return nil }
        return NameFiles.Paths(
            hosts: folder(id) + "/hosts",
            resolvConf: folder(id) + "/resolv.conf"
        )
    }

    /// Writes the files as dockerd does for this `HostConfig`; those that exist change in place.
    func write(for id: TaskID, like host: JSONValue, _ engine: EngineClient) async throws {
        let hosts = try await Self.hosts(host["ExtraHosts"].texts, engine)
        try DurableFile.makeDirectories(folder(id), mode: 0o755)
        for (name, text) in zip(
            Self.names,
            [hosts, try Self.resolvConf(host, engine.settings), ""]
        ) {
            try ForeignFile.write(.init(path: "\(folder(id))/\(name)"), text)
        }
    }

    /// Completes the files of a container that is about to start.
    package func complete(_ id: TaskID, container: String, hostname: String) throws {
        let (files, target) = (FileManager.default, "docker/containers/\(container)")
        guard NameRule.isContainerID(container),
            exists(folder(id)) || exists("\(path)/\(id)/\(target)")
        else { return }
        if !exists("\(path)/\(id)/\(target)") {
            try DurableFile.makeDirectories("\(path)/\(id)/docker/containers", mode: 0o755)
            try files.moveItem(atPath: folder(id), toPath: "\(path)/\(id)/\(target)")
        }
        if !exists(folder(id)) {
            try files.createSymbolicLink(atPath: folder(id), withDestinationPath: target)
        }
        try ForeignFile.write(.init(path: folder(id) + "/hostname"), hostname + "\n")
    }

    /// When a container last started before a task got it; nil until that is noted.
    func lastStart(before task: SwarmTask) throws -> String? {
        let text = try TextFile.text(ifAny: "\(path)/\(task.containerTask)/run", bytesMax: 256)
        let lines = (text ?? "").split(separator: "\n", omittingEmptySubsequences: false)
        return lines.count > 1 && lines[0] == "\(task.id)" ? String(lines[1]) : nil
    }

    /// Stores that time; it blocks the thread.
    func note(lastStart: String, before task: SwarmTask) throws {
        let folder = "\(path)/\(task.containerTask)"
        try DurableFile.makeDirectories(folder, mode: 0o755)
        try DurableFile.replace(folder + "/run", with: Array("\(task.id)\n\(lastStart)\n".utf8))
    }

    /// Gives the files to the container's root.
    package func remap(_ id: TaskID, by owners: OwnerMap) throws(SystemError) {
        let (user, group) = owners.onNode(user: 0, group: 0)
        for name in Self.names where exists(folder(id)) {
            try MemoryFolder.give("\(folder(id))/\(name)", user: user, group: group)
        }
    }

    package func remove(_ id: TaskID) throws {
        if exists("\(path)/\(id)") { try FileManager.default.removeItem(atPath: "\(path)/\(id)") }
    }

    /// Removes the files of containers that went while the daemon was away.
    package func removeAll(but known: [TaskID]) throws {
        let all = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        for id in Set(all.compactMap { TaskID($0) }).subtracting(known) { try remove(id) }
    }

    // MARK: Their texts

    /// `extra`: lines such as `NAME:ADDRESS`.
    static func hosts(_ extra: [String], _ engine: EngineClient) async throws -> String {
        var text = HostsFile.text(nil, hostname: nil, addresses: [])
        for line in extra {
            let name = line.prefix { $0 != ":" }
            let address = String(line.dropFirst(name.count + 1))
            for address in address == "host-gateway" ? try await gateways(of: engine) : [address] {
                text += "\(address)\t\(name)\n"
            }
        }
        return text
    }

    private static func gateways(of engine: EngineClient) async throws -> [String] {
        if !engine.settings.hostGateways.isEmpty { return engine.settings.hostGateways }
        var subnets: [JSONValue] = []
        do {
            subnets = try await engine.get("/networks/bridge")["IPAM"]?["Config"]?.arrayValue ?? []
        } catch {
            // An engine may run without its default network.
            if error.status != 404 { throw error }
        }
        // dockerd names no gateway in its first run, and then has the subnet's first address.
        let found = subnets.compactMap { subnet -> String? in
            if let gateway = subnet["Gateway"]?.stringValue, gateway != "" { return gateway }
            let first = (subnet["Subnet"]?.stringValue ?? "").prefix { $0 != "/" }
            return IPv4Address(String(first)).map { "\(IPv4Address($0.value &+ 1))" }
        }
        if found.isEmpty {
            throw TaskRefusal(description: "unable to derive the IP value for host-gateway")
        }
        return found
    }

    /// Search domains and options are the user's, or else the engine's, or else the machine's.
    private static func resolvConf(_ host: JSONValue, _ engine: EngineSettings) throws -> String {
        func read(_ path: String) throws -> ResolvConf? {
            try TextFile.text(ifAny: path, bytesMax: 1 << 20).map { ResolvConf($0, own: nil) }
        }
        var machine = try read("/etc/resolv.conf") ?? ResolvConf("")
        if machine.nameServers.map({ "\($0.endpoint.address)" }) == ["127.0.0.53"] {
            machine = try read(ResolvConf.systemdPath) ?? machine
        }
        let lines = [
            ("search", [host["DnsSearch"].texts, engine.dnsSearch, machine.searchWords]),
            ("options", [host["DnsOptions"].texts, engine.dnsOptions, machine.options]),
        ]
        .map { key, lists in ([key] + (lists.first { !$0.isEmpty } ?? [])).joined(separator: " ") }
        return ResolvConf.withOwnServer(lines.joined(separator: "\n"))
    }
}
