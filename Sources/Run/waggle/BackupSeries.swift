import FoundationEssentials
import JSONWire
import Terminal

/// The backups of one node and swarm in a directory, which may have other files too.
///
/// They are numbered, since a clock may go back.
struct BackupSeries {
    private static let suffix = ".backup"

    private let stem: String
    /// Those that were there before this run, the newest first.
    private let numbers: [UInt32]

    init(in folder: String, of daemon: LocalAPI) async throws {
        let swarm: Docker.Object = try await daemon.docker("GET", ["swarm"]).fields()
        let info: Docker.Info = try await daemon.docker("GET", ["info"]).fields()
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: folder) else {
            throw CommandFailure(
                .usage,
                what: "",
                why: "\(folder) is no directory that can be read",
                advice: "create it"
            )
        }
        let prefix = "\(swarm.id)-\(info.swarm.nodeID)-"
        stem = "\(folder)/\(prefix)"
        numbers = names.compactMap { name in
            UInt32(name.dropFirst(prefix.count).dropLast(Self.suffix.count)).flatMap {
                name == "\(prefix)\($0)\(Self.suffix)" ? $0 : nil
            }
        }
        .sorted(by: >)
    }

    /// The path of the new one.
    var next: String { "\(stem)\(Int(numbers.first ?? 0) + 1)\(Self.suffix)" }

    /// Deletes the oldest, once the new one is checked; one that is not whole neither counts nor goes.
    func prune(keeping count: Int, isWhole: (String) -> Bool) throws {
        var kept = 1
        for path in numbers.map({ "\(stem)\($0)\(Self.suffix)" }) {
            if !isWhole(path) {
                Console.complain(
                    "waggle: backup: \(path) is damaged or has another key, so it stays"
                )
            } else if kept < count {
                kept += 1
            } else if (try? FileManager.default.removeItem(atPath: path)) == nil {
                throw CommandFailure(
                    .failed,
                    what: "",
                    why: "\(path) cannot be deleted",
                    advice: "check the directory's permissions"
                )
            } else {
                Console.write("\(path): deleted")
            }
        }
    }
}
