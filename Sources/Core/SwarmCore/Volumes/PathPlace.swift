/// Where a path leads on a node, once its links are followed.
package struct PathPlace: Hashable, Sendable {
    /// The types of `mountinfo`, without `fuse.`, whose files other nodes can have too.
    private static let sharedTypes: Set<Substring> = [
        "nfs", "nfs4", "cifs", "smb3", "smbfs", "ceph", "ceph-fuse", "glusterfs", "ocfs2", "gfs2",
        "virtiofs", "9p", "vboxsf", "vmhgfs-fuse", "lustre", "beegfs", "gpfs", "afs", "pvfs2",
        "mfs", "moosefs", "lizardfs", "saunafs", "juicefs", "seaweedfs", "quobyte", "wekafs",
        "sshfs", "davfs", "rclone", "s3fs", "goofys", "geesefs", "gcsfuse", "blobfuse", "blobfuse2",
        "mountpoint-s3",
    ]
    /// Those of memory and of the kernel, which a reboot empties.
    private static let fleetingTypes: Set<Substring> = [
        "tmpfs", "ramfs", "devtmpfs", "devpts", "proc", "sysfs", "cgroup", "cgroup2", "mqueue",
        "hugetlbfs", "debugfs", "tracefs", "securityfs", "configfs", "bpf", "nsfs", "lxcfs",
    ]

    private let path: String
    private let type: Substring
    private let isSpecial: Bool

    /// `isSpecial`: whether it is a socket, a device or a pipe.
    package init(_ path: String, fileSystem type: String, isSpecial: Bool) {
        (self.path, self.type, self.isSpecial) = (path, type.trimmingPrefix("fuse."), isSpecial)
    }

    /// Whether a look into a file system of this type could wait for a server without end.
    package static func mayHang(_ type: String) -> Bool {
        type.hasPrefix("fuse") || type == "autofs" || sharedTypes.contains(type[...])
    }

    /// Whether what a task writes there stays on this node; nil until an automount has happened.
    package func isOwnData(besides engineRoot: String) -> Bool? {
        if type == "autofs" { return nil }
        let depth = path.split(separator: "/").count - engineRoot.split(separator: "/").count
        let isInVolume = depth > 1 && path.isPath(in: engineRoot + "/volumes")
        if engineRoot != "", path.isPath(in: engineRoot), !isInVolume { return false }
        return !isSpecial && MountedFolders.holdsData(path) && !Self.sharedTypes.contains(type)
            && !Self.fleetingTypes.contains(type)
    }
}
