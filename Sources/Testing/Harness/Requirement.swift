// Benchmarks use this module too, and the static Swift runtime has no Testing.
#if canImport(Testing)
import Foundation
import LinuxSystem
package import Testing

/// Requirements of tests.
///
/// A test is skipped, with the reason, if the machine does not meet one. In the gate, a reason
/// that begins with `not installed` is a failure.
package enum Requirement {
    /// Permission to create and enter network namespaces.
    package static let namespaces: ConditionTrait = .enabled(
        "network namespaces need root, ip, nft and unshare"
    ) {
        await canMakeNamespaces.value
    }

    /// Whether the test may do that here; root in a container may lack the permission.
    private static let canMakeNamespaces = Task {
        guard Host.isRoot, Tool.has("ip", "nft", "unshare", "nsenter") else { return false }
        let inside = try? await run([
            "unshare", "--net", "--mount", "ip", "link", "set", "lo", "up",
        ])
        return inside?.status == 0
    }

    /// The test needs a module of Debian's Python.
    package static func pythonModule(_ name: String) -> ConditionTrait {
        .enabled(
            if: FileManager.default.fileExists(atPath: "/usr/lib/python3/dist-packages/\(name)"),
            "not installed: python3-\(name)"
        )
    }

    /// The test needs the versions that `.ci/tools` unpacks.
    package static func currentTools(_ names: String...) -> ConditionTrait {
        let missing = names.filter { Tool.path("\(Tool.currentFolder)/\($0)") == nil }
        return .enabled(
            if: missing.isEmpty,
            "not installed: current \(missing.joined(separator: ", ")); run .ci/tools"
        )
    }

    package static func tools(_ names: String...) -> ConditionTrait {
        let missing = names.filter { Tool.path($0) == nil }
        return .enabled(if: missing.isEmpty, "not installed: \(missing.joined(separator: ", "))")
    }
}
#endif
