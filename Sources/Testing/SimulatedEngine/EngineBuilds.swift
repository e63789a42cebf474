import JSONWire

/// The images that can be tagged, saved and loaded.
package struct EngineBuilds: Sendable {
    /// An image without layers.
    package struct Image: Sendable {
        package let id: String
        package var tags: [String]
        let archive: [UInt8]

        /// `archive`: what `docker save` gives.
        package init(id: String, tags: [String], archive: [UInt8]) {
            (self.id, self.tags, self.archive) = (id, tags, archive)
        }

        fileprivate var json: JSONValue {
            ["Id": .string(id), "RepoTags": .strings(tags), "Architecture": "amd64"]
        }
    }

    package var all: [Image] = []
    /// Reads the archive of `docker load`.
    package var unpack: @Sendable ([UInt8]) -> Image? = { _ in nil }

    /// Adds an image; as in containerd's store, one that loses its last tag to it is deleted.
    package mutating func add(_ image: Image) {
        for tag in image.tags { untag(tag) }
        all.append(image)
    }

    func place(of name: String) -> Int? {
        all.firstIndex { $0.id == name || $0.tags.contains(name) }
    }

    private mutating func untag(_ tag: String) {
        for place in all.indices { all[place].tags.removeAll { $0 == tag } }
        all.removeAll(where: \.tags.isEmpty)
    }

    /// Returns nil for a request about another image.
    mutating func answer(_ request: EngineRequest) -> EngineAnswer? {
        let name = request.path.dropFirst().dropLast(request.method == "DELETE" ? 0 : 1).joined(
            separator: "/"
        )
        switch (request.method, request.path.last, place(of: name)) {
        case ("GET", "json", nil) where name == "": return .json(200, .array(all.map(\.json)))
        case ("GET", "json", let place?): return .json(200, all[place].json)
        case ("GET", "get", let place?): return .bytes(all[place].archive)
        case ("POST", "tag", let place?):
            all[place].tags.append("\(request.query["repo"] ?? ""):\(request.query["tag"] ?? "")")
        case ("POST", "load", _):
            guard let image = unpack(request.body) else {
                return .failure(500, "unrecognized image format")
            }
            add(image)
        case ("POST", "prune", _): all = []
        case ("DELETE", _, _?): untag(name)
        default: return nil
        }
        return .json(200, [:])
    }
}
