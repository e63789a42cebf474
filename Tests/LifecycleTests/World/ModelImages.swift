import SwarmCore

/// The image store of one machine.
struct ModelImages {
    /// containerd's store deletes an image with its last tag, and may not know where one came from.
    var isContainerd = false
    var all: Set<ImageBuild> = []
    /// The user's tags, and the builds with Waggle's.
    var tags: [String: ManagerImage] = [:]
    var held: Set<ImageBuild> = []
    /// How often a build was removed at the engine's socket.
    var losses = 0

    mutating func tag(_ image: ManagerImage, as name: String) {
        if isContainerd { all.subtract(Set(tags[name]?.builds ?? []).subtracting(held)) }
        all.formUnion(image.builds)
        tags[name] = image
        if isContainerd { tags[name]?.origin = .unknown }
    }

    mutating func remove(_ build: ImageBuild) {
        all.remove(build)
        held.remove(build)
        tags = tags.filter { $0.value.builds != [build] }
    }
}

/// What an operator has done with builds; it is independent of the managers' records.
struct SwarmBuilds {
    var count = 0
    /// Those that were removed at an engine's socket.
    var removed: Set<ImageBuild> = []
    /// Those that were rolled back, and not deployed since.
    var rolledBack: Set<ImageBuild> = []
    /// When `api` has got each of its images.
    var pulledAt: [String: Timestamp] = [:]
    /// The builds that `api` has had.
    var ofAPI: Set<ImageBuild> = []
}
