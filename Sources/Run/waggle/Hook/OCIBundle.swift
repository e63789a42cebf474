import HTTPAPI
import JSONWire

/// The parts of a container's `config.json` that concern its names and files.
///
/// Source: OCI runtime specification, `config.md`.
package struct OCIBundle: Hashable, Sendable {
    /// The location of a container's file on the host.
    package enum File: Hashable, Sendable {
        /// A file on the host; if `root` is not nil, the path is resolved inside it.
        case at(path: String, root: String?)
        /// Behind a mount that is not visible on the host.
        case hidden(by: String)
    }

    private struct Mount: Hashable {
        let destination: String
        /// Absolute; nil if the mount shows no file or folder of the host.
        let source: String?
    }

    package static let fileName = "config.json"
    /// Engines write some hundred kilobytes if the file contains a seccomp filter.
    package static let bytesMax = 8 << 20

    package let hostname: String?
    package let annotations: [String: String]
    /// Absolute; nil without a root.
    private let root: String?
    private let mounts: [Mount]

    /// `folder` is the bundle's absolute path.
    ///
    /// Throws: `JSONError` or `FieldError` for an invalid document.
    package init(parsing bytes: [UInt8], folder: String) throws {
        let limits = JSONLimits(bytesMax: Self.bytesMax, depthMax: 32, valueCountMax: 1 << 20)
        var reader = try ObjectReader(try JSONValue(file: bytes, limits: limits))
        hostname = try reader.string("hostname").flatMap { $0.isEmpty ? nil : $0 }
        annotations = try OCIState.annotations(&reader)
        var root = try reader.object("root")
        self.root = try root?.string("path").map { Self.absolute($0, in: folder) }
        var mounts: [Mount] = []
        if !reader.isNull("mounts") {
            for (value, path) in try reader.list("mounts") ?? [] {
                var mount = try ObjectReader(value, path: path)
                let options = try mount.strings("options") ?? []
                let isBind =
                    try mount.string("type") == "bind" || options.contains("bind")
                    || options.contains("rbind")
                let source = try mount.string("source").map { Self.absolute($0, in: folder) }
                guard let destination = try mount.string("destination") else { continue }
                mounts.append(
                    Mount(
                        destination: Self.normal(destination),
                        source: isBind ? source : nil
                    )
                )
            }
        }
        self.mounts = mounts
    }

    /// Locates a file of the container; nil if no mount contains it and there is no root.
    package func file(_ path: String) -> File? {
        let parts = path.split(separator: "/")
        // Later mounts hide earlier ones.
        for mount in mounts.reversed() {
            let over = mount.destination.split(separator: "/")
            guard parts.starts(with: over) else { continue }
            guard let source = mount.source else { return .hidden(by: mount.destination) }
            if parts.count == over.count { return .at(path: source, root: nil) }
            let rest = parts.dropFirst(over.count).joined(separator: "/")
            return .at(path: Self.joined(source, rest), root: source)
        }
        return root.map { .at(path: Self.joined($0, parts.joined(separator: "/")), root: $0) }
    }

    /// The host file that is mounted at exactly `path`.
    package func mountedFile(_ path: String) -> String? {
        mounts.last { $0.destination == path }?.source
    }

    private static func absolute(_ path: String, in folder: String) -> String {
        path.hasPrefix("/") ? path : joined(folder, path)
    }

    private static func joined(_ folder: String, _ path: String) -> String {
        folder.hasSuffix("/") ? folder + path : "\(folder)/\(path)"
    }

    private static func normal(_ path: String) -> String {
        "/" + path.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
    }
}
