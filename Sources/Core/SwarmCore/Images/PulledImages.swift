/// The images that a node has pulled for tasks, and which of them it may remove.
///
/// An image is the node's own only if its pull has brought it, and until a user takes it up.
package struct PulledImages: Hashable, Sendable, Codable {
    /// One image; times are nanoseconds since 1970, as the engine's events have them.
    package struct Record: Hashable, Sendable, Codable {
        package let id: String
        /// The `ImageName.key`s of the tags that its pulls have made.
        var tags: [String]
        /// When the node has last pulled it, or needed it for a task.
        var usedAt: Int64
    }

    /// An image as the engine lists it now.
    package struct Listed: Sendable {
        let id: String
        let tags: [ImageName]
        let digests: [ImageName]

        /// Takes the references.
        package init(id: String, tags: [ImageName], digests: [ImageName]) {
            (self.id, self.tags, self.digests) = (id, tags, digests)
        }
    }

    /// From this use of the engine's disk on, images are removed.
    package static let fullPercent = 85
    /// A task needs a moment between its pull and its container.
    private static let graceNanoseconds: Int64 = 10_000_000_000

    /// The one that was used longest ago first.
    package private(set) var records: [Record] = []

    /// A node that has pulled nothing.
    package init() {}

    /// Notes that a task has asked for a name; `isNew`: whether the engine lacked the image before.
    package mutating func note(_ image: Listed, named name: ImageName, isNew: Bool, at time: Int64)
    {
        let old = records.first { $0.id == image.id }
        guard isNew || old != nil else { return }
        let made = image.tags.map(\.key).filter { $0 == name.key }
        records.removeAll { $0.id == image.id }
        records.append(
            Record(id: image.id, tags: Set((old?.tags ?? []) + made).sorted(), usedAt: time)
        )
    }

    /// Someone else has pulled, loaded, built or tagged the image at that time.
    package mutating func release(_ id: String, at time: Int64) {
        records.removeAll { $0.id == id && $0.usedAt < time }
    }

    /// Forgets the images that are gone, or have a tag of someone else's.
    package mutating func follow(_ listed: [Listed], at time: Int64) {
        let tags = Dictionary(listed.map { ($0.id, $0.tags) }) { $1 }
        records.removeAll { record in
            guard let tags = tags[record.id] else { return record.usedAt < time }
            return tags.contains {
                !record.tags.contains($0.key) && !$0.tagged.hasPrefix(ImageBuild.tagPrefix)
            }
        }
    }

    /// The ids to remove, in their order.
    ///
    /// `needed`: the names that the swarm has. `used`: the images of the engine's containers.
    package func removable(
        among listed: [Listed],
        needed: [String],
        used: Set<String>,
        at time: Int64
    ) -> [String] {
        let names = needed.map(ImageName.init)
        let (keys, digests) = (Set(names.map(\.key)), Set(names.compactMap(\.digest)))
        let free = listed.filter { image in
            !used.contains(image.id)
                && !image.digests.compactMap(\.digest).contains(where: digests.contains)
                && !image.tags.contains {
                    keys.contains($0.key) || $0.tagged.hasPrefix(ImageBuild.tagPrefix)
                }
        }
        let ids = Set(free.map(\.id))
        return records.filter { ids.contains($0.id) && $0.usedAt + Self.graceNanoseconds <= time }
            .map(\.id)
    }
}

extension ClusterState {
    /// The images of current and previous specs, of live tasks, and of projects' histories.
    var neededImages: [String] {
        let specs =
            allServices.flatMap { [$0.spec.task, $0.previousSpec?.task] }
            + allTasks.filter(\.isLive).map(\.template.value.spec)
        return Set(
            specs.compactMap { $0?.container?.image } + releases.flatMap(\.images).map(\.name)
        ).sorted()
    }
}
