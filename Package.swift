// swift-tools-version: 6.2
import PackageDescription

// The rooms of docs/internals/architecture.md. A target's folder says what it may touch; each room has one
// helper below, so that a new target is one line and cannot forget a setting.

/// Settings every target has: Swift 6 mode and strict memory safety.
///
/// Warnings are no errors, since each compiler has others; `.ci/run` finds them in its build's output.
let house: [SwiftSetting] = [
    .strictMemorySafety(),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
    .enableUpcomingFeature("ImmutableWeakCaptures"),
]

/// `Span`-returning views need `@_lifetime`, which is still behind a flag; Swift 6.2 also for `inout` spans.
let views: [SwiftSetting] = house + [.enableExperimentalFeature("Lifetimes")]

/// The groups of suites that `WAGGLE_SUITE` can name; `.ci/checks.txt` says when each suite runs.
enum Level: String {
    /// `swift test`: values only, so all of them can run at once.
    case unit
    case quick, full, peers, release
}

func words(of variable: String) -> Set<String> {
    Set((Context.environment[variable] ?? "").split(separator: " ").map { String($0) })
}

/// The suites and levels to build; all are linked into one program.
let suites = words(of: "WAGGLE_SUITE")

/// What else to build: `peers` and `release` are the programs that these tests start, `benchmarks` and `fuzz`
/// what their scripts run, `replay` the fuzz targets without libFuzzer, `optimised` cores.
let extras = words(of: "WAGGLE_WITH").union(suites)

/// Where their tests compute for minutes, optimised in debug builds too, with every assertion. Only for
/// `.ci/build tests`: a package with such flags cannot be another one's dependency.
let computing: [SwiftSetting] =
    extras.contains("optimised") ? [.unsafeFlags(["-O", "-assert-config", "Debug"])] : []

/// The modules of Core and Wire in which simulators spend less time than optimising them takes.
let unsimulated: Set = [
    "ClusterWire", "ComposeWire", "DNSWire", "DockerWire", "JSONWire", "Names", "Overlay",
    "SwarmKitWire",
]

/// The page beside a module's code, which is no resource.
func readme(of name: String) -> [String] {
    ["JournalWire", "Raft"].contains(name) ? ["README.md"] : []
}

func core(_ name: String, _ uses: [Target.Dependency] = []) -> Target {
    .target(
        name: name,
        dependencies: uses,
        path: "Sources/Core/\(name)",
        exclude: readme(of: name),
        swiftSettings: house + (unsimulated.contains(name) ? [] : computing),
        // Without optimisation, rounding calls the C library, also in a program that imports none.
        linkerSettings: [.linkedLibrary("m")]
    )
}

func wire(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .target(
        name: name,
        dependencies: uses,
        path: "Sources/Wire/\(name)",
        exclude: readme(of: name),
        swiftSettings: views + (unsimulated.contains(name) ? [] : computing)
    )
}

func system(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .target(name: name, dependencies: uses, path: "Sources/System/\(name)", swiftSettings: views)
}

func shell(
    _ name: String,
    _ uses: [Target.Dependency],
    _ settings: [SwiftSetting] = house
) -> Target {
    .target(name: name, dependencies: uses, path: "Sources/Shell/\(name)", swiftSettings: settings)
}

func run(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .target(name: name, dependencies: uses, path: "Sources/Run/\(name)", swiftSettings: house)
}

func testing(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .target(name: name, dependencies: uses, path: "Sources/Testing/\(name)", swiftSettings: house)
}

/// Nil unless `WAGGLE_SUITE` chooses the suite.
func tests(
    _ name: String,
    _ level: Level,
    _ uses: [Target.Dependency],
    _ settings: [SwiftSetting] = []
) -> Target? {
    guard suites.isEmpty ? level == .unit : !suites.isDisjoint(with: [name, level.rawValue]) else {
        return nil
    }
    return .testTarget(
        name: "\(name)Tests",
        dependencies: uses + ["Seeds"],
        path: "Tests/\(name)Tests",
        swiftSettings: house + settings
    )
}

