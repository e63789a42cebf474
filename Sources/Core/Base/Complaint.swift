/// What is wrong and what to do, kept apart until a person reads them.
///
/// Interpolation keeps them apart: `"port 80: \(error)"` has the fix of an error whose static type is
/// `Complaining`.
package struct Complaint: Error, Hashable, Comparable, Complaining {
    package var cause = ""
    /// What to do, with the command; empty if nothing is known.
    package var fix = ""

    /// Adds a fix, after any that the cause has.
    package init(_ cause: Complaint, fix: String) {
        self = cause
        self.fix += (self.fix.isEmpty || fix.isEmpty ? "" : "; ") + fix
    }

    package var complaint: Complaint { self }
    package var description: String { fix.isEmpty ? cause : "\(cause); \(fix)" }

    /// Orders lists for people.
    package static func < (left: Self, right: Self) -> Bool {
        (left.cause, left.fix) < (right.cause, right.fix)
    }
}

/// An error or a state that may know its fix.
package protocol Complaining: CustomStringConvertible {
    var complaint: Complaint { get }
}

extension Complaining {
    package var description: String { complaint.description }
}

extension Complaint: ExpressibleByStringInterpolation, StringInterpolationProtocol {
    package init(stringLiteral text: String) { cause = text }
    package init(stringInterpolation parts: Complaint) { self = parts }
    package init(literalCapacity: Int, interpolationCount: Int) {}

    package mutating func appendLiteral(_ text: String) {
        if fix.isEmpty { cause += text } else { fix += text }
    }

    package mutating func appendInterpolation(_ value: some Any) { appendLiteral("\(value)") }

    /// Takes over the first fix; the words after it belong to it.
    package mutating func appendInterpolation(_ value: some Complaining) {
        let inner = value.complaint
        guard fix.isEmpty else { return appendLiteral(inner.description) }
        (cause, fix) = (cause + inner.cause, inner.fix)
    }
}
