import Foundation

/// Usage: Benchmarks NAME [ARGUMENT...], where the name is that of a folder beside this file.
@main
enum Benchmarks {
    /// The benchmark's name, and then its own arguments.
    static let arguments = Array(CommandLine.arguments.dropFirst())

    static func main() async throws {
        switch arguments.first {
        case "Agent": try await AgentBenchmarks.main()
        case "Gossip": try GossipBenchmarks.main()
        case "Journal": try JournalBenchmarks.main()
        case "Model": try ModelBenchmarks.main()
        case "NameServer": try NameServerBenchmarks.main()
        case "Overlay": try await OverlayBenchmarks.main()
        case "Port": try await PortBenchmarks.main()
        case "Raft": try RaftBenchmarks.main()
        case "Scale": try ScaleBenchmarks.main()
        default:
            print(
                "usage: Benchmarks NAME [ARGUMENT...]; each folder of Sources/Benchmarks/Benchmarks is a name"
            )
            exit(2)
        }
    }
}
