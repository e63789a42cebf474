import Daemon
import ArgumentParser
import Base
import DataPlane
import Terminal

/// The trial that a node makes at its start, before there is a node; the archive's installer runs it too.
struct MachineTrial: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trial",
        abstract: "Try whether this kernel can run tasks, and change nothing."
    )

    func run() async throws {
        guard let why = await Self.consequence() else { return }
        throw CommandFailure(.failed, what: "", why: why.text, advice: nil)
    }

    /// What tasks lack on this machine, or that this is unknown; nil if the trial passes.
    static func consequence() async -> Consequence? {
        let isRemapped =
            await LocalDockerd.find()?.info.securityOptions.contains("name=userns") ?? false
        do {
            return try MachineFeatures.missing(isRemapped: isRemapped).map {
                .loss("kernel", "\($0.complaint)")
            }
        } catch let complaint as Complaint {
            return .note("the kernel was not tried: \(complaint)")
        } catch {
            return .note(
                "the kernel was not tried: \(error); that needs root, nft and network namespaces"
            )
        }
    }
}
