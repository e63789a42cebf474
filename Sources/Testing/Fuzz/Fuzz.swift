import FoundationEssentials

/// By the names of their files, and of their corpora in `fixtures/fuzz`.
private let targets: [String: @Sendable ([UInt8]) -> Void] = [
    "APIFuzz": fuzzAPI,
    "CallFuzz": fuzzCall,
    "ClusterStateFuzz": fuzzClusterState,
    "DockerFuzz": fuzzDocker,
    "GossipPacketFuzz": fuzzGossipPacket,
    "GossipStreamFuzz": fuzzGossipStream,
    "ImageArchiveFuzz": fuzzImageArchive,
    "JSONFuzz": fuzzJSON,
    "JournalFuzz": fuzzJournal,
    "ManagerMessageFuzz": fuzzManagerMessage,
    "NameFuzz": fuzzName,
    "PrintFuzz": fuzzPrint,
    "QueryFuzz": fuzzQuery,
    "ReplyFuzz": fuzzReply,
    "ResolvConfFuzz": fuzzResolvConf,
    "ScheduleFuzz": fuzzSchedule,
    "SessionFuzz": fuzzSession,
    "SwarmKitFuzz": fuzzSwarmKit,
    "TableMessageFuzz": fuzzTableMessage,
    "TableRecordFuzz": fuzzTableRecord,
    "TableStateFuzz": fuzzTableState,
    "TemplateFuzz": fuzzTemplate,
    "TokenFuzz": fuzzToken,
    "ZoneFuzz": fuzzZone,
]

/// libFuzzer has the arguments, so a variable names the target.
private let chosen = {
    guard let target = targets[ProcessInfo.processInfo.environment["WAGGLE_FUZZ"] ?? ""] else {
        fatalError("set WAGGLE_FUZZ to one of \(targets.keys.sorted().joined(separator: ", "))")
    }
    return target
}()

#if REPLAY
/// Without libFuzzer: passes each named file to the target once.
@main
enum Replay {
    static func main() throws {
        invariant(CommandLine.arguments.count > 1, "name the files to replay")
        for path in CommandLine.arguments.dropFirst() {
            chosen(Array(try Data(contentsOf: URL(filePath: path))))
        }
    }
}
#else
/// Called by libFuzzer with each input.
@_cdecl("LLVMFuzzerTestOneInput")
package func testOneInput(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    chosen(unsafe Array(UnsafeBufferPointer(start: start, count: count)))
    return 0
}
#endif

/// Ends the run with a message if an invariant does not hold.
///
/// A `precondition` prints no message in a release build, and fuzzing needs one.
@inline(__always)
func invariant(
    _ holds: Bool,
    _ what: @autoclosure () -> String,
    file: StaticString = #file,
    line: UInt = #line
) {
    if !holds { fatalError(what(), file: file, line: line) }
}
