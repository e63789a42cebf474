/// The permitted imports, as in the table of docs/internals/architecture.md.
///
/// Each target has one line. All rooms may import `Base`, so it is not listed.
enum Rooms {
    /// Other targets of this package that a target may import.
    static let uses: [String: Set<String>] = [
        // Core
        "Backports": [],
        "Base": ["Backports"],
        "Raft": [],
        "SwarmCore": ["Raft"],
        "Gossip": [],
        "Names": ["Gossip"],
        "Overlay": [],
        "Node": ["Gossip", "Names", "Overlay", "Raft", "SwarmCore"],
        // Wire
        "DNSWire": [],
        "GossipWire": ["Gossip", "JSONWire"],
        "RaftWire": ["Raft"],
        "ClusterWire": ["Raft", "SwarmCore"],
        "DockerWire": ["JSONWire", "Node", "Overlay", "SwarmCore"],
        "JSONWire": [],
        "JournalWire": [],
        "SwarmKitWire": ["JSONWire"],
        "ComposeWire": ["JSONWire", "SwarmCore"],
        // System
        "LinuxSystem": ["CLinux"],
        "Gate": ["LinuxSystem"],
        "GateCompiler": [],
        "CommitStamp": [],
        "HTTPClient": [],
        "Journal": ["LinuxSystem", "JournalWire", "OpenSSL"],
        "LDNS": ["CLDNS"],
        "OpenSSL": ["COpenSSL", "LinuxSystem"],
        "Sodium": ["CSodium"],
        "Waiting": ["LinuxSystem"],
        // Shell
        "Containers": ["LinuxSystem", "Names", "OpenSSL"],
        "NameServer": ["LinuxSystem", "DNSWire", "Names"],
        "GossipNode": ["LinuxSystem", "GossipWire", "Gossip", "OpenSSL"],
        "RaftNode": ["Journal", "JournalWire", "LinuxSystem", "OpenSSL", "Raft", "RaftWire"],
        "Manager": [
            "ClusterWire", "HTTPClient", "JSONWire", "LinuxSystem", "OpenSSL", "Raft", "SwarmCore",
        ],
        "ClusterPort": ["ClusterWire", "LinuxSystem", "OpenSSL", "Raft", "SwarmCore"],
        "Agent": ["HTTPClient", "JSONWire", "LinuxSystem", "SwarmCore"],
        "DataPlane": ["LinuxSystem", "Overlay"],
        "HTTPAPI": ["DockerWire", "HTTPClient", "JSONWire", "Names", "SwarmCore"],
        "NodeStore": [
            "ClusterWire", "DockerWire", "Journal", "JournalWire", "JSONWire", "LinuxSystem",
            "Node", "OpenSSL", "Raft", "SwarmCore",
        ],
    ]

    /// Pure data structures, permitted in every room.
    static let collections: Set = [
        "BasicContainers", "BitCollections", "Collections", "DequeModule", "HashTreeCollections",
        "HeapModule", "OrderedCollections",
    ]

    /// External modules that a room may import; Run is not restricted.
    static let outside: [String: Set<String>] = [
        "Core": [],
        "Wire": [],
        "System": ["Glibc", "Synchronization"],
        "Shell": ["FoundationEssentials", "Glibc", "Logging", "Synchronization"],
    ]

    /// Additional modules for single targets.
    static let outsideOfTarget: [String: Set<String>] = [
        "ClusterWire": ["SwiftProtobuf"],
        "CommitStamp": ["Foundation", "PackagePlugin"],
        "DataPlane": ["NIOCore", "NIOPosix"],
        "GateCompiler": ["Foundation", "PackagePlugin"],
        "HTTPAPI": ["NIOCore", "NIOHTTP1", "NIOPosix"],
        "HTTPClient": ["NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix"],
        "JSONWire": ["FoundationEssentials"],
        "Manager": [
            "GRPCCore", "GRPCNIOTransportHTTP2", "GRPCProtobuf", "NIOCore", "NIOPosix",
        ],
        "RaftNode": ["GRPCCore", "GRPCNIOTransportHTTP2", "NIOCore", "NIOPosix"],
    ]

    /// The rooms whose targets must be in the table; the others combine or test them.
    static let walled: Set = ["Core", "Wire", "System", "Shell"]

    /// All modules that `target` of `room` may import; nil for an unknown target.
    static func allowed(target: String, room: String) -> Set<String>? {
        guard let uses = uses[target], let outside = outside[room] else { return nil }
        return uses.union(outside).union(outsideOfTarget[target] ?? [])
            .union(collections).union(["Base", "Swift"]).subtracting([target])
    }
}
