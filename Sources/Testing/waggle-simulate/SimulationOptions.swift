import ArgumentParser
import Simulation
import Terminal

/// Options of all kinds of simulation.
struct SimulationOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Seed, a 64-bit number.", valueName: "number"))
    var seed: UInt64 = 1
    @Option(help: ArgumentHelp("Number of consecutive seeds to run.", valueName: "count"))
    var seeds = 1
    @Option(
        parsing: .singleValue,
        help: ArgumentHelp("Preset to run; repeatable.", valueName: "name")
    )
    var preset: [String] = []
    @Option(help: ArgumentHelp("Datagram loss in percent.", valueName: "percent"))
    var loss: UInt32 = 0
    @OptionGroup var json: JSONFlag

    /// The presets with the names given, or `usual` without any; `command` appears in errors.
    func presets<Preset>(
        of known: [Preset],
        usual: [Preset],
        name: (Preset) -> String,
        for command: String
    ) throws -> [Preset] {
        guard (0...99).contains(loss) else {
            throw Self.wrong(command, "\(loss) % loss", "use at most 99")
        }
        guard (1...1_000_000).contains(seeds) else {
            throw Self.wrong(command, "\(seeds) seeds", "give from 1 to 1000000")
        }
        let chosen = try preset.map { wanted in
            guard let preset = known.first(where: { name($0) == wanted }) else {
                let names = known.map(name).joined(separator: ", ")
                throw Self.wrong(command, "\(wanted): no such preset", "use one of \(names)")
            }
            return preset
        }
        return chosen.isEmpty ? usual : chosen
    }

    static func wrong(_ command: String, _ why: String, _ advice: String) -> CommandFailure {
        CommandFailure(.usage, what: command, why: why, advice: advice)
    }

    /// The invariants that failed and the command that replays the run; `flags` are those that are
    /// not declared here, with their values.
    func replay(
        _ command: String,
        seed: UInt64,
        _ invariants: [RunReport.Invariant],
        flags: [(String, String?)]
    ) -> String {
        let broken = invariants.filter { $0.violations > 0 }
            .map { "\($0.name) \($0.violations) of \($0.checked)" }
        var words = ["waggle-simulate", command]
        for (flag, value) in flags + [("--loss", loss > 0 ? "\(loss)" : nil)] {
            if let value { words += [flag, value] }
        }
        words += ["--seed", "\(seed)"]
        for name in preset { words += ["--preset", name] }
        return "\(broken.joined(separator: ", ")) did not hold; "
            + "replay with '\(words.joined(separator: " "))'"
    }
}

extension CaseIterable where Self: RawRepresentable<String> {
    /// The case with this name, in any letter case.
    init?(named name: some StringProtocol) {
        let found = Self.allCases.first { $0.rawValue.lowercased() == name.lowercased() }
        guard let found else { return nil }
        self = found
    }
}
