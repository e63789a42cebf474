/// An image that no registry has, which nodes copy from each other.
///
/// The API records it among the container's labels, so that a new build replaces the tasks.
package struct ImageBuild: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The SHA-256 of the image's configuration, in hexadecimal; ids differ between image stores.
    package let digest: String
    /// Such as `amd64`.
    package let architecture: String
    /// The start of its last layer's digest, which finds it in a store with other ids.
    package let lastLayer: String

    /// Reads the label's value, such as `sha256:DIGEST amd64 d22e8a45fb52`.
    package init?(_ text: String) {
        let words = text.split(separator: " ", maxSplits: 3).map { String($0) }
        guard words.count == 3, let digest = Self.digest(in: words[0]), words[1].utf8.count <= 16,
            words[1].allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) }),
            words[2].utf8.count <= 12, words[2].allSatisfy(\.isHexDigit)
        else { return nil }
        (self.digest, architecture, lastLayer) = (digest, words[1], words[2])
    }

    /// Takes the digests as an engine shows them, each after `sha256:`.
    package init?(configuration: String, architecture: String, layers: [String]) {
        self.init("\(configuration) \(architecture) \(Self.mark(of: layers))")
    }

    /// The hexadecimal part of `sha256:DIGEST`; nil for any other text.
    package static func digest(in text: String) -> String? {
        let digits = text.utf8.dropFirst(7)
        let isValid = digits.allSatisfy { (48...57).contains($0) || (97...102).contains($0) }
        return text.hasPrefix("sha256:") && digits.count == 64 && isValid
            ? String(text.dropFirst(7)) : nil
    }

    /// The `lastLayer` of an image with these layers.
    package static func mark(of layers: [String]) -> String {
        String(layers.last.flatMap(digest)?.prefix(12) ?? "0")
    }

    /// The label's value.
    package var description: String { "sha256:\(digest) \(architecture) \(lastLayer)" }
    /// As `docker image ls` shortens an id.
    package var shortDigest: String { String(digest.prefix(12)) }

    /// Of the tags that builds have on nodes; no registry can have this name (RFC 6761).
    package static let tagPrefix = "waggle.invalid/"

    /// Orders builds by their digests.
    package static func < (left: Self, right: Self) -> Bool {
        (left.digest, left.architecture, left.lastLayer) < (
            right.digest, right.architecture, right.lastLayer
        )
    }
}

/// In calls between nodes, a build is the text of its label.
extension ImageBuild: Codable {
    /// Throws: `CallFailure` for any other text.
    package init(from decoder: any Decoder) throws {
        guard let build = ImageBuild(try String(from: decoder)) else {
            throw CallFailure.refused("invalid build")
        }
        self = build
    }

    /// Writes the label's value.
    package func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}

extension ContainerSpec {
    /// `build`, and the builds of the same image for other architectures.
    package var builds: [ImageBuild] {
        get {
            guard let build else { return [] }
            return [build]
                + (labels[ServiceLabel.variants] ?? "").split(separator: ",").compactMap {
                    ImageBuild(String($0))
                }
        }
        set {
            build = newValue.first
            labels[ServiceLabel.variants] =
                newValue.count < 2
                ? nil : newValue.dropFirst().map(\.description).joined(separator: ",")
        }
    }

    /// Nil for an image that nodes pull.
    package var build: ImageBuild? {
        get { labels[ServiceLabel.build].flatMap { ImageBuild($0) } }
        set { labels[ServiceLabel.build] = newValue?.description }
    }
}

extension NodeDescription {
    /// The architectures whose programs the node runs, its own first.
    package var architectures: [String] {
        get {
            [(platform ?? Platform()).usual.architecture]
                + (self[.architectures] ?? "").split(separator: " ").map { String($0) }
        }
        set {
            self[.architectures] =
                newValue.count < 2 ? nil : newValue.dropFirst().joined(separator: " ")
        }
    }

    /// Changes when the node loses a build, or its disk begins to fill, so that the leader asks it at once.
    package var lostImages: Int {
        get { self[.lostImages].flatMap { Int($0) } ?? 0 }
        set { self[.lostImages] = newValue == 0 ? nil : "\(newValue)" }
    }

    /// The names of builds for other architectures under which the node has an image of its own.
    package var ownImages: [String] {
        get { self[.images]?.split(separator: " ").map { String($0) } ?? [] }
        set {
            self[.images] =
                newValue.isEmpty ? nil : newValue.prefix(200).joined(separator: " ")
        }
    }
}

extension [ImageBuild] {
    /// The build for the first of these architectures that has one.
    package func best(for architectures: [String]) -> ImageBuild? {
        architectures.lazy.compactMap { name in first { $0.architecture == name } }.first
    }
}

extension Node {
    /// The one that it would run of an image's builds; an older node knows only the first.
    func build(among builds: [ImageBuild]) -> ImageBuild? {
        (level < .marks ? Array(builds.prefix(1)) : builds).best(
            for: description?.architectures ?? []
        )
    }

    /// Whether the node can get one of the builds, or has an image in their place.
    func admits(_ builds: [ImageBuild], named name: String) -> Bool {
        level >= .images
            && (build(among: builds) != nil || description?.ownImages.contains(name) == true)
    }

    /// Whether it may get the code of a service.
    package func mayHoldCode(of spec: ServiceSpec) -> Bool {
        role == .manager || self.spec.availability == .active && PlacementCheck(spec).fits(self)
    }
}
