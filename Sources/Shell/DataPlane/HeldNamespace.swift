import Glibc
import LinuxSystem
import Overlay

/// Keeps a network namespace and its interfaces after the last process in it has ended.
final class HeldNamespace: Sendable {
    private let descriptor: Descriptor
    /// Leads to the namespace as long as this object lives.
    let path: NamespacePath
    let identity: FileIdentity

    init(_ path: NamespacePath) throws(SystemError) {
        let descriptor = try Descriptor.open(path: path.description)
        let own = NamespacePath(descriptor: descriptor.raw, of: getpid())
        identity = try FileIdentity(path: own.description)
        self.path = own
        self.descriptor = descriptor
    }
}
