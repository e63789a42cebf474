package import Base
import LinuxSystem
import Overlay

/// Tries what tasks need of the kernel and of `nft`, in a network namespace of its own.
///
/// Versions do not tell: distributions add features to old kernels, and leave out modules.
package enum MachineFeatures {
    /// A kind of task that this machine cannot run.
    package struct Missing: Hashable, Sendable {
        /// Whether tasks on overlay networks run, unless they have ports of the routing mesh.
        package let isOnlyMesh: Bool
        /// The cause, and what to do.
        package let reason: Complaint

        package var complaint: Complaint {
            let tasks = isOnlyMesh ? "with ports of the routing mesh" : "on overlay networks"
            return "this node cannot run tasks \(tasks): \(reason)"
        }
    }

    /// Blocks for some ten milliseconds; nil also if the trial itself is not possible.
    package static func missing() -> Missing? {
        try? NetworkNamespace.insideNew { missingHere() }
    }

    private static func missingHere() -> Missing? {
        if refusal(of: HelperProgram("ip link add probe type vxlan id 1 dstport 4789")) != nil,
            (try? HelperProgram("ip link set lo up").run()) != nil
        {
            return Missing(
                isOnlyMesh: false,
                reason: Complaint(
                    "the kernel cannot create VXLAN interfaces",
                    fix: "install its module vxlan"
                )
            )
        }
        let draw = "chain draw { meta priority set numgen random mod 2; }"
        let rules = "table ip probe {\n\(FilterRole.container().text)\(draw)\n}\n"
        if let why = refusal(of: .nft(rules)) {
            return Missing(
                isOnlyMesh: false,
                reason:
                    Complaint(
                        "nft refuses the rules for services (\(why))",
                        fix: "install nftables 1.0.2 or newer"
                    )
            )
        }
        return nil
    }

    /// The program's own error; a missing program is another problem.
    private static func refusal(of program: HelperProgram) -> String? {
        do {
            try program.run()
            return nil
        } catch {
            let line = error.message.split(separator: "\n").first {
                $0.contains("Error: ") || $0.contains("RTNETLINK")
            }
            return line.map {
                String($0.split(separator: "Error: ").last ?? $0)
            }
        }
    }
}
