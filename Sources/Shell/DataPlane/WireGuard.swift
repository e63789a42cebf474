package import Base
import FoundationEssentials
import LinuxSystem
package import Overlay

/// WireGuard by `wg`, with the kernel's module or else with `wireguard-go`.
package enum WireGuard {
    /// Why the node cannot encrypt, with what to do; nil if it can.
    package static func problem() -> Complaint? {
        if let problem = problem(running: "wg --version", "install wireguard-tools") {
            return problem
        }
        let noModule: Complaint =
            "load the kernel's module wireguard, or install the slower wireguard-go"
        let probe: Complaint?
        do {
            // AppArmor may take all capabilities from the children of the program `unshare`.
            probe = try NetworkNamespace.insideNew {
                problem(running: "ip link add wg0 type wireguard", noModule)
            }
        } catch { probe = "\(error)" }
        guard let advice = probe else { return nil }
        if let problem = problem(running: "wireguard-go --version", advice) { return problem }
        return FileManager.default.fileExists(atPath: "/dev/net/tun")
            ? nil : "wireguard-go needs /dev/net/tun"
    }

    /// Creates the interface in another namespace; its socket stays in the current one.
    ///
    /// Returns why it failed.
    static func add(_ name: String, mtu: Int, in path: String) -> Complaint? {
        if succeeds("ip link add \(name) netns \(path) mtu \(mtu) type wireguard") { return nil }
        // An interrupted attempt may have left it here. The program exits when its interface is gone.
        _ = succeeds("ip link delete dev \(name)")
        // One that has just lost its interface may still have the socket by which `wg` reaches it.
        try? FileManager.default.removeItem(atPath: socket(of: name))
        // The program goes on starting in the background, and fails if its interface moves
        // meanwhile. It answers `wg` once it is ready.
        for line in [
            "wireguard-go \(name)", "wg show \(name) listen-port",
            "ip link set dev \(name) netns \(path) mtu \(mtu)",
        ] {
            let program = HelperProgram(line)
            do { try program.run() } catch { return program.complaint(error) }
        }
        return nil
    }

    /// Where `wireguard-go` takes orders.
    static func socket(of name: String) -> String { "/var/run/wireguard/\(name).sock" }

    /// The keepalive lets a node that has lost its sessions start new ones at once.
    static func configuring(_ encryption: Encryption, at end: TunnelEnd) -> HelperProgram {
        var program = HelperProgram("wg syncconf \(encryption.device) /dev/stdin")
        program.input = """
            [Interface]
            PrivateKey = \(encryption.privateKey.text)
            ListenPort = \(end.wireGuardPort)

            """
        for (address, key) in encryption.peers(besides: end.address) {
            program.input += """
                [Peer]
                PublicKey = \(key.text)
                Endpoint = \(SocketEndpoint(address: address, port: end.wireGuardPort))
                AllowedIPs = \(address)
                PersistentKeepalive = 25

                """
        }
        return program
    }

    /// Returns `advice` if the program fails, unless it has only timed out.
    private static func problem(running line: String, _ advice: Complaint) -> Complaint? {
        let program = HelperProgram(line)
        do {
            try program.run()
            return nil
        } catch {
            return error.isTimeout ? program.complaint(error) : advice
        }
    }

    private static func succeeds(_ line: String) -> Bool { (try? HelperProgram(line).run()) != nil }
}

extension DataPlane {
    /// Whether `wireguard-go` carries the encrypted networks, since the kernel has no module.
    package var usesWireGuardGo: Bool {
        tables.encryption.map {
            FileManager.default.fileExists(atPath: WireGuard.socket(of: $0.device))
        } ?? false
    }

    /// Checks that the node can encrypt, and returns its keys: the stored ones, or new ones.
    ///
    /// Throws: why it cannot, with what to do.
    package func wireGuardKeys(
        stored: (private: WireGuardKey, public: WireGuardKey)?
    ) async throws(OverlayProblem) -> Encryption {
        // `wireguard-go` needs a name that no other daemon on the machine uses.
        let device = "wg-\(settings.scope.suffix(8))"
        return try await onThread { () throws(OverlayProblem) in
            if let problem = WireGuard.problem() { throw OverlayProblem(.encryption, problem) }
            if let stored {
                return Encryption(
                    device: device,
                    privateKey: stored.private,
                    publicKey: stored.public
                )
            }
            let own = (try? HelperProgram("wg genkey").run()) ?? ""
            let shared = try? HelperProgram(name: "wg", arguments: ["pubkey"], input: own).run()
            guard let own = WireGuardKey(own.dropLast()),
                let shared = WireGuardKey(shared?.dropLast() ?? "")
            else { throw OverlayProblem(.encryption, "wg genkey has created no key") }
            return Encryption(device: device, privateKey: own, publicKey: shared)
        }.get()
    }
}
