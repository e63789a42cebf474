import Foundation
import Harness
import SwarmCore
import Testing

@Suite("The images that a node has pulled")
struct PulledImagesTests {
    private static let later: Int64 = 1_800_000_000_000_000_000

    private func stored() throws -> PulledImages {
        let file = Repository.root.appending(path: "fixtures/state/24/pulled-images")
        return try JSONDecoder().decode(PulledImages.self, from: Data(contentsOf: file))
    }

    private func listed(tags: [String] = ["example.com/app:1"]) -> [PulledImages.Listed] {
        [
            .init(id: "sha256:bb", tags: [], digests: [ImageName("example.com/app@sha256:2")]),
            .init(id: "sha256:aa", tags: tags.map(ImageName.init), digests: []),
            .init(id: "sha256:cc", tags: [], digests: []),
        ]
    }

    @Test("a stored list gives the oldest first, without those that are needed")
    func needed() throws {
        let images = try stored()
        func removable(_ needed: [String], used: Set<String> = []) -> [String] {
            images.removable(among: listed(), needed: needed, used: used, at: Self.later)
        }
        #expect(removable([]) == ["sha256:aa", "sha256:bb"])
        #expect(removable(["example.com/app:1"]) == ["sha256:bb"])
        #expect(removable(["example.com/app:2@sha256:2"]) == ["sha256:aa"])
        #expect(removable([], used: ["sha256:aa"]) == ["sha256:bb"])
    }

    @Test("a user's tag or later pull keeps an image for good")
    func taken() throws {
        var images = try stored()
        images.follow(listed(tags: ["example.com/app:1", "mine"]), at: Self.later)
        images.release("sha256:bb", at: 1)
        #expect(images.records.map(\.id) == ["sha256:bb"])
        images.release("sha256:bb", at: Self.later)
        images.note(
            listed()[0],
            named: ImageName("example.com/app:2"),
            isNew: false,
            at: Self.later
        )
        #expect(images.records.isEmpty)
    }
}
