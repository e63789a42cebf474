import Testing

@Suite("House rules: imports")
struct ImportTests {
    @Test("the table allows every import in the sources")
    func sources() {
        #expect(ImportCheck.violations(in: Repository.sources) == [])
    }

    @Test("CI builds with the import check")
    func gate() {
        let words = #""--explicit-target-dependency-import-check", "error""#
        #expect((Repository.text(".ci/tests") ?? "").contains(words))
    }

    @Test("the table keeps Core independent of Wire, and shells independent of each other")
    func table() {
        let core: Set = ["Base", "Raft", "SwarmCore", "Gossip", "Names", "Node", "Overlay"]
        let wire: Set = [
            "DNSWire", "GossipWire", "RaftWire", "ClusterWire", "DockerWire", "JournalWire",
            "JSONWire", "SwarmKitWire", "ComposeWire",
        ]
        let system: Set = [
            "CLinux", "CLDNS", "COpenSSL", "HTTPClient", "LinuxSystem", "Journal", "LDNS",
            "OpenSSL", "Gate", "CSodium", "Sodium",
        ]
        for (target, uses) in Rooms.uses {
            if core.contains(target) {
                // Backports stands for a part of the standard library.
                #expect(uses.isSubset(of: target == "Base" ? ["Backports"] : core))
            } else if wire.contains(target) {
                #expect(uses.isSubset(of: core.union(["JSONWire"])))
            } else if system.contains(target) {
                #expect(uses.isSubset(of: system.union(["JournalWire"])))
            } else {
                #expect(uses.isSubset(of: core.union(wire).union(system)))
            }
        }
    }

    @Test(
        "a forbidden import is found",
        arguments: [
            ("Core/Names", "import Foundation"),
            ("Core/Names", "package import FoundationEssentials"),
            ("Core/Names", "import Glibc"), ("Core/Names", "import Dispatch"),
            ("Core/Names", "import NIOCore"), ("Core/Names", "import Logging"),
            ("Core/Names", "import Synchronization"), ("Core/Names", "import DNSWire"),
            ("Core/Base", "import Names"), ("Wire/DNSWire", "import Names"),
            ("Wire/DNSWire", "import FoundationEssentials"),
            ("Wire/DockerWire", "import Foundation"),
            ("Wire/DNSWire", "import struct Foundation.Data"), ("System/LDNS", "import CLinux"),
            ("Shell/NameServer", "import HTTPAPI"), ("Shell/HTTPAPI", "import LinuxSystem"),
            ("Core/Unheard", "let a = 1"),
        ]
    )
    func planted(folder: String, line: String) {
        let found = ImportCheck.violations(in: ["Sources/\(folder)/A.swift": line])
        #expect(found.count == 1)
    }

    @Test("the executable imports nothing that only tests need")
    func testing() {
        let tree = [
            "Sources/Testing/Simulation/A.swift": "import Base",
            "Sources/Run/waggle/A.swift": "import Simulation",
        ]
        #expect(ImportCheck.violations(in: tree).map(\.path) == ["Sources/Run/waggle/A.swift"])
    }

    @Test(
        "a permitted import is not reported",
        arguments: [
            ("Core/Names", "package import Base"), ("Core/Gossip", "import OrderedCollections"),
            ("Wire/JSONWire", "import FoundationEssentials"),
            ("Wire/ClusterWire", "import SwiftProtobuf"), ("System/LDNS", "package import CLDNS"),
            ("Shell/NameServer", "import Names"), ("Core/Names", "// import Foundation"),
            ("Core/Names", #"let a = "import Foundation""#), ("Run/Daemon", "import Foundation"),
        ]
    )
    func innocent(folder: String, line: String) {
        #expect(ImportCheck.violations(in: ["Sources/\(folder)/A.swift": line]) == [])
    }
}

@Suite("House rules: one Swift target per C module")
struct CModuleTests {
    private static let tree = [
        "Sources/System/CLinux/include/shim.h": "",
        "Sources/System/LinuxSystem/A.swift": "import CLinux",
        "Sources/System/LinuxSystem/B.swift": "import CLinux",
        "Sources/Benchmarks/CEcho/include/echo.h": "",
    ]

    @Test("the sources follow the rule")
    func sources() {
        #expect(ImportCheck.sharedCModules(in: Repository.sources) == [])
    }

    @Test("several files of one target count as one importer")
    func innocent() {
        #expect(ImportCheck.sharedCModules(in: Self.tree) == [])
    }

    @Test(
        "a second importing target is found, in the sources and in the tests",
        arguments: ["Sources/Shell/NameServer/A.swift", "Tests/LinuxSystemTests/A.swift"]
    )
    func second(path: String) {
        let tree = Self.tree.merging([path: "import CLinux"]) { _, new in new }
        #expect(ImportCheck.sharedCModules(in: tree).count == 1)
    }

    @Test("a module in System without an importer is found")
    func unused() {
        let tree = Self.tree.merging(["Sources/System/CLater/module.modulemap": ""]) { _, new in new
        }
        #expect(
            ImportCheck.sharedCModules(in: tree).map(\.path) == [
                "Sources/System/CLater/module.modulemap"
            ]
        )
    }
}
