// swift-tools-version: 6.2
import PackageDescription

// The rooms of docs/internals/architecture.md. A target's folder says what it may touch; each room has one
// helper below, so that a new target is one line and cannot forget a setting.

/// Settings every target has: Swift 6 mode, strict memory safety, warnings are errors.
let house: [SwiftSetting] = [
    .strictMemorySafety(),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
    .enableUpcomingFeature("ImmutableWeakCaptures"),
    .treatAllWarnings(as: .error),
    .treatWarning("DeprecatedDeclaration", as: .warning),
]

/// `Span`-returning views need `@_lifetime`, which is still behind a flag; Wire and System only.
let views: [SwiftSetting] = house + [.enableExperimentalFeature("Lifetimes")]

/// The level of each suite: `quick` is `make test`, and `full` is what `make test-all` adds.
let levels = [
    "quick": [
        "Base", "ClusterWire", "DNSWire", "DockerWire", "Gossip", "GossipWire", "House", "JSONWire",
        "JournalWire", "Names", "Node", "NodeCore", "Overlay", "Raft", "RaftWire", "Routes",
        "SwarmCore",
    ],
    "full": [
        "Agent", "ClusterPort", "Daemon", "GossipNode", "HTTPAPI", "HTTPClient", "InProcess",
        "Journal", "LDNS", "Lifecycle", "LinuxSystem", "Manager", "NameServer", "OpenSSL",
        "RaftNode", "RaftTrace", "Simulation", "Waggle",
    ],
    "peers": ["Cluster", "Peer"],
    "release": ["Release"],
]

/// What a build has beyond the product and the first two levels, by the words of `WAGGLE_WITH`: `peers` and
/// `release` are the tests of these levels, `benchmarks` and `fuzz` what their scripts run, `replay` the fuzz
/// targets without libFuzzer, `optimised` cores.
let extras = Set(
    (Context.environment["WAGGLE_WITH"] ?? "").split(separator: " ").map { String($0) }
)

/// Where their tests compute for minutes, optimised in debug builds too, with every assertion. Only for
/// `.ci/build tests`: a package with such flags cannot be another one's dependency.
let computing: [SwiftSetting] =
    extras.contains("optimised") ? [.unsafeFlags(["-O", "-assert-config", "Debug"])] : []

/// The modules of Core and Wire that no simulator runs; their tests are quick without optimisation.
let unsimulated: Set = ["DNSWire", "DockerWire", "JSONWire", "Names", "Overlay", "SwarmKitWire"]

func core(_ name: String, _ uses: [Target.Dependency] = []) -> Target {
    .target(
        name: name,
        dependencies: uses,
        path: "Sources/Core/\(name)",
        swiftSettings: house + (unsimulated.contains(name) ? [] : computing)
    )
}

func wire(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .target(
        name: name,
        dependencies: uses,
        path: "Sources/Wire/\(name)",
        swiftSettings: views + (unsimulated.contains(name) ? [] : computing)
    )
}

func system(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .target(name: name, dependencies: uses, path: "Sources/System/\(name)", swiftSettings: views)
}

func shell(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .target(name: name, dependencies: uses, path: "Sources/Shell/\(name)", swiftSettings: house)
}

func tests(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .testTarget(
        name: "\(name)Tests",
        dependencies: uses + ["Seeds"],
        path: "Tests/\(name)Tests",
        swiftSettings: house
    )
}

func benchmark(_ name: String, _ uses: [Target.Dependency]) -> Target {
    .executableTarget(
        name: "\(name)Benchmarks",
        dependencies: uses,
        path: "Sources/Benchmarks/\(name)Benchmarks",
        swiftSettings: house
    )
}

