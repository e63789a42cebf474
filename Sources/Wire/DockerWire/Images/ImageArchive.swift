import Base
import JSONWire

/// Follows the archive of `docker save`, and passes its files on.
///
/// Its manifest comes last, and the names of its layers differ between image stores.
package struct ImageArchive: Sendable {
    /// What becomes of the archive's files.
    package enum Use: Sendable {
        case scan
        /// Pass on all but the files for which this is true.
        case filter(@Sendable (String) -> Bool)
        /// Pass them on under this prefix and a number, so no name from another node reaches the engine.
        case number(String)
    }

    private static let manifestName = "manifest.json"
    private static let entriesMax = 10_000
    /// The limit of a manifest or a configuration.
    private static let documentBytesMax = 4 << 20

    private let use: Use
    private let hash: @Sendable ([UInt8]) -> [UInt8]
    private var reader = TarReader()
    /// The names under which files were passed on.
    private var files: [String: String] = [:]
    private var links: [String: String] = [:]
    /// The digests of the files that may be configurations.
    private var digests: [String: String] = [:]
    private var manifest = JSONValue.null
    private var sources: [String] = []
    private var open: (name: String, size: Int, isPassed: Bool)?
    /// The content of the open file while it may be JSON.
    private var document: [UInt8]?

    /// `hash`: SHA-256.
    package init(_ use: Use, hash: @escaping @Sendable ([UInt8]) -> [UInt8]) {
        (self.use, self.hash) = (use, hash)
    }

    /// Reads the next part, and returns what to pass on, without the archive's trailer.
    package mutating func read(_ bytes: [UInt8]) throws(TarReader.Fault) -> [UInt8] {
        var out: [UInt8] = []
        let items = try reader.read(bytes)
        // Most parts are the middle of a layer, which needs no copy.
        if items.count == 1, document == nil, case .content(let part) = items[0],
            part.count == bytes.count
        {
            return open?.isPassed == true ? bytes : []
        }
        for item in items {
            guard files.count + links.count < Self.entriesMax else {
                throw TarReader.Fault("the archive has too many files")
            }
            switch item {
            case .file(let name, let size): out += begin(name, size)
            case .link(let name, let target):
                links[String(name.prefix(200))] = String(target.prefix(200))
                if case .filter = use { out += TarWriter.header(name, target: target) }
            case .content(let part):
                if open?.isPassed == true { out += part }
                let isJSON = part.first == UInt8(ascii: "{") || open?.name == Self.manifestName
                if document?.isEmpty == true, !isJSON { document = nil }
                document?.append(contentsOf: part)
            case .end: out += end()
            }
        }
        return out
    }

    private mutating func begin(_ name: String, _ size: Int) -> [UInt8] {
        let name = String(name.prefix(200))
        var passed: String?
        switch use {
        case .scan: break
        case .filter(let isLeftOut): passed = isLeftOut(name) ? nil : name
        case .number(let prefix): passed = files[name] == nil ? "\(prefix)\(files.count)" : nil
        }
        // A second file of the same name must not get its digest taken for the first one's.
        document = size <= Self.documentBytesMax && files[name] == nil ? [] : nil
        open = (name, size, passed != nil)
        files[name] = files[name] ?? passed ?? name
        return passed.map { TarWriter.header($0, size: size) } ?? []
    }

    private mutating func end() -> [UInt8] {
        guard let (name, size, isPassed) = open.take() else { return [] }
        if let document = document.take() {
            if name == Self.manifestName {
                manifest = (try? JSONValue(parsing: document))?.arrayValue?.first ?? .null
            } else if name == "index.json" {
                sources = Self.sources(in: (try? JSONValue(parsing: document)) ?? .null)
            } else {
                digests[name] = hash(document).hexadecimal()
            }
        }
        return isPassed ? TarWriter.padding(after: size) : []
    }

    private static func sources(in index: JSONValue) -> [String] {
        let prefix = "containerd.io/distribution.source."
        return (index["manifests"]?.arrayValue?.first?["annotations"]?.objectValue ?? []).filter {
            $0.key.hasPrefix(prefix)
        }.flatMap { member in
            (member.value.stringValue ?? "").split(separator: ",").map {
                "\(member.key.dropFirst(prefix.count).prefix(255))/\($0)"
            }
        }
    }

    /// The files of a whole archive, by the names under which they were passed on.
    package struct Contents: Hashable, Sendable {
        /// The configuration's digest, in hexadecimal; empty if a scan has found only the sources.
        package let digest: String
        package let configuration: String
        /// From the lowest up; nil for one that the archive lacks.
        package let layers: [String?]
        /// The repositories that containerd's store has pulled it from or pushed it to, without ports.
        package let sources: [String]
    }

    /// Throws: `TarReader.Fault` unless the archive was read to its end and has an image.
    package func contents() throws(TarReader.Fault) -> Contents {
        guard reader.isComplete else { throw TarReader.Fault("the archive was cut off") }
        func resolved(_ name: JSONValue?) -> String {
            let name = TarReader.clean(name?.stringValue ?? "")
            return files[name] == nil ? links[name] ?? name : name
        }
        let name = resolved(manifest["Config"])
        guard let digest = digests[name], let configuration = files[name] else {
            // containerd's store cannot save a pulled image whose layers it had unpacked before.
            if case .scan = use, !sources.isEmpty {
                return Contents(digest: "", configuration: "", layers: [], sources: sources)
            }
            throw TarReader.Fault("the archive has no image")
        }
        let layers = (manifest["Layers"]?.arrayValue ?? []).map { files[resolved($0)] }
        return Contents(
            digest: digest,
            configuration: configuration,
            layers: layers,
            sources: sources
        )
    }

    /// The end of an archive for `docker load`, which gives the image no other tag than this one.
    package static func ending(configuration: String, layers: [String], tag: String) -> [UInt8] {
        let image: JSONValue = [
            "Config": .string(configuration), "RepoTags": [.string(tag)],
            "Layers": .strings(layers),
        ]
        return TarWriter.file(manifestName, JSONValue.array([image]).bytes) + TarWriter.trailer
    }
}
