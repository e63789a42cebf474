package import JSONWire
import Overlay
import SwarmCore

/// Changes the body of `containers/create` so that the container waits at the gate after each start.
///
/// The gate takes the place of dockerd's init program, which leaves the container's command as it is.
/// Where the engine would not run that, the gate becomes the entrypoint. `GateLabel` keeps what was
/// changed.
package struct GateRequest: Sendable {
    /// The files of the gate, by their names, which stay since containers have them mounted.
    package enum Program: String, CaseIterable, Sendable {
        /// It may execute a command that only its owner may, as the runtime does.
        case usual = "gate"
        /// Under `no-new-privileges`, a command gets only those of its file's capabilities that the
        /// gate has.
        case capable = "gate-capable"
        /// Capabilities of a file would reset the limit of the stack, and podman's ambient ones.
        case plain = "gate-plain"
        /// It stays as the container's init process.
        case supervisor = "gate-init"

        /// The permitted capabilities of the file, one bit each; a container's own limit them.
        package var capabilities: UInt64 {
            switch self {
            case .usual: 1 << 1
            case .capable: .max
            case .plain, .supervisor: 0
            }
        }
    }

    /// What matters of the container engine.
    package struct Engine: Sendable {
        package var isPodman = false
        /// Whether files need a label of SELinux.
        package var relabels = false
        package var hasInitProgram = true
        /// The defaults for containers that do not set `Init` or `no-new-privileges`.
        package var usesInit = false
        package var forbidsNewPrivileges = false
        /// Whether its default limits have one for the stack.
        package var limitsStack = false

        /// A dockerd with its defaults.
        package init() {}
    }

    /// The gates of standalone containers wait only while this file is in the state directory.
    package static let presenceFile = "gate/presence/wait"
    static let presencePath = "/dev/.waggle"
    static let initPath = "/sbin/docker-init"
    static let entrypointPath = "/.waggle-gate"

    /// The user's `HostConfig`.
    package let host: JSONValue
    private let body: JSONValue
    private let engine: Engine
    private let isTask: Bool

    /// `isTask`: false for a standalone container, whose body names networks of the swarm.
    package init(_ body: JSONValue, on engine: Engine, isTask: Bool) {
        host = body["HostConfig"] ?? [:]
        self.body = body
        self.engine = engine
        self.isTask = isTask
    }

    /// Whether the gate becomes the entrypoint, for which it needs the image's command.
    package var isEntrypoint: Bool {
        let hidden = ["/sbin", "/usr", "/usr/sbin", Self.initPath, "/usr" + Self.initPath]
        return !engine.hasInitProgram || engine.isPodman || sharesProcesses
            || host.mountTargets.contains(where: hidden.contains)
    }

    /// Whether the container can be made to start without Waggle; podman refuses a missing mount.
    package var canOpenAlone: Bool {
        !isTask && !engine.isPodman && !host.mountTargets.contains("/dev")
    }

    /// The file that the container gets.
    package var program: Program {
        if !sharesProcesses, host["Init"]?.boolValue ?? engine.usesInit { return .supervisor }
        let limitsStack = host["Ulimits"]?.arrayValue?.contains { $0["Name"] == "stack" } == true
        if engine.isPodman || limitsStack || engine.limitsStack { return .plain }
        let option = host["SecurityOpt"].texts.last { $0.hasPrefix("no-new-privileges") }
        let isLimited = option.map { $0 == "no-new-privileges" || $0.hasSuffix("true") }
        return isLimited ?? engine.forbidsNewPrivileges ? .capable : .usual
    }

    /// The files of `/etc` that the engine does not write for this container, by their names.
    package var files: [String] {
        let names =
            engine.isPodman ? ["hosts", "resolv.conf"] : ["hostname", "hosts", "resolv.conf"]
        guard engine.isPodman || disablesNetwork else { return [] }
        return names.filter { !host.mountTargets.contains("/etc/\($0)") }
    }

    /// dockerd runs no init program in another one's process namespace.
    private var sharesProcesses: Bool {
        !["", "private"].contains(host["PidMode"]?.stringValue ?? "")
    }

    private var hasEngineNetworks: Bool { isTask && host["NetworkMode"] != "none" }

    /// That saves much of dockerd's time, but the container can never join one of its networks.
    private var disablesNetwork: Bool { isTask && !hasEngineNetworks && !engine.isPodman }

    /// The new body.
    ///
    /// - Parameters:
    ///   - gate: The engine's path of `program`.
    ///   - folder: The engine's path of the directory with `files`.
    ///   - image: The image's `Config`, if `isEntrypoint`.
    ///   - presence: The engine's path of the directory of `presenceFile`, if `canOpenAlone`.
    /// - Returns: The body for the engine.
    /// - Throws: `DockerFault` if neither the body nor the image has a command.
    package func body(
        gate: String,
        folder: String,
        image: JSONValue,
        presence: String? = nil
    ) throws(DockerFault) -> JSONValue {
        var (body, new) = (body, changedHost)
        var label = GateLabel(path: isEntrypoint ? Self.entrypointPath : Self.initPath)
        for key in Set(Optional(host).keys + Optional(new).keys).sorted()
        where host[key] != new[key] {
            label.host[key] = host[key] ?? .null
        }
        label.files = files.map { "/etc/\($0)" }
        if isEntrypoint {
            let (entrypoint, arguments) = command(in: image)
            if (entrypoint + arguments).isEmpty { throw DockerFault(400, "no command specified") }
            body["Entrypoint"] = [.string(label.path)]
            body["Cmd"] = .strings(["--"] + entrypoint + arguments)
            label.entrypointCount = entrypoint.count
        }
        mount(gate, at: label.path, isReadOnly: true, in: &new)
        for name in files {
            let isReadOnly = host["ReadonlyRootfs"] == true
            mount("\(folder)/\(name)", at: "/etc/\(name)", isReadOnly: isReadOnly, in: &new)
        }
        if let presence, !presence.contains(":") {
            // Only for `Binds` does the engine create a missing source.
            new["Binds"] = .strings(
                new["Binds"].texts + [
                    "\(presence):\(Self.presencePath):ro\(engine.relabels ? ",z" : "")"
                ]
            )
            label.files.append(Self.presencePath)
        }
        var labels = body["Labels"] ?? [:]
        labels[ContainerLabel.gate] = .string("\(label.json)")
        (body["HostConfig"], body["Labels"]) = (new, labels)
        if disablesNetwork { body["NetworkDisabled"] = true }
        if !isTask { body["NetworkingConfig"] = nil }
        return body
    }

    /// The `HostConfig` without what only the node can carry out.
    private var changedHost: JSONValue {
        var host = host
        host["Init"] = .bool(!isEntrypoint)
        if !isTask { host["NetworkMode"] = "none" }
        if let sysctls = host["Sysctls"]?.objectValue {
            // The runtime would not find the interface.
            let early = sysctls.filter { sysctl in
                guard let setting = KernelSetting(interfaceSysctl: sysctl.key, "") else {
                    return true
                }
                return hasEngineNetworks && setting.interface.hasPrefix("eth")
            }
            host["Sysctls"] = .object(early)
        }
        guard engine.isPodman else { return host }
        // podman refuses these without a network of its own.
        let ports = hasEngineNetworks ? [] : ["PortBindings", "PublishAllPorts"]
        for key in ["Dns", "DnsSearch", "DnsOptions", "ExtraHosts"] + ports where host[key].isSet {
            host[key] = nil
        }
        return host
    }

    /// What the engine would make of the user's command and the image's.
    private func command(in image: JSONValue) -> (entrypoint: [String], arguments: [String]) {
        func words(_ value: JSONValue?) -> [String]? {
            value?.stringValue.map { [$0] } ?? value?.arrayValue?.compactMap(\.stringValue)
        }
        let (own, arguments) = (words(body["Entrypoint"]), words(body["Cmd"]) ?? [])
        if let own, !own.isEmpty { return (own == [""] ? [] : own, arguments) }
        return (
            own ?? words(image["Entrypoint"]) ?? [],
            arguments.isEmpty ? words(image["Cmd"]) ?? [] : arguments
        )
    }

    /// Only `Binds` can ask for a label of SELinux, and a path with a colon cannot be written there.
    private func mount(
        _ source: String,
        at target: String,
        isReadOnly: Bool,
        in host: inout JSONValue
    ) {
        if engine.relabels, !source.contains(":") {
            let bind = "\(source):\(target):\(isReadOnly ? "ro" : "rw"),z"
            host["Binds"] = .strings(host["Binds"].texts + [bind])
            return
        }
        let mount: JSONValue = [
            "Type": "bind", "Source": .string(source), "Target": .string(target),
            "ReadOnly": .bool(isReadOnly),
        ]
        host["Mounts"] = .array((host["Mounts"]?.arrayValue ?? []) + [mount])
    }
}

extension JSONValue {
    /// The paths in the container at which a `HostConfig` mounts something.
    var mountTargets: [String] {
        let mounts = (self["Mounts"]?.arrayValue ?? []).compactMap { $0["Target"]?.stringValue }
        return (mounts + self["Binds"].texts.map(\.bindTarget) + self["Tmpfs"].keys).map {
            "/" + $0.split(separator: "/").joined(separator: "/")
        }
    }
}

extension String {
    /// The path in the container, of `[SOURCE:]TARGET[:OPTIONS]`.
    var bindTarget: String { String(split(separator: ":").prefix(2).last ?? "") }
}
