/// A condition on a task's node: `KEY == VALUE` or `KEY != VALUE` as in Docker, or an extension.
///
/// The extensions are `KEY in (A, B)`, `KEY not in (A, B)`, `KEY exists`, `KEY not exists`, and
/// `<`, `<=`, `>`, `>=` with an integer. A text with `==` or `!=` is always parsed as Docker does,
/// so existing constraints keep their meaning. Source: SwarmKit, manager/scheduler/constraint.
package struct PlacementConstraint: Hashable, Sendable {
    /// The attribute of a node that the constraint tests.
    enum Subject: Hashable, Sendable {
        case id
        case hostname
        case address
        case role
        case os
        case architecture
        case label(String)
        case engineLabel(String)
        /// An unknown key. No node satisfies a constraint on it.
        case unknown
    }

    enum Test: Hashable, Sendable {
        /// The values are case-folded.
        case isOneOf([String])
        case isNoneOf([String])
        case exists
        case isMissing
        case isWithin(ClosedRange<Int64>)
    }

    let subject: Subject
    let test: Test

    /// Why a text is not a constraint, with SwarmKit's message if there is one.
    package struct Fault: Error, Hashable, Sendable {
        package let message: String
    }

    /// Throws: `Fault`.
    package init(_ text: String) throws(Fault) {
        let marks =
            text.ranges(of: "==").map(\.lowerBound) + text.ranges(of: "!=").map(\.lowerBound)
        guard let mark = marks.min() else {
            self = try Self.extended(text)
            return
        }
        let value = try Self.value(text[text.index(mark, offsetBy: 2)...])
        try self.init(text[..<mark], text[mark] == "=" ? .isOneOf([value]) : .isNoneOf([value]))
    }

    private init(_ key: Substring, _ test: Test) throws(Fault) {
        let key = Self.trimmed(key)
        guard Self.isKey(key) else { throw Fault(message: "key '\(key)' is invalid") }
        subject = Subject(key)
        self.test = test
    }

    // MARK: Extensions of Docker's syntax

    private static func extended(_ text: String) throws(Fault) -> PlacementConstraint {
        let text = trimmed(text[...])[...]
        if let mark = text.firstIndex(where: { $0 == "<" || $0 == ">" }) {
            return try PlacementConstraint(text[..<mark], .isWithin(range(text[mark...])))
        }
        if text.last == ")", let list = text.firstIndex(of: "(") {
            let values = text[text.index(after: list)...].dropLast()
                .split(separator: ",", omittingEmptySubsequences: false)
            var folded: [String] = []
            for part in values { folded.append(try value(part)) }
            if let key = text[..<list].before("not in") {
                return try PlacementConstraint(key, .isNoneOf(folded))
            }
            if let key = text[..<list].before("in") {
                return try PlacementConstraint(key, .isOneOf(folded))
            }
        }
        if let key = text.before("not exists") { return try PlacementConstraint(key, .isMissing) }
        if let key = text.before("exists") { return try PlacementConstraint(key, .exists) }
        throw Fault(
            message: "constraint expected one operator from ==, !=, in, not in, exists, "
                + "not exists, <, <=, >, >="
        )
    }

    /// The integers that satisfy a comparison such as `>= 8`.
    private static func range(_ text: Substring) throws(Fault) -> ClosedRange<Int64> {
        let isAbove = text.first == ">"
        let hasEqual = text.dropFirst().first == "="
        let digits = trimmed(text.dropFirst(hasEqual ? 2 : 1))
        guard let number = Int64(digits), number > .min, number < .max else {
            throw Fault(message: "value '\(digits)' is not an integer")
        }
        let bound = hasEqual ? number : number + (isAbove ? 1 : -1)
        return isAbove ? bound...Int64.max : Int64.min...bound
    }

    // MARK: Characters

    /// `^[a-z_][a-z0-9\-_.]+$`, case-insensitive.
    private static func isKey(_ text: String) -> Bool {
        guard let first = text.utf8.first, text.utf8.count > 1 else { return false }
        return ((97...122).contains(first | 32) || first == 95)
            && text.utf8.allSatisfy { NameRule.isAlphanumeric($0) || [45, 46, 95].contains($0) }
    }

    /// `^[a-z0-9:\-_\s\.\*\(\)\?\+\[\]\\\^\$\|\/]+$`, case-insensitive.
    private static func value(_ text: Substring) throws(Fault) -> String {
        let text = trimmed(text)
        let others = Array(":-_ \t\n\r.*()?+[]\\^$|/".utf8)
        let isValue =
            text != ""
            && text.utf8.allSatisfy { NameRule.isAlphanumeric($0) || others.contains($0) }
        guard isValue else { throw Fault(message: "value '\(text)' is invalid") }
        return text.folded
    }

    private static func trimmed(_ text: Substring) -> String {
        var text = text
        while text.first?.isWhitespace ?? false { text.removeFirst() }
        while text.last?.isWhitespace ?? false { text.removeLast() }
        return String(text)
    }
}

extension PlacementConstraint.Subject {
    /// Keys are case-insensitive, names of labels are case-sensitive.
    init(_ key: String) {
        let folded = key.folded
        switch folded {
        case "node.id": self = .id
        case "node.hostname": self = .hostname
        case "node.ip": self = .address
        case "node.role": self = .role
        case "node.platform.os": self = .os
        case "node.platform.arch": self = .architecture
        default:
            if folded.hasPrefix("node.labels."), key.utf8.count > 12 {
                self = .label(String(key.dropFirst(12)))
            } else if folded.hasPrefix("engine.labels."), key.utf8.count > 14 {
                self = .engineLabel(String(key.dropFirst(14)))
            } else {
                self = .unknown
            }
        }
    }
}

extension Substring {
    /// Removes the given words and the whitespace before them from the end; nil if the text does
    /// not end with them.
    fileprivate func before(_ words: String) -> Substring? {
        var rest = self
        for word in words.split(separator: " ").reversed() {
            while rest.last?.isWhitespace ?? false { rest.removeLast() }
            guard rest.hasSuffix(word) else { return nil }
            rest = rest.dropLast(word.count)
            guard rest.last?.isWhitespace ?? false else { return nil }
        }
        return rest
    }
}
