/// The named volumes of specs, where a template stands for each name that it may give.
package struct VolumeNames: Sendable {
    /// The list in place of one that is too long to send: a template that stands for each name.
    package static let all = ["{{.Any}}"]
    /// A volume's name is that of a directory.
    private static let nameBytesMax = 255
    /// Half of a `Welcome`; each source takes up to four more bytes there.
    private static let listBytesMax = 512 << 10

    private let plain: Set<String>
    /// The literal parts of each template.
    private let templates: [[Substring]]

    /// Takes the sources of mounts.
    package init(_ sources: [String]) {
        plain = Set(sources)
        templates = sources.filter { !$0.isVolumeName }.map { source in
            source.split(separator: "{{", omittingEmptySubsequences: false).map {
                $0.split(separator: "}}", omittingEmptySubsequences: false).last ?? ""
            }
        }
    }

    /// Sources that stand for at least the same volumes, and fit into a message to nodes.
    static func fitted(_ sources: [String]) -> [String] {
        let possible = sources.filter { $0.utf8.count <= nameBytesMax || !$0.isVolumeName }
        return possible.reduce(0) { $0 + $1.utf8.count + 4 } <= listBytesMax ? possible : all
    }

    /// Whether a task may mount the volume with this name.
    package func contains(_ name: String) -> Bool {
        plain.contains(name)
            || templates.contains { parts in
                name.hasPrefix(parts.first ?? "") && name.hasSuffix(parts.last ?? "")
                    && parts.allSatisfy { $0.isEmpty || name.contains($0) }
            }
    }

    /// Whether a prune has to keep a volume.
    package func spares(_ volume: VolumeSighting) -> Bool {
        let original = volume.name.split(separator: MoveEnd.asideInfix).first ?? ""
        return (contains(volume.name) || contains(String(original)))
            && volume.mark?.kind != .outdated
    }
}

extension Service {
    /// The named local volumes of its current and previous spec.
    var volumeSources: [String] {
        guard !isPendingDelete,
            template.value.hasMounts || previousSpec?.task.container?.mounts.isEmpty == false
        else { return [] }
        let name = name
        return [spec, previousSpec].flatMap { $0.map { LocalMounts($0).volumes } ?? [] }
            .map { $0.isVolumeName ? $0 : $0.replacing("{{.Service.Name}}", with: name) }
    }
}

extension ClusterState {
    /// The named local volumes of all current and previous specs, and of projects' histories.
    package var volumeSources: [String] {
        Set(serviceVolumes.flatMap(\.value) + releases.flatMap(\.volumes)).sorted()
    }
}
