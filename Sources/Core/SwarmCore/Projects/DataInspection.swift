/// What a manager asks a node before a deploy; it changes nothing.
package struct DataInspection: Hashable, Sendable, Codable {
    /// What is at a path.
    package enum Content: Hashable, Sendable, Codable {
        /// Nothing, or a folder without entries.
        case empty
        /// With a digest of names and contents.
        case folder([UInt8])
        case file([UInt8])
    }

    /// The node's answer.
    package struct Answer: Hashable, Sendable, Codable {
        package var rivals: [RivalContainer] = []
        /// Those that exist.
        package var volumes: [VolumeSighting] = []
        /// By path, as far as they could be read.
        package var contents: [String: Content] = [:]

        /// An answer without findings.
        package init() {}
    }

    /// The services whose rivals it has to find.
    package var writers: [VolumeWriter] = []
    package var volumes: [String] = []
    package var paths: [String] = []

    /// How long the node may take; it reads all files below the paths.
    package var timeout: Duration { .seconds(paths.isEmpty ? 5 : 540) }
}
