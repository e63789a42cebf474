import Testing

extension SwarmWorld {
    func expectSound() {
        let end = transcript.suffix(40).joined(separator: "\n")
        #expect(violation == nil, "seed \(plan.seed):\n\(end)")
    }

    /// Whether one of 60 seeds has a violation with this text; `first` had it when the test was written.
    static func finds(_ text: String, first: Int, by run: (UInt64) -> SwarmWorld) -> Bool {
        let seed = ([first] + (1...60).filter { $0 != first }).first {
            run(UInt64($0)).violation?.contains(text) == true
        }
        if let seed, seed != first {
            print("figure: '\(text)' is found sooner with seed \(seed) in place of \(first)")
        }
        return seed != nil
    }

    func afterRun() -> SwarmWorld {
        run()
        return self
    }

    /// Runs worlds and returns how often things happened in all of them.
    static func run(_ worlds: [SwarmWorld]) -> [String: Int] {
        var figures: [String: Int] = [:]
        for world in worlds {
            world.run()
            world.expectSound()
            figures.merge(world.figures) { $0 + $1 }
        }
        return figures
    }
}
