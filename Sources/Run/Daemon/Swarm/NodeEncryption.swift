import Base
import DataPlane
import NodeStore
import Overlay
import SwarmCore
import Synchronization

/// The node's WireGuard keys, or why it cannot encrypt.
///
/// The private key stays in the node's folder; managers get the public one.
final class NodeEncryption: Sendable {
    private let folder: SwarmFolder
    private let plane: DataPlane
    private let state: Mutex<(key: WireGuardKey?, problem: String?)>

    init(_ folder: SwarmFolder, _ plane: DataPlane) {
        self.folder = folder
        self.plane = plane
        // Other nodes would drop this one if it reported no key after a restart.
        state = Mutex((try? Self.stored(in: folder)?.public, nil))
    }

    private static func stored(
        in folder: SwarmFolder
    ) throws -> (private: WireGuardKey, public: WireGuardKey)? {
        let keys = try folder.wireGuardKeys().compactMap { WireGuardKey($0) }
        return keys.count == 2 ? (keys[0], keys[1]) : nil
    }

    /// Why the node cannot encrypt, with what to do.
    var problem: String? { state.withLock { $0.problem } }

    func describe(_ description: inout NodeDescription, at address: IPAddress?) {
        let (key, problem) = state.withLock { $0 }
        description.wireGuard = nil
        description.wireGuardProblem = problem
        guard let key, let address else { return }
        description.wireGuard = (key.text, "\(address)")
    }

    /// Gives the data plane the keys, unless it has them; the tools may be installed at any time.
    func prepare(peers: @escaping @Sendable () -> [IPAddress: WireGuardKey]) async {
        if plane.tables.encryption != nil { return }
        do {
            if let why = plane.tables.tunnel?.obstacleToEncryption {
                throw OverlayProblem(.encryption, why)
            }
            let stored = try Self.stored(in: folder)
            let keys = try await plane.wireGuardKeys(stored: stored)
            if stored == nil {
                try folder.write(wireGuardKeys: [keys.privateKey.text, keys.publicKey.text])
            }
            _ = await plane.change { tables in
                tables.encryption = keys
                tables.encryption?.peers = peers()
            }
            state.withLock { $0 = (keys.publicKey, nil) }
        } catch {
            let reason =
                (error as? OverlayProblem)?.reason.description ?? "cannot store its key: \(error)"
            state.withLock { $0 = (nil, reason) }
        }
    }
}
