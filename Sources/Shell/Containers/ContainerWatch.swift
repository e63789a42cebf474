package import LinuxSystem
package import Logging
package import Names

/// Watches the processes and mounts that sandboxes and endpoints end with.
package struct ContainerWatch: ~Copyable {
    /// The events of a wait.
    package struct Events: Hashable, Sendable {
        package fileprivate(set) var endedProcesses: Set<Int32> = []
        package fileprivate(set) var hasNewMounts = false
        /// Tokens of other descriptors.
        package fileprivate(set) var others: [UInt64] = []
    }

    private static let mountsToken: UInt64 = 1 << 40
    /// Tokens from here on are free for the poller's other users.
    package static let otherTokens: UInt64 = 1 << 41

    /// Tells of these and of other descriptors.
    package let poller: Poller
    private var processes: [Int32: ProcessDescriptor] = [:]
    /// Signals EPOLLPRI after a mount or unmount.
    private var mounts: Descriptor?
    private let logger: Logger

    private final class ProcessDescriptor: Sendable {
        let descriptor: Descriptor

        init(_ descriptor: consuming Descriptor) { self.descriptor = descriptor }
    }

    package init(logger: Logger) throws(SystemError) {
        self.init(try Poller(), logger)
    }

    private init(_ poller: consuming Poller, _ logger: Logger) {
        self.poller = poller
        self.logger = logger
    }

    package mutating func watch(process pid: Int32) throws(SystemError) {
        let descriptor = try ProcessWatch.open(pid: pid)
        try poller.add(descriptor.raw, token: UInt64(UInt32(pid)), for: .read)
        processes[pid] = ProcessDescriptor(descriptor)
    }

    package mutating func unwatch(process pid: Int32) {
        guard let process = processes.removeValue(forKey: pid) else { return }
        poller.remove(process.descriptor.raw)
    }

    package mutating func watchMounts() {
        guard mounts == nil else { return }
        do throws(SystemError) {
            let descriptor = try Descriptor.open(path: "/proc/self/mountinfo")
            try poller.add(descriptor.raw, token: Self.mountsToken, for: .priority)
            mounts = consume descriptor
        } catch {
            logger.warning("cannot watch mounts", metadata: ["error": "\(error)"])
        }
    }

    /// Sorts the tokens of a wait.
    package static func events(of tokens: [UInt64]) -> Events {
        var events = Events()
        for token in tokens {
            if token < mountsToken {
                events.endedProcesses.insert(Int32(truncatingIfNeeded: token))
            } else if token == mountsToken {
                events.hasNewMounts = true
            } else {
                events.others.append(token)
            }
        }
        return events
    }

    /// The namespace at a sandbox's place; nil for a plain address.
    ///
    /// Throws: ESRCH when the process of the place is another one by now.
    package static func namespace(
        at place: Sandbox.Place
    ) throws(SystemError) -> SandboxKeeper.Namespace? {
        if case .address = place { return nil }
        let identity = try FileIdentity(path: place.namespacePath)
        if case .process(let pid, let startTime, let inode) = place {
            guard try ProcessWatch.startTime(pid: pid) == startTime, identity.inode == inode else {
                throw SystemError.noProcess("process \(pid) has exited, and its id was reused")
            }
        }
        return SandboxKeeper.Namespace(device: identity.device, inode: identity.inode)
    }

    /// The namespaces at the places that are paths, as far as they exist, by path.
    package static func namespaces(
        at places: some Sequence<Sandbox.Place>
    ) -> [String: SandboxKeeper.Namespace] {
        var namespaces: [String: SandboxKeeper.Namespace] = [:]
        for case .namespace(let path) in places {
            if let namespace = try? namespace(at: .namespace(path: path)) {
                namespaces[path] = namespace
            }
        }
        return namespaces
    }
}

extension SandboxKeeper.Problem {
    /// A failed system call, with advice about sandboxes.
    package init(_ error: SystemError) {
        let isNoNamespace = error.call == "setns" && error.isInvalid
        let kind: Kind =
            if error.isNoSuchFile || error.isNoProcess || isNoNamespace {
                .gone
            } else {
                error.isOutOfDescriptors ? .noDescriptors : .other
            }
        self.init(kind, error: "\(error)", advice: Self.advice(error))
    }

    private static func advice(_ error: SystemError) -> String {
        if error.isAddressInUse { return "stop the program that uses it or choose another address" }
        if error.isOutOfDescriptors {
            return "raise the limit of open files (LimitNOFILE) and try again"
        }
        if error.isNoProcess { return "specify the id of a running process" }
        if error.isNotPermitted, error.call == "setns" {
            return "run the daemon as root (it needs CAP_SYS_ADMIN)"
        }
        if error.isNoSuchFile || error.call == "setns" {
            return "specify the path of an existing network namespace"
        }
        return "see the daemon's log"
    }
}