/// A libFuzzer target; it gets its main from `.ci/fuzz`, or else from `CReplay`.
func fuzz(_ name: String, _ uses: [Target.Dependency]) -> Target {
    let isReplay = extras.contains("replay")
    // The package manager defines the second by the first, which the linker does not follow.
    let entries = ["\(name)_main", "main"]
    return .executableTarget(
        name: name,
        dependencies: uses + ["FuzzInput"] + (isReplay ? ["CReplay"] : []),
        path: "Sources/Testing/Fuzz/\(name)",
        swiftSettings: house + [.unsafeFlags(["-parse-as-library"])],
        linkerSettings: isReplay
            ? entries.map { .unsafeFlags(["-Xlinker", "--defsym=\($0)=waggle_replay"]) } : []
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
        core("Node", ["Base", "Names", "Overlay", "Raft", "SwarmCore", deque]),

        // Wire: bytes <-> values.
        wire("DNSWire", ["Base"]),
        wire("GossipWire", ["Base", "Gossip"]),
        wire("JournalWire", ["Base"]),
        wire("RaftWire", ["Base", "Raft"]),
        wire("ClusterWire", ["Base", "Raft", "SwarmCore"]),
        wire("JSONWire", ["Base"]),
        wire("SwarmKitWire", ["JSONWire"]),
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
        system("OpenSSL", ["COpenSSL", "LinuxSystem"]),
        system("HTTPClient", [nioCore, nioEmbedded, nioPosix, nioHTTP1]),
        system("Journal", ["LinuxSystem", "JournalWire", "OpenSSL", "Base"]),
        system("LDNS", ["CLDNS", "Base"]),

        // Shell: drives engines; no policy.
        shell("NameServer", ["LinuxSystem", "DNSWire", "Names", "Base", logging]),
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
        shell("Containers", ["Base", "LinuxSystem", "Names", logging]),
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
        .target(
            name: "Configuration",
            dependencies: ["Base", "HTTPAPI", "JSONWire", "Names"],
            path: "Sources/Run/Configuration",
            swiftSettings: house
        ),
        .target(
            name: "Transfers",
            dependencies: [
                "Agent", "Base", "ClusterPort", "DockerWire", "HTTPClient", "JSONWire",
                "LinuxSystem", "OpenSSL", "SwarmCore", "Waiting",
            ],
            path: "Sources/Run/Transfers",
            swiftSettings: house
        ),
        .target(
            name: "Tasks",
            dependencies: [
                "Agent", "Base", "DataPlane", "DockerWire", "Gate", "JSONWire", "LinuxSystem",
                "Manager", "Names", "Node", "NodeStore", "OpenSSL", "Overlay", "SwarmCore",
                "Transfers", "Waiting", deque, logging,
            ],
            path: "Sources/Run/Tasks",
            swiftSettings: house
        ),
        .target(
            name: "NodeRuntime",
            dependencies: [
                "Agent", "Base", "ClusterPort", "ClusterWire", "DataPlane", "DockerWire", "Gossip", "HTTPAPI",
                "HTTPClient", "JSONWire", "Journal", "JournalWire", "LinuxSystem", "Manager", "Names", "Node",
                "NodeStore", "OpenSSL", "Overlay", "Raft", "RaftNode", "SwarmCore", "Tasks", "Transfers", "Waiting", logging,
            ],
            path: "Sources/Run/NodeRuntime",
            swiftSettings: house
        ),
        .target(
            name: "Routes",
            dependencies: [
                "NodeRuntime",
                "Agent", "Base", "ClusterPort", "DataPlane", "DockerWire", "Gate", "HTTPAPI",
                "HTTPClient", "JSONWire", "LinuxSystem", "Manager", "Names", "Node", "NodeStore",
                "OpenSSL", "Overlay", "SwarmCore", "Tasks", "Transfers", "Waiting", logging,
            ],
            path: "Sources/Run/Routes",
            swiftSettings: house
        ),
        .target(
            name: "Daemon",
            dependencies: [
                "Base", "Names", "DNSWire", "LinuxSystem", "LDNS", "NameServer", "HTTPAPI",
                "JSONWire", "Containers", "Gossip", "GossipWire", "GossipNode", "ClusterWire",
                "Agent", "ClusterPort", "DataPlane", "DockerWire", "HTTPClient", "Journal",
                "JournalWire", "Manager", "OpenSSL", "Overlay", "Raft", "RaftNode", "SwarmCore",
                "Configuration", "Node", "NodeRuntime", "NodeStore", "Routes", "Tasks", "Transfers", "Waiting",
                logging,
                unixSignals,
            ],
            path: "Sources/Run/Daemon",
            swiftSettings: house
        ),
        .executableTarget(
            name: "waggle",
            dependencies: [
                "Base", "DNSWire", "LinuxSystem", "LDNS", "HTTPAPI", "JSONWire", "Daemon", "Names",
                "Simulation", "Journal", "JournalWire", "OpenSSL", "RaftNode", "Configuration",
                "HTTPClient", "NodeStore", "ClusterPort", "DataPlane", "DockerWire", "Manager",
                "Raft",
                "Node", "Sodium", "SwarmCore", "SwarmKitWire", "Waiting", arguments, nioCore,
                nioPosix,
                unixSignals,
            ],
            path: "Sources/Run/waggle",
            resources: ["index.html", "page.css", "page.js"].map { .embedInCode("UI/\($0)") },
            swiftSettings: house,
            plugins: ["CommitStamp"]
        ),
        .target(
            name: "Simulation",
            dependencies: [
                "Base", "ClusterWire", "Gossip", "GossipWire", "Journal", "JournalWire",
                "LinuxSystem", "Raft", "RaftNode", "SwarmCore", containers, deque,
            ],
            path: "Sources/Run/Simulation",
            swiftSettings: house + computing
        ),

        // Testing: what only tests need.
        .target(name: "Seeds", path: "Sources/Testing/Seeds", swiftSettings: house),
        .target(
            name: "Boundaries",
            dependencies: ["Base", "HTTPClient", "JSONWire"],
            path: "Sources/Testing/Boundaries",
            swiftSettings: house
        ),
        .target(
            name: "InProcess",
            dependencies: ["Base", "LinuxSystem", deque],
            path: "Sources/Testing/InProcess",
            swiftSettings: house
        ),
        .target(
            name: "SimulatedEngine",
            dependencies: [
                "Agent", "Base", "InProcess", "JSONWire", "LinuxSystem", "SwarmCore", nioCore,
                nioPosix, nioHTTP1,
            ],
            path: "Sources/Testing/SimulatedEngine",
            swiftSettings: house
        ),
        .target(
            name: "SimulatedNetworks",
            dependencies: [
                "Agent", "Base", "DataPlane", "HTTPAPI", "Names", "Node", "NodeRuntime", "Overlay", "SwarmCore", "Tasks", "Waiting",
            ],
            path: "Sources/Testing/SimulatedNetworks",
            swiftSettings: house
        ),
        .target(
            name: "VirtualGossip",
            dependencies: ["Base", "Gossip"],
            path: "Sources/Testing/VirtualGossip",
            swiftSettings: house
        ),
        .target(
            name: "ModelSwarm",
            dependencies: ["Base", "DockerWire", "JSONWire", "Raft", "SwarmCore"],
            path: "Sources/Testing/ModelSwarm",
            swiftSettings: house
        ),
        .target(
            name: "MemberService",
            dependencies: ["Base", "Journal", "LinuxSystem", "OpenSSL", "Raft", "RaftNode"],
            path: "Sources/Testing/MemberService",
            swiftSettings: house
        ),
        .target(
            name: "KeyValue",
            dependencies: ["MemberService", "Raft", trees],
            path: "Sources/Testing/KeyValue",
            swiftSettings: house
        ),
        .executableTarget(
            name: "raft-trace",
            dependencies: ["Base", "Raft"],
            path: "Sources/Testing/RaftTrace",
            swiftSettings: house
        ),
        .target(
            name: "Harness",
            dependencies: ["Base", "DNSWire", "HTTPAPI", "LinuxSystem"],
            path: "Sources/Testing/Harness",
            swiftSettings: house
        ),

        // Tests: one suite per target, plus the House checks.
        tests("Base", ["Base"]),
        tests("Names", ["Base", "Gossip", "GossipWire", "Names"]),
        tests("Overlay", ["Base", "Overlay"]),
        tests("DNSWire", ["Base", "DNSWire", "LDNS"]),
        tests("Gossip", ["Base", "Gossip", "GossipWire", "VirtualGossip"]),
        tests("Raft", ["Base", "Raft"]),
        tests("RaftTrace", ["raft-trace"]),
        tests("SwarmCore", ["Base", "DockerWire", "JSONWire", "ModelSwarm", "Raft", "SwarmCore"]),
        tests(
            "NodeCore",
            [
                "Base", "DockerWire", "Gossip", "JSONWire", "ModelSwarm", "Names", "Node",
                "Overlay",
                "SwarmCore", "VirtualGossip",
            ]
        ),
        tests("RaftWire", ["Base", "Raft", "RaftWire"]),
        tests("ClusterWire", ["Base", "ClusterWire", "Raft", "SwarmCore"]),
        tests("GossipWire", ["Base", "Gossip", "GossipWire"]),
        tests(
            "GossipNode",
            ["Base", "Gossip", "GossipWire", "GossipNode", "LinuxSystem", "InProcess"]
        ),
        tests(
            "RaftNode",
            [
                "Base", "Journal", "JournalWire", "KeyValue", "LinuxSystem", "MemberService",
                "OpenSSL", "Raft", "RaftNode", "InProcess",
            ]
        ),
        tests(
            "Manager",
            [
                "Base", "ClusterWire", "Journal", "JSONWire", "LinuxSystem", "Manager", "OpenSSL",
                "Raft", "RaftNode", "SwarmCore", "InProcess",
            ]
        ),
        tests(
            "ClusterPort",
            [
                "Base", "ClusterPort", "ClusterWire", "InProcess", "LinuxSystem", "Manager",
                "OpenSSL", "Raft", "SwarmCore",
            ]
        ),
        tests("LinuxSystem", ["Base", "Harness", "LinuxSystem"]),
        tests("InProcess", ["InProcess", "LinuxSystem"]),
        tests("JournalWire", ["JournalWire"]),
        tests("Journal", ["Base", "Journal", "JournalWire", "LinuxSystem", "Simulation"]),
        tests("LDNS", ["LDNS", "Base", "InProcess"]),
        tests("OpenSSL", ["LinuxSystem", "OpenSSL"]),
        tests(
            "NameServer",
            [
                "Base", "Names", "DNSWire", "LinuxSystem", "NameServer", "LDNS", "InProcess",
            ]
        ),
        tests(
            "Daemon",
            [
                "Agent", "Daemon", "Base", "Gossip", "GossipNode", "HTTPAPI", "Harness",
                "LinuxSystem", "Manager", "Names", "SwarmCore", "Configuration", "Node",
                "NodeRuntime", "NodeStore", "Waiting", logging,
            ]
        ),
        tests(
            "Routes",
            [
                "Agent", "Base", "Boundaries", "ClusterPort", "NodeRuntime", "DataPlane", "DockerWire",
                "HTTPAPI", "HTTPClient", "InProcess", "JSONWire", "LinuxSystem", "Names", "Node", "NodeStore",
                "OpenSSL", "Overlay", "Routes", "SimulatedEngine", "SimulatedNetworks", "SwarmCore",
                "Tasks", "Transfers", "Waiting", logging,
            ]
        ),
        tests("JSONWire", ["JSONWire"]),
        tests(
            "Agent",
            [
                "Agent", "Base", "DockerWire", "HTTPClient", "InProcess", "JSONWire", "ModelSwarm",
                "SimulatedEngine", "SwarmCore",
            ]
        ),
        tests("HTTPClient", ["HTTPClient", "InProcess", nioCore, nioPosix]),
        tests(
            "DockerWire",
            [
                "Base", "ClusterWire", "DockerWire", "JSONWire", "ModelSwarm", "Names", "Node",
                "Overlay", "SwarmCore",
            ]
        ),
        tests(
            "HTTPAPI",
            ["Base", "HTTPAPI", "HTTPClient", "InProcess", "JSONWire", "Names", nioCore, nioPosix]
        ),
        .testTarget(
            name: "WaggleTests",
            dependencies: [
                "Base", "HTTPAPI", "JSONWire", "Journal", "JournalWire", "LinuxSystem", "Names",
                "waggle", nioCore, nioPosix,
                "HTTPClient", "KeyValue", "Raft", "RaftNode", "Sodium", "SwarmKitWire", "Node",
            ],
            path: "Tests/WaggleTests",
            swiftSettings: house
        ),
        tests("Simulation", ["Base", "Gossip", "Simulation", "SwarmCore"]),
        .testTarget(
            name: "LifecycleTests",
            dependencies: [
                "Base", "ClusterWire", "Names", "Node", "Overlay", "Raft", "Seeds", "Simulation",
                "SwarmCore", deque,
            ],
            path: "Tests/LifecycleTests",
            swiftSettings: house + computing
        ),
        tests("Node", ["Boundaries", "HTTPAPI", "Harness", "JSONWire", "waggle"]),
        tests("House", []),
    ],
    swiftLanguageModes: [.v6]
)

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

