import Testing

extension SwarmWorld {
    func expectSound() {
        let end = transcript.suffix(40).joined(separator: "\n")
        #expect(violation == nil, "seed \(plan.seed):\n\(end)")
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
