import Base
import FoundationEssentials
import Agent
import DockerWire
import HTTPClient
import JSONWire
import LinuxSystem
import OpenSSL
import SwarmCore

/// An image as the engine shows it.
struct EngineImage: Sendable {
    let id: String
    let tags: [String]
    /// References such as `nginx@sha256:DIGEST`.
    let digests: [ImageName]
    let architecture: String
    /// The digests of the unpacked layers, from the lowest up; a list of images has none.
    let layers: [String]
    let created: Timestamp
    /// The other architectures that containerd's store has it for.
    let variants: [String]
    /// The digests of the manifests whose files are all in containerd's store, by architecture.
    let manifests: [String: String]

    init(_ json: JSONValue) {
        func texts(_ value: JSONValue?) -> [String] {
            value?.arrayValue?.compactMap(\.stringValue) ?? []
        }
        id = json["Id"]?.stringValue ?? ""
        (tags, digests) = (texts(json["RepoTags"]), texts(json["RepoDigests"]).map(ImageName.init))
        architecture = json["Architecture"]?.stringValue ?? ""
        layers = texts(json["RootFS"]?["Layers"])
        // A list has seconds. Zero stands for an unknown time, but is that of reproducible builds.
        let time =
            json["Created"]?.stringValue.flatMap(RFC3339.nanoseconds) ?? Int64(
                UInt32(clamping: json["Created"]?.intValue ?? 0)
            ) * 1_000_000_000
        created = Timestamp(nanoseconds: max(time, 1))

        let available = (json["Manifests"]?.arrayValue ?? []).filter { $0["Available"] == true }
        manifests = Dictionary(grouping: available) {
            $0["ImageData"]?["Platform"]?["architecture"]?.stringValue ?? ""
        }
        .compactMapValues { $0.count == 1 ? $0[0]["ID"]?.stringValue : nil }
        let platforms =
            available
            .compactMap { $0["ImageData"]?["Platform"] }
        variants = Set(
            platforms.filter { $0["os"] == "linux" }.compactMap { $0["architecture"]?.stringValue }
        ).subtracting([architecture]).sorted()
    }
}

/// The engine's routes for images.
extension EngineClient {
    /// dockerd's older store writes the whole archive to its disk before it answers.
    private static let saveMilliseconds: Int64 = 3_600_000

    /// Whether `docker load` takes an archive without the layers that the store has.
    var loadsPartially: Bool { !isPodman && !settings.hasContainerdStore }
    /// Whether `docker save` names each layer by its digest.
    var namesLayersByDigest: Bool { isPodman || loadsPartially && version >= APIVersion(1, 44) }

    /// Whether it shows and saves each platform of an image.
    private var knowsPlatforms: Bool { settings.hasContainerdStore && version >= APIVersion(1, 49) }

    private func query(for architecture: String?) -> String {
        guard let architecture, knowsPlatforms else { return "" }
        return "?platform="
            + Percent.encode(
                "\(["os": "linux", "architecture": .string(architecture)] as JSONValue)"
            )
    }

    /// `variant`: one of the image's `variants`.
    func image(_ name: String, variant: String? = nil) async throws(EngineFault) -> EngineImage? {
        do {
            let query = variant == nil && knowsPlatforms ? "?manifests=1" : query(for: variant)
            return EngineImage(try await get("/images/\(Self.escapePath(name))/json" + query))
        } catch {
            if error.status == 404 { return nil }
            throw error
        }
    }

    /// The digest of an image's configuration, from its manifest on disk; the API shows it only in an export.
    func storedConfiguration(of id: String, variant: String?) async -> String? {
        guard let image = try? await image(id),
            let digest = image.manifests[variant ?? image.architecture].flatMap(ImageBuild.digest)
        else { return nil }
        let path = "\(settings.imageRoot)/io.containerd.content.v1.content/blobs/sha256/\(digest)"
        let text = try? TextFile.read(path: settings.root.ownPath(of: path), bytesMax: 4 << 20)
        return (try? JSONValue(parsing: text ?? ""))?["config"]?["digest"]?.stringValue.flatMap(
            ImageBuild.digest
        )
    }

    /// All images, also those without a tag.
    func images() async throws(EngineFault) -> [EngineImage] {
        (try await get("/images/json").arrayValue ?? []).map(EngineImage.init)
    }