if extras.contains("peers") {
    package.targets += [
        tests(
            "Cluster",
            [
                "Base", "Harness", "KeyValue", "KeyValueService", "LinuxSystem", "MemberService",
                "waggle",
            ]
        ),
        tests(
            "Peer",
            [
                "Agent", "Base", "DataPlane", "DNSWire", "DockerWire", "Gossip", "GossipNode",
                "GossipWire", "HTTPAPI", "Harness", "JSONWire", "LinuxSystem", "ModelSwarm",
                "Overlay", "SimulatedEngine", "SwarmCore", "waggle",
            ]
        ),
    ]
}

if extras.contains("release") {
    package.products.append(
        .library(name: "CMallocCount", type: .dynamic, targets: ["CMallocCount"])
    )
    package.targets += [
        .target(name: "CMallocCount", path: "Sources/Testing/CMallocCount"),
        .executableTarget(name: "CSoak", path: "Sources/Testing/CSoak"),
        tests("Release", ["Base", "DNSWire", "Harness", "LinuxSystem"]),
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
        benchmark("Agent", ["Agent", "SimulatedEngine", "SwarmCore"]),
        benchmark("NameServer", ["CEcho", "CLoad", "CUpstream", "CRelay"]),
        benchmark(
            "Gossip",
            ["Base", "Gossip", "GossipNode", "GossipWire", "LinuxSystem", "OpenSSL"]
        ),
        benchmark("Journal", ["Base", "Journal", "JournalWire", "LinuxSystem"]),
        benchmark("Model", ["Base", "ClusterWire", "Raft", "SwarmCore"]),
        .executableTarget(name: "CTalk", path: "Sources/Benchmarks/CTalk"),
        benchmark("Overlay", ["Base", "CTalk", "DataPlane", "Harness", "Overlay"]),
        benchmark(
            "Port",
            [
                "Agent", "Base", "NodeRuntime", "DockerWire", "LinuxSystem", "Node", "NodeStore",
                "Overlay", "SimulatedEngine", "SimulatedNetworks", "SwarmCore", "Tasks", logging,
            ]
        ),
        benchmark(
            "Raft",
            ["Base", "Journal", "KeyValue", "LinuxSystem", "MemberService", "Raft"]
        ),
        benchmark("Scale", ["Base", "Names", "DNSWire", "LinuxSystem", "NameServer"]),
    ]
}