let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let unixSignals = Target.Dependency.product(
    name: "UnixSignals",
    package: "swift-service-lifecycle"
)
let deque = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let trees = Target.Dependency.product(
    name: "HashTreeCollections",
    package: "swift-collections"
)
let heap = Target.Dependency.product(name: "HeapModule", package: "swift-collections")
let containers = Target.Dependency.product(
    name: "BasicContainers",
    package: "swift-collections"
)
let arguments = Target.Dependency.product(
    name: "ArgumentParser",
    package: "swift-argument-parser"
)

let package = Package(
    name: "waggle",
    products: [
        .executable(name: "waggle", targets: ["waggle"]),
        // For programs elsewhere; fixtures/library is one.
        .library(name: "Raft", targets: ["Raft"]),
        .library(name: "SwarmCore", targets: ["SwarmCore", "Raft"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio.git", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-collections.git", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log.git", from: "1.14.0"),
        .package(url: "https://github.com/apple/swift-argument-parser.git", from: "1.8.0"),
        .package(
            url: "https://github.com/swift-server/swift-service-lifecycle.git",
            from: "2.13.0"
        ),
    ],
    targets: [
        // Core: values and decisions. No clock, no dice, no I/O, no locks.
        core("Base"),
        core("Gossip", ["Base"]),
        core("Raft", ["Base", deque]),
        core("SwarmCore", ["Base", "Raft", deque, heap]),
        core("Names", ["Base", "Gossip", deque, heap]),
        core("Overlay", ["Base"]),
        core("Node", ["Base", "Gossip", "Names", "Overlay", "Raft", "SwarmCore", deque]),

        // Wire: bytes <-> values.
        wire("DNSWire", ["Base"]),
        wire("GossipWire", ["Base", "Gossip", "JSONWire"]),
        wire("JournalWire", ["Base"]),
        wire("RaftWire", ["Base", "Raft"]),
        wire("ClusterWire", ["Base", "Raft", "SwarmCore"]),
        wire("JSONWire", ["Base"]),
        wire("SwarmKitWire", ["Base", "JSONWire"]),
        wire("ComposeWire", ["Base", "JSONWire", "SwarmCore"]),
        wire("DockerWire", ["Base", "JSONWire", "Node", "Overlay", "SwarmCore"]),

        // System: system calls and C. The only room with `unsafe`.
        .target(name: "CLinux", path: "Sources/System/CLinux"),
        .systemLibrary(
            name: "CLDNS",
            path: "Sources/System/CLDNS",
            pkgConfig: "ldns",
            providers: [.apt(["libldns-dev"])]
        ),
        .systemLibrary(
            name: "COpenSSL",
            path: "Sources/System/COpenSSL",
            pkgConfig: "openssl",
            providers: [.apt(["libssl-dev"])]
        ),
        .systemLibrary(
            name: "CSodium",
            path: "Sources/System/CSodium",
            providers: [.apt(["libsodium-dev"])]
        ),
        system("Sodium", ["CSodium"]),
        system("LinuxSystem", ["CLinux", "Base"]),
        .plugin(
            name: "GateCompiler",
            capability: .buildTool(),
            path: "Sources/System/GateCompiler"
        ),
        .plugin(name: "CommitStamp", capability: .buildTool(), path: "Sources/System/CommitStamp"),
        .target(
            name: "Gate",
            dependencies: ["LinuxSystem", "Base"],
            path: "Sources/System/Gate",
            exclude: ["Program"],
            swiftSettings: house,
            plugins: ["GateCompiler"]
        ),
        system("Waiting", ["Base", "LinuxSystem"]),
        system("OpenSSL", ["Base", "COpenSSL", "LinuxSystem"]),
        system("HTTPClient", [nioCore, nioEmbedded, nioPosix, nioHTTP1]),
        system("Journal", ["LinuxSystem", "JournalWire", "OpenSSL", "Base"]),
        system("LDNS", ["CLDNS", "Base"]),

        // Shell: drives engines; no policy.
        shell("NameServer", ["LinuxSystem", "DNSWire", "Names", "Base", logging], views),
        shell("GossipNode", ["LinuxSystem", "GossipWire", "Gossip", "OpenSSL", "Base"]),
        shell(
            "RaftNode",
            ["Base", "Journal", "JournalWire", "LinuxSystem", "OpenSSL", "Raft", "RaftWire", deque]
        ),
        shell(
            "Manager",
            [
                "Base", "ClusterWire", "HTTPClient", "JSONWire", "LinuxSystem", "OpenSSL", "Raft",
                "SwarmCore",
            ]
        ),
        shell(
            "ClusterPort",
            ["Base", "ClusterWire", "LinuxSystem", "OpenSSL", "Raft", "SwarmCore", deque]
        ),
        shell("Agent", ["Base", "HTTPClient", "JSONWire", "LinuxSystem", "SwarmCore"]),
        shell("Containers", ["Base", "LinuxSystem", "Names", "OpenSSL", logging]),
        shell(
            "HTTPAPI",
            ["Base", "DockerWire", "HTTPClient", "JSONWire", "Names", nioCore, nioPosix, nioHTTP1]
        ),
        shell("DataPlane", ["Base", "LinuxSystem", "Overlay", nioCore, nioPosix]),
        shell(
            "NodeStore",
            [
                "Base", "ClusterWire", "DockerWire", "Journal", "JournalWire", "JSONWire",
                "LinuxSystem", "Node", "OpenSSL", "Raft", "SwarmCore",
            ]
        ),

        // Run: the only place where shells meet.
        run("Terminal", ["Base", "JSONWire", "LinuxSystem", arguments]),
        run("Configuration", ["Base", "HTTPAPI", "JSONWire", "Names", "SwarmCore"]),
        run(
            "Transfers",
            [
                "Agent", "Base", "ClusterPort", "DockerWire", "HTTPClient", "JSONWire",
                "LinuxSystem", "OpenSSL", "SwarmCore", "Waiting",
            ]
        ),
        run(
            "Tasks",
            [
                "Agent", "Base", "DataPlane", "DockerWire", "Gate", "JSONWire", "LinuxSystem",
                "Manager", "Names", "Node", "NodeStore", "OpenSSL", "Overlay", "SwarmCore",
                "Transfers", "Waiting", deque, logging,
            ]
        ),
        run(
            "NodeRuntime",
            [
                "Agent", "Base", "ClusterPort", "ClusterWire", "DataPlane", "DockerWire", "Gossip",
                "HTTPAPI", "HTTPClient", "JSONWire", "Journal", "JournalWire", "LinuxSystem",
                "Manager", "Names", "Node", "NodeStore", "OpenSSL", "Overlay", "Raft", "RaftNode",
                "SwarmCore", "Tasks", "Transfers", "Waiting", logging,
            ]
        ),
        run(
            "Routes",
            [
                "Agent", "Base", "ClusterPort", "ClusterWire", "DataPlane", "DockerWire", "Gate",
                "HTTPAPI",
                "HTTPClient", "JSONWire", "LinuxSystem", "Manager", "Names", "Node", "NodeRuntime",
                "NodeStore", "OpenSSL", "Overlay", "SwarmCore", "Tasks", "Transfers", "Waiting",
                logging,
            ]
        ),
        run(
            "Daemon",
            [
                "Agent", "Base", "ClusterPort", "ClusterWire", "Configuration", "Containers",
                "DNSWire", "DataPlane", "DockerWire", "Gossip", "GossipNode", "GossipWire",
                "HTTPAPI", "HTTPClient", "JSONWire", "Journal", "JournalWire", "LDNS",
                "LinuxSystem", "Manager", "NameServer", "Names", "Node", "NodeRuntime", "NodeStore",
                "OpenSSL", "Overlay", "Raft", "RaftNode", "Routes", "SwarmCore", "Tasks",
                "Transfers", "Waiting", logging, unixSignals,
            ]
        ),
        .executableTarget(
            name: "waggle",
            dependencies: [
                "Base", "DNSWire", "LinuxSystem", "LDNS", "HTTPAPI", "JSONWire", "Daemon", "Names",
                "Terminal", "Journal", "JournalWire", "OpenSSL", "RaftNode", "Configuration",
                "HTTPClient", "NodeStore", "ClusterPort", "DataPlane", "DockerWire", "Manager",
                "Raft", "ComposeWire",
                "Node", "Sodium", "SwarmCore", "SwarmKitWire", "Transfers", "Waiting", arguments,
                nioCore,
                nioPosix,
                unixSignals,
            ],
            path: "Sources/Run/waggle",
            resources: ["index.html", "page.css", "page.js"].map { .embedInCode("UI/\($0)") },
            swiftSettings: house,
            plugins: ["CommitStamp"]
        ),

        // Testing: what only tests need.
        .target(
            name: "Simulation",
            dependencies: [
                "Base", "ClusterWire", "Gossip", "GossipWire", "Journal", "JournalWire",
                "LinuxSystem", "Raft", "RaftNode", "SwarmCore", containers, deque,
            ],
            path: "Sources/Testing/Simulation",
            exclude: ["README.md"],
            swiftSettings: house + computing
        ),
        .executableTarget(
            name: "waggle-simulate",
            dependencies: ["Base", "LinuxSystem", "Simulation", "Terminal", arguments],
            path: "Sources/Testing/waggle-simulate",
            swiftSettings: house
        ),
        testing("Seeds", []),
        testing("Boundaries", ["Base", "HTTPClient", "JSONWire"]),
        testing("InProcess", ["Base", "LinuxSystem", deque]),
        testing(
            "SimulatedEngine",
            [
                "Agent", "Base", "InProcess", "JSONWire", "LinuxSystem", "SwarmCore", nioCore,
                nioHTTP1, nioPosix,
            ]
        ),
        testing(
            "SimulatedNetworks",
            [
                "Agent", "Base", "DataPlane", "HTTPAPI", "Names", "Node", "NodeRuntime", "Overlay",
                "SwarmCore", "Tasks", "Waiting",
            ]
        ),
        testing("VirtualGossip", ["Base", "Gossip"]),
        testing("ModelSwarm", ["Base", "DockerWire", "JSONWire", "Raft", "SwarmCore"]),
        testing(
            "MemberService",
            ["Base", "Journal", "LinuxSystem", "OpenSSL", "Raft", "RaftNode"]
        ),
        testing("KeyValue", ["MemberService", "Raft", trees]),
        .executableTarget(
            name: "raft-trace",
            dependencies: ["Base", "Raft"],
            path: "Sources/Testing/RaftTrace",
            swiftSettings: house
        ),
        testing("Harness", ["Base", "DNSWire", "HTTPAPI", "LinuxSystem"]),
    ],
    swiftLanguageModes: [.v6]
)

#if compiler(<6.3)
// What the standard library of Swift 6.2 lacks.
package.targets.append(system("Backports", []))
package.targets.first { $0.name == "Base" }?.dependencies.append("Backports")
#endif

// Tests: one suite per target, plus the House checks.
package.targets += [
    tests("Base", .unit, ["Base"]),
    tests("ClusterWire", .unit, ["Base", "ClusterWire", "Raft", "SwarmCore"]),
    tests("ComposeWire", .unit, ["Base", "ComposeWire", "JSONWire"]),
    tests("DNSWire", .unit, ["Base", "DNSWire", "LDNS"]),
    tests(
        "DockerWire",
        .unit,
        [
            "Base", "ClusterWire", "DockerWire", "JSONWire", "ModelSwarm", "Names", "Node",
            "Overlay", "SwarmCore",
        ]
    ),
    tests("Gossip", .unit, ["Base", "Gossip", "GossipWire", "VirtualGossip"]),
    tests("GossipWire", .unit, ["Base", "Gossip", "GossipWire"]),
    tests("House", .unit, []),
    tests("JSONWire", .unit, ["JSONWire"]),
    tests("JournalWire", .unit, ["Base", "JournalWire"]),
    tests("Names", .unit, ["Base", "Gossip", "GossipWire", "Names"]),
    tests(
        "NodeCore",
        .unit,
        [
            "Base", "DockerWire", "Gossip", "JSONWire", "ModelSwarm", "Names", "Node", "Overlay",
            "SwarmCore", "VirtualGossip",
        ]
    ),
    tests("Overlay", .unit, ["Base", "Overlay"]),
    tests("Raft", .unit, ["Base", "Raft"]),
    tests("RaftWire", .unit, ["Base", "Raft", "RaftWire"]),
    tests(
        "SwarmCore",
        .unit,
        ["Base", "DockerWire", "JSONWire", "ModelSwarm", "Raft", "SwarmCore"]
    ),
    tests(
        "Node",
        .quick,
        [
            "Base", "Boundaries", "DockerWire", "HTTPAPI", "Harness", "JSONWire", "Manager",
            "Node", "NodeRuntime", "NodeStore", "Raft", "RaftNode", "SwarmCore", "waggle",
        ]
    ),
    tests(
        "Routes",
        .quick,
        [
            "Agent", "Base", "Boundaries", "ClusterPort", "DataPlane", "DockerWire", "HTTPAPI",
            "HTTPClient", "InProcess", "JSONWire", "LinuxSystem", "Names", "Node", "NodeRuntime",
            "NodeStore", "OpenSSL", "Overlay", "Routes", "SimulatedEngine", "SimulatedNetworks",
            "SwarmCore", "Tasks", "Transfers", "Waiting", logging,
        ]
    ),
    tests(
        "Agent",
        .full,
        [
            "Agent", "Base", "DockerWire", "HTTPClient", "InProcess", "JSONWire", "ModelSwarm",
            "SimulatedEngine", "SwarmCore",
        ]
    ),
    tests(
        "ClusterPort",
        .full,
        [
            "Base", "ClusterPort", "ClusterWire", "InProcess", "LinuxSystem", "Manager", "OpenSSL",
            "Raft", "SwarmCore",
        ]
    ),
    tests(
        "Daemon",
        .full,
        [
            "Agent", "Base", "Configuration", "Daemon", "Gossip", "GossipNode", "HTTPAPI",
            "Harness", "LinuxSystem", "Manager", "Names", "Node", "NodeRuntime", "NodeStore",
            "SwarmCore", "Waiting", logging,
        ]
    ),
    tests(
        "GossipNode",
        .full,
        ["Base", "Gossip", "GossipNode", "GossipWire", "InProcess", "LinuxSystem"]
    ),
    tests(
        "HTTPAPI",
        .full,
        ["Base", "HTTPAPI", "HTTPClient", "InProcess", "JSONWire", "Names", nioCore, nioPosix]
    ),
    tests("HTTPClient", .full, ["HTTPClient", "InProcess", nioCore, nioPosix]),
    tests("InProcess", .full, ["InProcess", "LinuxSystem"]),
    tests("Journal", .full, ["Base", "Journal", "JournalWire", "LinuxSystem", "Simulation"]),
    tests("LDNS", .full, ["Base", "InProcess", "LDNS"]),
    tests(
        "Lifecycle",
        .full,
        [
            "Base", "ClusterWire", "Names", "Node", "Overlay", "Raft", "Simulation", "SwarmCore",
            deque,
        ],
        computing
    ),
    tests("LinuxSystem", .full, ["Base", "Harness", "LinuxSystem"]),
    tests(
        "Manager",
        .full,
        [
            "Base", "ClusterWire", "InProcess", "JSONWire", "Journal", "LinuxSystem", "Manager",
            "OpenSSL", "Raft", "RaftNode", "SwarmCore",
        ]
    ),
    tests(
        "NameServer",
        .full,
        ["Base", "DNSWire", "InProcess", "LDNS", "LinuxSystem", "NameServer", "Names"]
    ),
    tests("OpenSSL", .full, ["LinuxSystem", "OpenSSL"]),
    tests(
        "RaftNode",
        .full,
        [
            "Base", "InProcess", "Journal", "JournalWire", "KeyValue", "LinuxSystem",
            "MemberService", "OpenSSL", "Raft", "RaftNode",
        ]
    ),
    tests("RaftTrace", .full, ["raft-trace"]),
    tests("Simulation", .full, ["Base", "Gossip", "Simulation", "SwarmCore"]),
    tests(
        "Waggle",
        .full,
        [
            "Base", "HTTPAPI", "HTTPClient", "JSONWire", "Journal", "JournalWire", "KeyValue",
            "LinuxSystem", "Names", "Node", "Raft", "RaftNode", "Sodium", "SwarmKitWire",
            "Terminal",
            "waggle", nioCore, nioPosix,
        ]
    ),
    tests(
        "Cluster",
        .peers,
        [
            "Base", "Harness", "KeyValue", "KeyValueService", "LinuxSystem", "MemberService",
            "waggle",
        ]
    ),
    tests(
        "Peer",
        .peers,
        [
            "Agent", "Base", "DNSWire", "DataPlane", "DockerWire", "Gossip", "GossipNode",
            "GossipWire", "HTTPAPI", "Harness", "JSONWire", "LinuxSystem", "ModelSwarm", "Overlay",
            "SimulatedEngine", "SwarmCore", "waggle",
        ]
    ),
    tests("Release", .release, ["Base", "DNSWire", "Harness", "LinuxSystem"]),
].compactMap { $0 }

// A member of a small cluster, in a process of its own.
if !extras.isDisjoint(with: ["peers", "benchmarks"]) {
    package.targets.append(
        .executableTarget(
            name: "KeyValueService",
            dependencies: ["KeyValue", "MemberService"],
            path: "Sources/Testing/KeyValueService",
            swiftSettings: house
        )
    )
}

if extras.contains("release") {
    package.products.append(
        .library(name: "CMallocCount", type: .dynamic, targets: ["CMallocCount"])
    )
    package.targets += [
        .target(name: "CMallocCount", path: "Sources/Testing/CMallocCount"),
        .executableTarget(name: "CSoak", path: "Sources/Testing/CSoak"),
    ]
}

// An upstream that answers whatever it is asked, and a client that asks without end.
if !extras.isDisjoint(with: ["release", "benchmarks"]) {
    package.targets += [
        .executableTarget(name: "CUpstream", path: "Sources/Benchmarks/CUpstream"),
        .executableTarget(name: "CLoad", path: "Sources/Benchmarks/CLoad"),
    ]
}

// What a question costs, beside a server in C that does nothing, and the like.
if extras.contains("benchmarks") {
    package.targets += [
        .executableTarget(name: "CEcho", path: "Sources/Benchmarks/CEcho"),
        .executableTarget(name: "CRelay", path: "Sources/Benchmarks/CRelay"),
        .executableTarget(name: "CTalk", path: "Sources/Benchmarks/CTalk"),
        .executableTarget(
            name: "Benchmarks",
            dependencies: [
                "Agent", "Base", "CEcho", "CLoad", "CRelay", "CTalk", "CUpstream", "ClusterWire",
                "DNSWire", "DataPlane", "DockerWire", "Gossip", "GossipNode", "GossipWire",
                "Harness", "Journal", "JournalWire", "KeyValue", "LinuxSystem", "MemberService",
                "NameServer", "Names", "Node", "NodeRuntime", "NodeStore", "OpenSSL", "Overlay",
                "Raft", "SimulatedEngine", "SimulatedNetworks", "SwarmCore", "Tasks", logging,
            ],
            path: "Sources/Benchmarks/Benchmarks",
            swiftSettings: house
        ),
    ]
}

// It gets its main from libFuzzer, unless it only replays files.
if !extras.isDisjoint(with: ["fuzz", "replay"]) {
    package.targets.append(
        .executableTarget(
            name: "Fuzz",
            dependencies: [
                "Base", "ClusterWire", "Configuration", "DNSWire", "Daemon", "DockerWire", "Gossip",
                "GossipWire", "HTTPAPI", "JSONWire", "JournalWire", "LDNS", "ModelSwarm",
                "NameServer", "Names", "Node", "Raft", "RaftWire", "SwarmCore", "SwarmKitWire",
            ],
            path: "Sources/Testing/Fuzz",
            swiftSettings: house + [
                extras.contains("replay") ? .define("REPLAY") : .unsafeFlags(["-parse-as-library"])
            ]
        )
    )
}

// The package manager needs an index of the tests to link them; `.ci/build` writes no other.
if let index = Context.environment["WAGGLE_INDEX"] {
    for target in package.targets where target.isTest {
        target.swiftSettings? += [
            .unsafeFlags(["-index-store-path", index, "-index-ignore-system-modules"])
        ]
    }
}