    /// Reads the archive of an image to its end, and gives `write` what the use passes on.
    @discardableResult
    func save(
        _ id: String,
        _ use: ImageArchive.Use,
        variant: String? = nil,
        to write: ([UInt8]) async throws -> Void = { _ in }
    ) async throws -> ImageArchive.Contents {
        let (_, call) = try await open(
            "GET",
            "/images/\(Self.escapePath(id))/get" + query(for: variant),
            timeoutMilliseconds: Self.saveMilliseconds
        )
        defer { call.close() }
        var archive = ImageArchive(use)
        while let part = try await call.next() {
            let passed = try archive.read(part)
            if !passed.isEmpty { try await write(passed) }
        }
        return try archive.contents()
    }

    /// Loads the archive that `body` writes; the engine keeps nothing of one that is cut off.
    func load(_ body: (_ write: ([UInt8]) async throws -> Void) async throws -> Void) async throws {
        let call = try await pass(
            HTTPRequest(
                "POST",
                "/images/load?quiet=1",
                headers: [HTTPHeader("Content-Type", "application/x-tar")],
                body: .streamed(length: nil)
            )
        )
        defer { call.close() }
        do {
            try await body { try await call.write($0) }
            try await call.finish()
        } catch let error as HTTPClientError {
            // An engine with a full disk answers before the archive's end.
            let limit = call.limit(milliseconds: 2_000)
            defer { limit.cancel() }
            throw (try? await Self.refusal(in: call)) ?? .lost(error)
        }
        if let refusal = try await Self.refusal(in: call) { throw refusal }
    }

    private static func refusal(in call: HTTPCall) async throws -> EngineFault? {
        let status = try await call.head().status
        var lines = JSONLines(call)
        while let line = try await lines.next() {
            let text = line["stream"]?.stringValue ?? ""
            // containerd's store reports this as progress, and keeps the image.
            let message =
                (line["error"] ?? line["message"])?.stringValue
                ?? (text.hasPrefix("Error unpacking") ? text : nil)
            if let message { return .refused(status: 500, message: message) }
        }
        return status < 400 ? nil : .refused(status: status, message: "status \(status)")
    }

    /// The digest that a name has at its registry; nil if that does not answer.
    func registryDigest(of name: String, auth: String?) async -> String? {
        let headers = auth.map { [HTTPHeader("X-Registry-Auth", $0)] } ?? []
        guard
            let call = try? await open(
                "GET",
                "/distribution/\(Self.escapePath(name))/json",
                headers: headers,
                timeoutMilliseconds: 5_000
            ).call
        else { return nil }
        defer { call.close() }
        var lines = JSONLines(call)
        let digest = (try? await lines.next())?["Descriptor"]?["digest"]?.stringValue ?? ""
        return ImageBuild.digest(in: digest) == nil ? nil : digest
    }

    /// The engine's last event that has pulled or pushed a name, or loaded its image; it keeps some hundred.
    func lastTransfer(of name: ImageName, id: String) async throws -> (isLoad: Bool, time: Int)? {
        let filters: JSONValue = ["type": ["image"], "event": ["pull", "push", "load"]]
        let now = Int(Date.now.timeIntervalSince1970 * 1_000)
        let until = "\(now / 1_000).\("\(1_000 + now % 1_000)".dropFirst())"
        let call = try await open(
            "GET",
            "/events?since=1&until=\(until)&filters=" + Percent.encode("\(filters)")
        ).call
        defer { call.close() }
        var (lines, last) = (JSONLines(call), (isLoad: Bool, time: Int)?.none)
        while let event = try await lines.next() {
            let subject = event["Actor"]?["ID"]?.stringValue ?? ""
            if subject == id || ImageName(subject).key == name.key {
                last = (event["Action"] == "load", event["timeNano"]?.intValue ?? 0)
            }
        }
        return last
    }

    func tag(_ id: String, as reference: String) async throws(EngineFault) {
        let halves = reference.split(separator: ":").map { Percent.encode(String($0)) }
        // podman's answer is no JSON.
        try await open("POST", "/images/\(id)/tag?repo=\(halves[0])&tag=\(halves[1])").call.close()
    }
}

extension ImageArchive {
    init(_ use: Use) { self.init(use) { SHA256.hash($0.span) } }
}
