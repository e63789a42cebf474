/// The default path of the daemon's socket.
package enum APISocketPath {
    package static let system = "/run/waggle/waggle.sock"
    /// The environment variable with the path.
    package static let variable = "WAGGLE_SOCKET"

    /// Where a daemon listens: at the system's path for root, otherwise at the user's own.
    package static func forDaemon(isRoot: Bool, runtimeDirectory: String?) -> String {
        guard !isRoot, let folder = runtimeDirectory, !folder.isEmpty else { return system }
        return folder + "/waggle.sock"
    }

    /// The path that a variable gives; nil without one.
    package static func named(in environment: [String: String]) -> String? {
        [variable, "WAGGLE_API_SOCKET"].compactMap { environment[$0] }.first { !$0.isEmpty }
    }

    /// Where a command connects: the flag, a variable, or the daemon's socket.
    ///
    /// If the user has no daemon of their own, this is the system's daemon, which may be
    /// accessible through its group. `configured` returns `api.socket` of that daemon's file.
    package static func forCommand(
        flag: String?,
        environment: [String: String],
        isRoot: Bool,
        exists: (String) -> Bool,
        configured: () -> String? = { nil }
    ) -> String {
        if let named = flag ?? named(in: environment) {
            return String(named.trimmingPrefix("unix://"))
        }
        let own = forDaemon(
            isRoot: isRoot,
            runtimeDirectory: environment["XDG_RUNTIME_DIR"]
        )
        if own != system, exists(own) { return own }
        let shared = [configured(), system].compactMap { $0 }
        return shared.first(where: exists) ?? (own == system ? shared[0] : own)
    }
}
