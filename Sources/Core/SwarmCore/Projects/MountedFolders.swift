/// The bind mounts of a task that may hold its data.
struct MountedFolders: Hashable, Sendable {
    private var all: [String] = []
    private(set) var written: [String] = []

    init(_ spec: TaskSpec) {
        for mount in spec.container?.mounts ?? []
        where mount.kind == .bind && Self.holdsData(mount.source) {
            all.append(mount.source)
            if !mount.isReadOnly { written.append(mount.source) }
        }
    }

    var isEmpty: Bool { all.isEmpty }

    /// Whether another task writes to one of these folders, to a part of it, or to its parent.
    func areWritten(by other: MountedFolders) -> Bool {
        all.contains { own in other.written.contains { own.isPath(in: $0) || $0.isPath(in: own) } }
    }

    /// Sockets, devices and the time zone belong to the machine.
    static func holdsData(_ path: String) -> Bool {
        let system = [
            "/dev", "/proc", "/sys", "/etc/localtime", "/etc/timezone", "/usr/share/zoneinfo",
        ]
        return !["/", "/run", "/var/run"].contains(path) && !path.hasSuffix(".sock")
            && !system.contains(where: path.isPath(in:))
    }
}

extension String {
    /// Whether a mount's source is a bind mount's.
    var isPath: Bool { utf8.first == UInt8(ascii: "/") }

    /// Whether this path is the folder, or is below it.
    func isPath(in folder: String) -> Bool {
        split(separator: "/").starts(with: folder.split(separator: "/"))
    }
}
