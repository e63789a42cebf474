import Agent
import DockerWire
import HTTPClient
import JSONWire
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

    init(_ json: JSONValue) {
        func texts(_ value: JSONValue?) -> [String] {
            value?.arrayValue?.compactMap(\.stringValue) ?? []
        }
        id = json["Id"]?.stringValue ?? ""
        (tags, digests) = (texts(json["RepoTags"]), texts(json["RepoDigests"]).map(ImageName.init))
        architecture = json["Architecture"]?.stringValue ?? ""
        layers = texts(json["RootFS"]?["Layers"])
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

    func image(_ name: String) async throws(EngineFault) -> EngineImage? {
        do {
            return EngineImage(try await get("/images/\(Self.escapePath(name))/json"))
        } catch {
            if error.status == 404 { return nil }
            throw error
        }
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
        to write: ([UInt8]) async throws -> Void = { _ in }
    ) async throws -> ImageArchive.Contents {
        let (_, call) = try await open(
            "GET",
            "/images/\(Self.escapePath(id))/get",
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

    /// Whether the registry of a name may have it: it neither denies the name nor is unreachable.
    func registryMayHave(_ name: String, auth: String?) async -> Bool {
        let path =
            isPodman
            ? "/libpod/manifests/\(Self.escape(name))/json"
            : "/distribution/\(Self.escapePath(name))/json"
        do {
            let headers = auth.map { [HTTPHeader("X-Registry-Auth", $0)] } ?? []
            try await open("GET", path, headers: headers, timeoutMilliseconds: 10_000).call.close()
            return true
        } catch {
            return ["toomanyrequests", "unexpected HTTP status: 5"].contains {
                "\(error)".contains($0)
            }
        }
    }
}

extension ImageArchive {
    init(_ use: Use) { self.init(use) { SHA256.hash($0.span) } }
}