if !extras.isDisjoint(with: ["fuzz", "replay"]) {
    package.targets += [
        .target(name: "CReplay", path: "Sources/Testing/Fuzz/CReplay", publicHeadersPath: "."),
        .target(
            name: "FuzzInput",
            path: "Sources/Testing/Fuzz/FuzzInput",
            swiftSettings: house
        ),
        fuzz("APIFuzz", ["HTTPAPI", "JSONWire", "Names"]),
        fuzz("CallFuzz", ["Base", "Node", "Raft", "SwarmCore"]),
        fuzz("ClusterStateFuzz", ["Base", "ClusterWire", "SwarmCore"]),
        fuzz("DockerFuzz", ["DockerWire", "JSONWire", "ModelSwarm", "SwarmCore"]),
        fuzz("GossipPacketFuzz", ["Gossip", "GossipWire"]),
        fuzz("GossipStreamFuzz", ["Gossip", "GossipWire"]),
        fuzz("ImageArchiveFuzz", ["DockerWire"]),
        fuzz("JournalFuzz", ["JournalWire"]),
        fuzz("JSONFuzz", ["Base", "Configuration", "Daemon", "HTTPAPI", "JSONWire", "Names"]),
        fuzz("ManagerMessageFuzz", ["Raft", "RaftWire"]),
        fuzz("NameFuzz", ["Base", "Names"]),
        fuzz("PrintFuzz", ["DNSWire", "LDNS"]),
        fuzz("QueryFuzz", ["Base", "Names", "DNSWire", "NameServer"]),
        fuzz("ReplyFuzz", ["Base", "Names", "DNSWire", "NameServer"]),
        fuzz("ResolvConfFuzz", ["Base", "Names"]),
        fuzz("SessionFuzz", ["ClusterWire", "SwarmCore"]),
        fuzz("SwarmKitFuzz", ["SwarmKitWire"]),
        fuzz("TableMessageFuzz", ["Gossip", "GossipWire"]),
        fuzz("TableRecordFuzz", ["Gossip", "GossipWire"]),
        fuzz("TableStateFuzz", ["Gossip", "GossipWire"]),
        fuzz("TemplateFuzz", ["SwarmCore"]),
        fuzz("ScheduleFuzz", ["SwarmCore"]),
        fuzz("TokenFuzz", ["SwarmCore"]),
        fuzz("ZoneFuzz", ["Base", "DNSWire", "LDNS"]),
    ]
}

// All suites are linked into one program, so a build of one suite or level has to leave the others out.
if let choice = Context.environment["WAGGLE_SUITE"], !choice.isEmpty {
    let names = (levels[choice] ?? [choice]).map { "\($0)Tests" }
    package.targets.removeAll { $0.isTest && !names.contains($0.name) }
}

// The package manager needs an index of the tests to link them; `.ci/build` writes no other.
if let index = Context.environment["WAGGLE_INDEX"] {
    for target in package.targets where target.isTest {
        target.swiftSettings? += [
            .unsafeFlags(["-index-store-path", index, "-index-ignore-system-modules"])
        ]
    }
}
