/// Counts the work of one task's templates, so that they take less than a second.
///
/// Each node, each argument and each 16 bytes of a value are a step. Slower operations count as several.
struct TemplateBudget {
    private static let stepsMax = 2_000_000

    private(set) var steps = 0

    mutating func spend(_ count: Int) throws(TemplateError) {
        steps += count
        if steps > Self.stepsMax {
            throw TemplateError("it takes more than \(Self.stepsMax) steps")
        }
    }

    mutating func spend(for value: TemplateValue) throws(TemplateError) {
        switch value {
        case .string(let bytes): try spend(1 + bytes.count / 16)
        case .map(let members), .object(let members):
            for member in members {
                try spend(member.name.utf8.count / 64)
                try spend(for: member.value)
            }
        default: try spend(1)
        }
    }
}
