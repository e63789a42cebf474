package import Agent
import Base
import FoundationEssentials
package import JSONWire
import LinuxSystem
import Names
import OpenSSL

/// The resolv.conf that dockerd has written for a container, beside a file with its digest.
///
/// dockerd leaves a file alone that no longer has that digest, and so does Waggle.
package struct EngineResolvConf: Sendable {
    private static let bytesMax = 1 << 20

    private let path: String
    private var digestPath: String { path + ".hash" }
    private var asidePath: String { path + ".mounted" }

    /// Nil for an inspected container that has its user's file, or none.
    package init?(of container: JSONValue, by engine: EngineClient) {
        guard !engine.isPodman, let path = NameFiles.Paths(of: container, by: engine).resolvConf
        else { return nil }
        self.path = path
    }

    /// Whether another program has changed it since dockerd wrote it.
    var isChanged: Bool {
        guard let digest = try? TextFile.read(path: digestPath, bytesMax: 256),
            let bytes = try? TextFile.bytes(path: path, bytesMax: Self.bytesMax)
        else { return false }
        return !digest.hasSuffix(SHA256.hash(bytes.span).hexadecimal())
    }

    /// Whether it has 127.0.0.11 as a name server.
    package var namesResolver: Bool {
        let text = (try? TextFile.read(path: path, bytesMax: Self.bytesMax)) ?? ""
        return ResolvConf(text, own: nil).nameServers.contains {
            $0.endpoint.address == ResolvConf.ownAddress
        }
    }

    /// Shows dockerd a file that it may rewrite, while the container keeps the one that it has mounted.
    ///
    /// dockerd starts its resolver when a container joins its first network, and gives it no
    /// upstreams if the file was changed.
    package func whileHidden(_ body: () async throws -> Void) async throws {
        guard isChanged, let bytes = try? TextFile.bytes(path: path, bytesMax: Self.bytesMax) else {
            return try await body()
        }
        // A daemon that has ended during an earlier call may have left one.
        try? FileManager.default.removeItem(atPath: asidePath)
        try FileManager.default.moveItem(atPath: path, toPath: asidePath)
        defer { restore() }
        try ForeignFile.write(.init(path: path), String(decoding: bytes, as: UTF8.self))
        try FileManager.default.removeItem(atPath: digestPath)
        try await body()
    }

    private func restore() {
        try? FileManager.default.removeItem(atPath: path)
        try? FileManager.default.moveItem(atPath: asidePath, toPath: path)
        // Without a digest, dockerd would take the file for unchanged.
        try? ForeignFile.write(
            .init(path: digestPath),
            "sha256:" + String(repeating: "0", count: 64)
        )
    }
}
