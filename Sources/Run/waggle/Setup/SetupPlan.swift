import Base
import JSONWire
import LinuxSystem
import Terminal

/// The steps that give Docker's socket to Waggle, or back to dockerd.
///
/// All changes are files of their own under `/etc/systemd/system`. So undoing them needs no record
/// and no daemon, also after an interruption.
struct SetupPlan {
    static let engineSocket = "/run/dockerd.sock"
    private static let manual = "export DOCKER_HOST=unix:///run/waggle/waggle.sock instead"
    private static let unit = "waggle-docker.socket"
    private static let unitFile = "/etc/systemd/system/\(unit)"
    private static let dockerDropIn = "/etc/systemd/system/docker.socket.d/waggle-setup.conf"
    private static let waggleDropIn = "/etc/systemd/system/waggle.service.d/waggle-setup.conf"
    private static let heading = "# Written by 'waggle setup'; 'waggle setup --undo' removes it.\n"
    /// A stopped dockerd cannot tell where its swarm is.
    private static let rootComment = "# dockerd's data root: "
    /// Docker's unit allows three starts a minute.
    private static let resetDocker = SetupStep.systemctl(
        "reset-failed docker.service docker.socket",
        isOptional: true
    )

    private(set) var steps: [SetupStep] = []
    /// Whether dockerd runs and is restarted.
    private(set) var restartsDocker = false

    /// The files of a setup that are there.
    static var files: [String] { [unitFile, dockerDropIn, waggleDropIn].filter(Console.exists) }
    static var hasSystemd: Bool { Console.exists("/run/systemd/system") }

    /// dockerd's data root, if a setup has parked its swarm or was about to.
    static func dataRoot() throws -> String? {
        let text =
            Console.exists(dockerDropIn) ? try Console.text(dockerDropIn, bytesMax: 1 << 16) : ""
        return text.split(separator: "\n").first { $0.hasPrefix(rootComment) }
            .map { String($0.dropFirst(rootComment.count)) }
    }

    static func failure(_ why: String, _ advice: String? = nil) -> CommandFailure {
        CommandFailure(.failed, what: "setup", why: why, advice: advice)
    }

    /// `swarm`: dockerd's, to be parked while dockerd is stopped.
    ///
    /// Throws: `CommandFailure` for a machine that cannot be set up like this.
    static func setup(
        parking swarm: DockerSwarmDirectory? = nil
    ) throws(CommandFailure) -> SetupPlan {
        guard hasSystemd else { throw failure("systemd does not run on this machine", manual) }
        guard try SystemdUnit("waggle.service").exists else {
            throw failure(
                "waggle.service is not installed",
                "install the package or the unit first"
            )
        }
        try SystemConfiguration.check()
        let configuration = try SystemConfiguration.read()
        let (socket, service) = (
            try SystemdUnit("docker.socket"), try SystemdUnit("docker.service")
        )
        guard service.exists else {
            if try SystemdUnit("snap.docker.dockerd.service").exists {
                throw failure(
                    "Docker is installed as a snap, whose clients can use only its own socket",
                    "install Docker from a package"
                )
            }
            if Console.exists(DockerSocket.path), files.isEmpty {
                throw failure("\(DockerSocket.path) is in use by another program", manual)
            }
            return SetupPlan(steps: serving(as: nil) + starting + [.check(hasEngine: false)])
        }
        try checkHosts(of: service, socket)
        let engine = configuration["engine"]?["socket"]?.stringValue ?? DockerSocket.path
        guard configuration["engine"] != .null, DockerSocket.paths.contains(engine) else {
            throw failure("\(SystemConfiguration.path) does not use Docker as the engine", manual)
        }
        let streams = socket.streams.map { DockerSocket.paths.contains($0) ? engineSocket : $0 }
        let moving = SetupStep.write(
            path: dockerDropIn,
            purpose: "dockerd moves to \(engineSocket)",
            text: heading
                + (swarm.map { "\(rootComment)\($0.root.filter { !$0.isNewline })\n" } ?? "")
                + "[Socket]\n" + ([""] + streams).map { "ListenStream=\($0)\n" }.joined()
        )
        var stopping = [.systemctl("stop docker.socket docker.service"), resetDocker]
        if let swarm, swarm.isInUse { stopping.append(.park(swarm)) }
        return SetupPlan(
            steps: [moving] + serving(as: socket) + stopping + starting + [
                .systemctl("start docker.socket docker.service"), .check(hasEngine: true),
            ],
            restartsDocker: service.isActive
        )
    }

    /// The TCP addresses of dockerd's API.
    static func remoteHosts() throws(CommandFailure) -> [String] {
        guard hasSystemd else { return [] }
        let (words, _, file) = try settings(of: try SystemdUnit("docker.service"))
        let hosts = file["hosts"].list.compactMap(\.stringValue)
        let ports = try SystemdUnit("docker.socket").streams.filter { $0.first != "/" }.map {
            "tcp://" + $0
        }
        return (words.map { String($0) } + hosts + ports).filter { $0.contains("tcp://") }
    }

