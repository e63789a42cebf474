import Testing

@Suite("House rules: size of types")
struct TypeTests {
    /// Types that may exceed a limit, by reason.
    private static let exceptions: [String: Set<String>] = [
        "a list of figures that one report prints": [
            "MembershipCounts", "Observations", "RaftCounts", "RaftFigures", "RaftNodeStatus",
            "Serf.Counts",
            "StatusReport", "TableObservations", "NetworkDB.Counts",
        ],
        "a list of settings, each read by itself": [
            "Configuration",
            "GossipSettings", "MembershipRules", "RaftNodeSettings", "RaftRules",
            "Serf.Rules", "NetworkDB.Rules", "Work.Rules",
        ],
        "the fields of a message, object or command that others define": [
            "Cluster", "CommandRecord", "ContainerSpec", "DecodedMessage", "EndpointCommand.Add",
            "MachineState", "SandboxCommand.Add", "SwarmTask",
        ],
        "what an engine knows of one peer, network, question or connection": [
            "AttachedNetwork", "Forwarder.Exchange", "PeerProgress", "RaftHost",
            "StreamConnection",
        ],
        "one engine: its rules read and change the same state at every step": [
            "ClusterState", "Journal", "Membership", "Raft", "RaftLoop", "Registry", "Serf",
            "NetworkDB",
        ],
        "a simulated world, which holds everything that its checks compare": [
            "ClusterWorld", "GossipWorld", "RaftCluster", "SwarmWorld",
            "EngineState", "TableWorld", "WorkWorld",
        ],
    ]

    @Test("no type has more than 1,000 lines or 15 stored fields, except for the listed ones")
    func sources() {
        let sizes = TypeCheck.sizes(in: Repository.sources)
        #expect(sizes.count > 1_000)
        let exceptions = Self.exceptions.values.reduce(into: Set()) { $0.formUnion($1) }
        #expect(TypeCheck.tooLarge(among: sizes, exceptions: exceptions) == [])
    }

    @Test("a type's lines include its extensions but not its nested types")
    func lines() {
        let sizes = TypeCheck.sizes(in: [
            "Sources/Core/Base/A.swift": "struct A {\n  enum B {\n    case c\n  }\n  let d = 1\n}",
            "Sources/Core/Base/A+B.swift": "extension A.B {\n}\nextension A {\n  func e() {}\n}",
            "Sources/Core/Names/A.swift": "extension A {}",
            "Sources/Core/Names/Generated/A.swift": "extension A {\n}",
        ])
        #expect(sizes.mapValues(\.lines) == ["Base.A": 6, "Base.A.B": 5, "Names.A": 1])
        #expect(sizes["Base.A.B"]?.line == 2)
    }

    @Test(
        "only stored instance properties count as fields",
        arguments: [
            ("let a: Int", 1), ("private(set) var a = f { 1 }", 1), ("var a: [Int: (B) -> C]", 1),
            ("var a: Int { 1 }", 0), ("var a: [A] { get { let b = 1 } }", 0),
            ("static let a = 1", 0), ("package static var a: Int { 1 }", 0),
            ("var a: Int {\n  didSet { let b = 1 }\n}", 1), ("func a() { var b = 1 }", 0),
            ("let a: Int\n  @B package mutating func c() { let d = 1 }", 1),
            ("static let a = f()\n  let b: Int\n  init() {}", 1),
        ]
    )
    func fields(body: String, count: Int) {
        let sizes = TypeCheck.sizes(in: ["Sources/Core/Base/A.swift": "struct A {\n  \(body)\n}"])
        #expect(sizes["Base.A"]?.fields == count)
    }

    @Test("a large type is reported at its declaration, and so is a needless exception")
    func tooLarge() {
        let fields = (1...16).map { "let a\($0) = 1" }.joined(separator: "\n")
        let lines = String(repeating: "\n", count: 1_000)
        let sources = [
            "Sources/Core/Base/A.swift": "\nstruct A {\(fields)}",
            "Sources/Core/Base/B.swift": "enum B {}",
            "Sources/Core/Base/B+C.swift": "extension B {\(lines)}",
        ]
        func found(_ exceptions: String...) -> [String] {
            TypeCheck.tooLarge(among: TypeCheck.sizes(in: sources), exceptions: Set(exceptions))
                .map { "\($0.path):\($0.line)" }
        }
        #expect(found() == ["Sources/Core/Base/A.swift:2", "Sources/Core/Base/B.swift:1"])
        #expect(found("A", "B") == [])
        #expect(found("A", "B", "C") == [":0"])
    }
}
