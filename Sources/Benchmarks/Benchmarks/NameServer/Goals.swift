/// The goal and the ceiling of one figure.
///
/// A goal is a target. A ceiling is the level reached so far, with a margin for the noise of
/// shared machines; a run above it has a regression and fails.
struct Goal {
    let what: String
    let value: Double?
    let goal: Double
    let ceiling: Double

    var line: String {
        guard let value else { return "- \(what): not measured here" }
        let verdict = value <= goal ? "met" : value <= ceiling ? "missed" : "WORSE THAN BEFORE"
        return "- \(what): \(Results.text(value)) (goal \(Results.text(goal)), ceiling "
            + "\(Results.text(ceiling))): \(verdict)"
    }

    var isBroken: Bool { value.map { $0 > max(goal, ceiling) } ?? false }
}