    /// dockerd's `daemon.json`; null if there is none.
    static func daemonSettings() throws(CommandFailure) -> JSONValue {
        hasSystemd ? try settings(of: try SystemdUnit("docker.service")).file : .null
    }

    private static func settings(
        of service: SystemdUnit
    ) throws(CommandFailure) -> (words: [Substring], path: String, file: JSONValue) {
        let words = service["ExecStart"].split { " =".contains($0) }
        let path =
            words.drop { $0 != "--config-file" }.dropFirst().first.map { String($0) }
            ?? "/etc/docker/daemon.json"
        return (words, path, try SystemConfiguration.read(at: path))
    }

    /// dockerd refuses to start with both `-H` and `hosts`, so the advice depends on which one it has.
    private static func checkHosts(
        of service: SystemdUnit,
        _ socket: SystemdUnit
    ) throws(CommandFailure) {
        let (words, path, file) = try settings(of: service)
        let hosts = file["hosts"].list.compactMap(\.stringValue)
        let problem = "dockerd does not get \(DockerSocket.path) from docker.socket"
        let isOwn = { (host: String) in
            host == "unix://" || DockerSocket.paths.contains { host == "unix://" + $0 }
        }
        if hosts.isEmpty {
            guard service["ExecStart"].contains("fd://"),
                !words.contains(where: { isOwn(String($0)) })
            else {
                throw failure(
                    problem,
                    "start it with '-H fd://' in place of '-H unix://', or \(manual)"
                )
            }
        } else if !hosts.contains(where: { $0.hasPrefix("fd://") }) || hosts.contains(where: isOwn)
        {
            throw failure(
                problem,
                "put \"fd://\" in place of the unix:// entry of \"hosts\" in \(path), or \(manual)"
            )
        }
        guard socket.streams.contains(where: (DockerSocket.paths + [engineSocket]).contains) else {
            throw failure(problem, "let docker.socket listen there, or \(manual)")
        }
    }

    /// `docker`: Docker's socket unit, whose owner and mode the new one gets; nil for root alone.
    private static func serving(as docker: SystemdUnit?) -> [SetupStep] {
        let access = ["SocketUser", "SocketGroup", "SocketMode"].compactMap { key in
            docker.flatMap { $0[key].isEmpty ? nil : "\(key)=\($0[key])\n" }
        }
        let socket = """
            [Unit]
            Description=Waggle at Docker's socket
            Before=docker.service

            [Socket]
            ListenStream=\(DockerSocket.path)
            Service=waggle.service
            \(docker == nil ? "SocketMode=0600\n" : access.joined())
            [Install]
            WantedBy=sockets.target

            """
        var service = "[Unit]\nWants=\(unit)\nAfter=\(unit)\n"
        if docker != nil {
            service += "\n[Service]\nEnvironment=WAGGLE_ENGINE_SOCKET=\(engineSocket)\n"
        }
        let users = docker == nil ? "root" : "the same users"
        return [
            .write(
                path: unitFile,
                purpose: "Waggle answers at \(DockerSocket.path), for \(users)",
                text: heading + socket
            ),
            .write(
                path: waggleDropIn,
                purpose: "Waggle uses the new sockets",
                text: heading + service
            ),
        ]
    }

    /// A socket cannot start while its service runs; the restart starts it in between.
    private static let starting: [SetupStep] = [
        .systemctl("daemon-reload"), .systemctl("enable \(unit)"),
        .systemctl("restart waggle.service"),
    ]

    /// `startsDocker`: nil to start dockerd if it runs now or starts with the machine.
    static func undo(
        startsDocker: Bool? = nil,
        unparking swarm: DockerSwarmDirectory? = nil
    ) throws(CommandFailure) -> SetupPlan {
        let disabling = SetupStep.systemctl("disable \(unit)", isOptional: true)
        let removals = files.map { SetupStep.remove(path: $0) }
        guard hasSystemd else { return SetupPlan(steps: [disabling] + removals) }
        let service = try SystemdUnit("docker.service")
        let hasDocker = service.exists && (files.contains(dockerDropIn) || swarm != nil)
        var steps = [disabling, .systemctl("stop \(unit)", isOptional: true)]
        if hasDocker { steps += [.systemctl("stop docker.socket docker.service"), resetDocker] }
        // Before the file goes that knows the data root.
        steps += (swarm.map { [.unpark($0)] } ?? []) + removals
        // Unless dockerd was moved, the socket is still its own.
        if hasDocker || !service.exists {
            steps += [DockerSocket.path, engineSocket].map { .removeSocket(path: $0) }
        }
        steps.append(.systemctl("daemon-reload"))
        // Waggle looks for the engine's socket when it starts, and Docker must not depend on it.
        if hasDocker { steps.append(.systemctl("start docker.socket")) }
        steps.append(.systemctl("try-restart waggle.service", isOptional: true))
        if hasDocker, startsDocker ?? (service.isActive || service["UnitFileState"] == "enabled") {
            steps.append(.systemctl("start docker.service"))
        }
        return SetupPlan(steps: steps, restartsDocker: hasDocker && service.isActive)
    }
}
