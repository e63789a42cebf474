import DockerWire
import JSONWire
import Testing

@Suite("Archives of images")
struct ImageArchiveTests {
    private static let layer = [UInt8](repeating: 7, count: 1_500)
    /// As dockerd 20.10 writes it, with a link for a layer that occurs twice.
    private static let saved: [UInt8] = {
        let manifest: JSONValue = [
            ["Config": "c.json", "Layers": ["a/layer.tar", "b/layer.tar", "./c/layer.tar"]]
        ]
        let parts = [
            TarWriter.file("a/layer.tar", layer), TarWriter.file("../../etc/passwd", [1]),
            TarWriter.header("b/layer.tar", target: "a/layer.tar"),
            TarWriter.file("c/layer.tar", [2]),
            TarWriter.file("c.json", Array("{}".utf8)),
            TarWriter.file("manifest.json", manifest.bytes),
            TarWriter.trailer,
        ]
        return parts.flatMap { $0 }
    }()

    private func read(
        _ bytes: [UInt8],
        _ use: ImageArchive.Use,
        step: Int = .max
    ) throws -> (ImageArchive, [UInt8]) {
        var (archive, out) = (ImageArchive(use) { [UInt8($0.count)] }, [UInt8]())
        for start in stride(from: 0, to: bytes.count, by: step) {
            out += try archive.read(Array(bytes[start...].prefix(step)))
        }
        return (archive, out)
    }

    @Test(
        "files get numbers for names, however the archive is divided",
        arguments: [1, 511, 512, 700, 10_000]
    )
    func numbers(step: Int) throws {
        let (archive, out) = try read(Self.saved, .number("f"), step: step)
        let contents = try archive.contents()
        #expect(
            contents.layers == ["f0", "f0", "f2"] && contents.configuration == "f3"
                && contents.digest == "02"
        )
        #expect(out.starts(with: TarWriter.file("f0", Self.layer) + TarWriter.file("f1", [1])))
    }

    @Test("a layer that is left out is missing at the other end")
    func filter() throws {
        let sent = try read(Self.saved, .filter { $0 == "a/layer.tar" }).1 + TarWriter.trailer
        #expect(sent.count == Self.saved.count - 2_048)
        #expect(try read(sent, .number("f")).0.contents().layers == [nil, nil, "f1"])
    }

    @Test("an archive that is cut off or has a damaged header gives no image")
    func damage() throws {
        for count in stride(from: 0, through: Self.saved.count - 1_024, by: 256) {
            #expect(throws: TarReader.Fault.self) {
                try read(Array(Self.saved.prefix(count)), .scan).0.contents()
            }
        }
        var damaged = Self.saved
        damaged[125] ^= 1
        #expect(throws: TarReader.Fault("the archive is damaged")) { try read(damaged, .scan) }
    }

    @Test("a layer of more than 8 GiB keeps its size")
    func large() throws {
        var reader = TarReader()
        #expect(
            try reader.read(TarWriter.header("big", size: 9 << 30)) == [
                .file(name: "big", size: 9 << 30)
            ]
        )
        let record = Array("20 size=10000000000\n".utf8)
        var pax = TarWriter.file("pax", record)
        // The type `x` in place of `0`, and the checksum that follows from that.
        let sum = try #require(Int(String(decoding: pax[148..<154], as: UTF8.self), radix: 8)) + 72
        pax[156] = UInt8(ascii: "x")
        pax.replaceSubrange(148..<154, with: ("00" + String(sum, radix: 8)).utf8)
        reader = TarReader()
        #expect(
            try reader.read(pax + TarWriter.header("big")) == [
                .file(name: "big", size: 10_000_000_000)
            ]
        )
    }
}
