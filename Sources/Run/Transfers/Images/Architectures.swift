import LinuxSystem

/// Which programs this machine can run.
enum Architectures {
    /// Many arm64 kernels and processors run no 32-bit programs.
    private static let narrower = ["amd64": "386"]
    /// Docker's names and QEMU's.
    private static let emulators = [
        ("amd64", "x86_64"), ("arm64", "aarch64"), ("arm", "arm"), ("386", "i386"),
        ("ppc64le", "ppc64le"), ("riscv64", "riscv64"), ("s390x", "s390x"),
    ]

    /// The machine's own architecture, its 32-bit one, and those with an emulator that works in containers.
    static func runnable(
        on own: String,
        registrations folder: String = "/proc/sys/fs/binfmt_misc"
    ) -> [String] {
        var all = [own] + (narrower[own].map { [$0] } ?? [])
        for (name, qemu) in emulators where !all.contains(name) {
            let lines =
                (try? TextFile.read(path: "\(folder)/qemu-\(qemu)", bytesMax: 4_096))?.split(
                    separator: "\n"
                ) ?? []
            if lines.first == "enabled",
                lines.contains(where: { $0.hasPrefix("flags:") && $0.contains("F") })
            {
                all.append(name)
            }
        }
        return all
    }
}
