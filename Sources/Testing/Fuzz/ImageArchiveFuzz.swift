import DockerWire

/// The archive of an image from another node: what is passed on to the engine is well formed.
func fuzzImageArchive(_ bytes: [UInt8]) {
    var archive = ImageArchive(.number("f")) { Array($0.prefix(4)) }
    guard let first = try? archive.read(Array(bytes.prefix(bytes.count / 3))),
        let rest = try? archive.read(Array(bytes.dropFirst(bytes.count / 3))),
        (try? archive.contents()) != nil
    else { return }
    var reader = TarReader()
    let items = try? reader.read(first + rest + TarWriter.trailer)
    invariant(items != nil && reader.isComplete, "the engine would get a damaged archive")
    for case .file(let name, _) in items ?? [] {
        invariant(Int(name.dropFirst()) != nil, "the engine would get the name \(name)")
    }
}
