package import JSONWire
package import LinuxSystem

/// The settings of the container engine that concern a new container.
///
/// dockerd shows some of them only in its command line and its `daemon.json`.
package struct EngineSettings: Hashable, Sendable {
    private struct Defaults: Hashable, Sendable {
        var gateways: [String] = []
        var ports: String?
        var logDriver = ""
        var limitsLogs = false
    }

    /// Whether it runs with `--selinux-enabled`.
    package private(set) var hasSELinux = false
    /// Whether containerd keeps dockerd's images, whose ids are then not their configurations'.
    package private(set) var hasContainerdStore = false
    /// Whether it runs with `userns-remap`.
    package private(set) var isRemapped = false
    package private(set) var forbidsNewPrivileges = false
    /// Whether it has the program `docker-init`.
    package private(set) var hasInitProgram = false
    /// Whether containers get an init process unless they say otherwise.
    package private(set) var usesInit = false
    package private(set) var limitsStack = false
    /// Empty if the engine has not named it.
    package private(set) var dataRoot = ""
    /// Where the images are: `dataRoot`, or the directory of containerd.
    package private(set) var imageRoot = ""
    package private(set) var authorizationPlugins: [String] = []
    package private(set) var dnsServers: [String] = []
    package private(set) var dnsSearch: [String] = []
    package private(set) var dnsOptions: [String] = []
    private var defaults = Defaults()
    /// The files as the engine sees them.
    package private(set) var root = ProcessRoot(of: 1)

    private static let fileBytesMax = 1 << 20
    private static let bindingOption = "com.docker.network.bridge.host_binding_ipv4"
    private static let containerdRoot = "/var/lib/containerd"

    /// The addresses for `host-gateway`; empty for that of the default bridge.
    package var hostGateways: [String] { defaults.gateways }
    /// The address for the ports of new bridge networks that name none; nil for all addresses.
    package var portAddress: String? { defaults.ports }

    /// The default driver, and whether its options limit the size of logs.
    var logDriver: String { defaults.logDriver }
    var limitsLogs: Bool { defaults.limitsLogs }

    /// The settings of an engine that has said nothing.
    package init() {}

    /// What a running dockerd's flags and `daemon.json` tell, before it has been asked anything.
    package init(ofDockerdAt socket: String) throws {
        try readProcess(named: "dockerd", at: socket)
    }

    /// Reads the answers to `/info` and `/version`.
    init(info: JSONValue, version: JSONValue) {
        dataRoot = info["DockerRootDir"]?.stringValue ?? ""
        defaults.logDriver = info["LoggingDriver"]?.stringValue ?? ""
        authorizationPlugins =
            info["Plugins"]?["Authorization"]?.arrayValue?.compactMap(\.stringValue) ?? []
        let options = info["SecurityOptions"]?.arrayValue ?? []
        hasContainerdStore =
            info["DriverStatus"]?.arrayValue?.contains([
                "driver-type", "io.containerd.snapshotter.v1",
            ])
            == true
        let isSystems =
            info["Containerd"]?["Address"]?.stringValue?.hasSuffix(
                "/run/containerd/containerd.sock"
            ) == true
        imageRoot =
            !hasContainerdStore
            ? dataRoot : isSystems ? Self.containerdRoot : dataRoot + "/containerd/daemon"
        isRemapped = options.contains("name=userns")
        hasSELinux = options.contains("name=selinux")
        forbidsNewPrivileges = options.contains("name=no-new-privileges")
        let components = version["Components"]?.arrayValue ?? []
        hasInitProgram = components.contains { $0["Name"] == "docker-init" }
    }

    /// Takes dockerd's flags and the content of its `daemon.json`.
    package mutating func take(flags words: [String], file: JSONValue) {
        func texts(_ key: String) -> [String] {
            (file[key]?.arrayValue ?? [file[key] ?? .null]).compactMap(\.stringValue)
        }
        func values(_ flag: String, _ keys: String...) -> [String] {
            (Self.values(of: flag, in: words) + keys.flatMap(texts)).filter { !$0.isEmpty }
        }
        usesInit = file["init"] == true || words.contains("--init") || words.contains("--init=true")
        limitsStack =
            file["default-ulimits"]?["stack"] != nil
            || values("--default-ulimit").contains { $0.hasPrefix("stack=") }
        defaults.limitsLogs =
            file["log-opts"]?["max-size"] != nil
            || values("--log-opt").contains { $0.hasPrefix("max-size=") }
        dnsServers = values("--dns", "dns")
        dnsSearch = values("--dns-search", "dns-search")
        dnsOptions = values("--dns-opt", "dns-opts")
        defaults.gateways = values("--host-gateway-ip", "host-gateway-ip", "host-gateway-ips")
        let prefix = "bridge=\(Self.bindingOption)="
        let flag = values("--default-network-opt").last { $0.hasPrefix(prefix) }
        defaults.ports =
            flag.map { String($0.dropFirst(prefix.count)) }
            ?? file["default-network-opts"]?["bridge"]?[Self.bindingOption]?.stringValue
    }

    /// Takes the `config.toml` of the system's containerd, which may name another directory.
    package mutating func take(containerdFile text: String) {
        guard imageRoot == Self.containerdRoot else { return }
        let lines = text.split(whereSeparator: \.isNewline).map { $0.drop(while: \.isWhitespace) }
        for line in lines.prefix(while: { $0.first != "[" }) {
            let parts = line.split { $0 == "\"" || $0 == "'" }
            if parts.count > 1, parts[0].filter({ !$0.isWhitespace }) == "root=" {
                imageRoot = String(parts[1])
            }
        }
    }

    private static func values(of flag: String, in words: [String]) -> [String] {
        zip(words, words.dropFirst() + [""]).compactMap { word, next in
            if word == flag { return next }
            return word.hasPrefix(flag + "=") ? String(word.dropFirst(flag.count + 1)) : nil
        }
    }

    /// Finds the engine's process in this network namespace, and reads dockerd's configuration.
    ///
    /// Returns the process id of dockerd, if that is the engine.
    @discardableResult
    mutating func readProcess(
        named program: String,
        at socket: String
    ) throws(EngineProblem) -> Int32? {
        let own = try? FileIdentity(path: "/proc/self/ns/net")
        let engines = (Processes.all ?? []).sorted().filter { pid in
            (try? FileIdentity(path: "/proc/\(pid)/ns/net")) == own
                && (try? TextFile.read(path: "/proc/\(pid)/comm", bytesMax: 64)) == program + "\n"
        }
        let named = engines.first { ProcessWatch.command(of: $0).contains { $0.hasSuffix(socket) } }
        guard let pid = named ?? engines.first else { return nil }
        root = ProcessRoot(of: pid)
        guard program == "dockerd" else { return nil }
        let words = ProcessWatch.command(of: pid)
        let name = Self.values(of: "--config-file", in: words).last ?? "/etc/docker/daemon.json"
        let path = "/proc/\(pid)/" + (name.hasPrefix("/") ? "root" : "cwd/") + name
        var file = name
        do {
            let text = try TextFile.text(ifAny: path, bytesMax: Self.fileBytesMax) ?? ""
            // dockerd takes an empty file, and the last of two equal keys.
            take(
                flags: words,
                file: text.allSatisfy(\.isWhitespace)
                    ? [:] : try JSONValue(parsing: text, limits: .request)
            )
            file = "/etc/containerd/config.toml"
            guard imageRoot == Self.containerdRoot else { return pid }
            let containerd = try TextFile.text(
                ifAny: root.ownPath(of: file),
                bytesMax: Self.fileBytesMax
            )
            take(containerdFile: containerd ?? "")
        } catch {
            throw .settings(file: file, why: "\(error)")
        }
        return pid
    }
}
