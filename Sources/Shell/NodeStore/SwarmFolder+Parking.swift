package import Base
import FoundationEssentials
import LinuxSystem

/// How a node goes back to Docker's swarm without losing its state.
extension SwarmFolder {
    /// Why a node with a hold starts no task.
    package static let holdReason =
        Complaint(
            "this node is going back to Docker's swarm, and starts no task",
            fix: "run 'waggle setup --undo --unpark' again"
        )

    private var holdPath: String { path + "/hold" }

    /// Whether the node may start no task; that outlasts a reboot, and ends when it leaves its swarm.
    package var isHeld: Bool { FileManager.default.fileExists(atPath: holdPath) }

    /// Begins or ends the hold; outside of a swarm there is nothing to hold.
    package func hold(_ isWanted: Bool) throws {
        guard isWanted != isHeld, FileManager.default.fileExists(atPath: path + "/member.json")
        else { return }
        if isWanted {
            try DurableFile.replace(holdPath, with: [])
        } else {
            try FileManager.default.removeItem(atPath: holdPath)
        }
    }

    /// Copies the folder of a stopped daemon; the copy gets its name only once it is complete.
    package func park(at parked: String) throws {
        let fresh = parked + ".new"
        try? FileManager.default.removeItem(atPath: fresh)
        _ = try Program.output(of: "cp", ["-a", "--sparse=always", path, fresh], seconds: 600)
        try FileManager.default.removeItem(atPath: fresh + "/hold")
        _ = try Program.output(of: "sync", ["--file-system", fresh], seconds: 600)
        try FileTree.move(fresh, to: parked)
    }
}
