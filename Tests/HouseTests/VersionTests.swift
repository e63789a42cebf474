import Testing

@Suite("House rules: versions")
struct VersionTests {
    /// The code that `apply` reaches, which has to replay every release's log.
    private static let replaying: Set<String> = [
        "BuildTable", "ClusterState+Applying", "ClusterState+Cluster", "ClusterState+DataPlaces",
        "ClusterState+EarlierPins", "ClusterState+Folders", "ClusterState+RestartPolicies",
        "VolumeUser", "ClusterState+HomeChanges", "ClusterState+Homes",
        "ClusterState+Importing", "ClusterState+LeavingEnded", "ClusterState+Moves",
        "ClusterState+Nodes", "ClusterState+OneOffs", "ClusterState+PreviousSpec",
        "ClusterState+Services", "ClusterState+SplitVolumes", "ClusterState+TakeOvers",
        "ClusterState+Tasks", "ClusterState+VolumeChoices", "ClusterState+VolumeReports",
        "ClusterState+VolumeUses", "ClusterState+Writers", "EndedCommand", "HeldUpdate",
        "ImageBuild", "PlacementFilter", "PlacementNeeds", "ProjectVolume", "ServiceHistory",
        "ServiceMemory", "SwarmCalendar", "TakeOver", "VolumeChange", "VolumePin", "VolumeProjects",
    ]

    /// The code that treats the rules and the nodes of 0.4.0 as they were; it goes when the floor rises.
    private static let upgrading: Set<String> = [
        "Dispatch+Requests", "ServicePlan+Containers", "VolumeSurveyor", "UpgradeHold", "NodeLevel",
    ]

    /// The names of the files that compare the rules or a node's level.
    private func comparing(in sources: [String: String]) -> Set<String> {
        let comparison = /(rulesVersion|\brules|\blevel)( \?\? \.first)? (<|<=|>|>=) [(.]/
        let files = sources.filter { path, text in
            ["Core", "Wire", "Shell", "Run"].contains { path.hasPrefix("Sources/\($0)/") }
                && text.split(separator: "\n").contains { line in
                    (line.contains("rules") || line.contains("level"))
                        && line.firstMatch(of: comparison.wordBoundaryKind(.simple)) != nil
                }
        }
        return Set(
            files.keys.compactMap { $0.split(separator: "/").last.map { String($0.dropLast(6)) } }
        )
    }

    @Test("only the code of `apply` and of the last upgrade compares with a version")
    func sources() {
        let found = comparing(in: Repository.sources)
        #expect(
            found.symmetricDifference(Self.replaying) == Self.upgrading,
            "assume the floor's rules and level"
        )
    }

    @Test(
        "a comparison is found",
        arguments: [
            "node.level < .marks", "state.rulesVersion >= .pins", "a?.level ?? .first >= .marks",
        ]
    )
    func planted(line: String) {
        #expect(comparing(in: ["Sources/Run/Routes/A.swift": line]) == ["A"])
    }
}
