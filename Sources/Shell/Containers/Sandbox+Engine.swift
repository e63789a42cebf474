import Base
import LinuxSystem
package import Names

/// Completes a sandbox for a container that an engine has set up, so that its queries arrive.
extension Sandbox {
    /// 127.0.0.11, as the kernel's tables of sockets write it on little-endian machines.
    private static let ownAddressPrefix = "0B00007F:"

    /// Puts the sandbox before dockerd's resolver, or else names the container's resolv.conf.
    package mutating func adaptToEngine() {
        if hasEngineResolver {
            redirect = true
            // dockerd would forward what an internal sandbox must not.
            guard upstreams.isEmpty, !isInternal else { return }
            upstreams = [
                UpstreamChoice(
                    SocketEndpoint(address: ResolvConf.engineAddress, port: 53),
                    fromSandbox: true
                )
            ]
        } else if files.resolvConf == nil, let pid = place.processID,
            let file = MountedFile(at: "/etc/resolv.conf", in: pid),
            // Engines keep it in a folder that is named by the container's id; any other file is the user's.
            file.innerPath.split(separator: "/").contains(where: {
                $0.count == 64 && $0.allSatisfy(\.isHexDigit)
            })
        {
            // dockerd starts its resolver if the container joins another network.
            redirect = true
            files.resolvConf = file.path ?? file.innerPath
        }
    }

    /// dockerd listens at 127.0.0.11 on one port for UDP and on another for TCP; Waggle uses one for both.
    private var hasEngineResolver: Bool {
        if case .address = place { return false }
        let found = try? NetworkNamespace.inside(path: place.namespacePath) {
            () throws(SystemError) in
            let ports = try Self.resolverSockets("udp")
            if ports.isEmpty { return false }
            return !ports.isSubset(of: try Self.resolverSockets("tcp"))
        }
        // A namespace that cannot be entered is refused when the sandbox opens.
        return found ?? false
    }

    private static func resolverSockets(_ table: String) throws(SystemError) -> Set<Substring> {
        let text = try TextFile.read(path: "/proc/thread-self/net/\(table)", bytesMax: 64 << 20)
        return Set(
            text.split(separator: "\n").compactMap {
                $0.split(separator: " ", maxSplits: 2).dropFirst().first
            }.filter { $0.hasPrefix(ownAddressPrefix) }
        )
    }
}
