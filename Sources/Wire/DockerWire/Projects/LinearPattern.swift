/// A regular expression of Go that matches in linear time; Swift's own ones backtrack.
///
/// It follows all paths through the expression at once (Thompson, 1968). Swift only reads what stands
/// for a single character. Names are ASCII.
struct LinearPattern {
    private indirect enum Node {
        case character([Bool])
        case place(Place)
        case sequence([Node])
        case choice([Node])
        case repeated(Node, least: Int, most: Int?)
    }

    private enum Place { case start, end, boundary, inside }

    /// Each names the steps after it; step 0 is the match.
    private enum Step {
        case character([Bool], Int)
        case place(Place, Int)
        case fork([Int])
    }

    private struct Invalid: Error {}

    private static let stepsMax = 2_000
    private var steps: [Step] = [.fork([])]
    private var first = 0

    /// Nil for an invalid expression, and for one whose repetitions make it too long.
    init?(_ text: String) {
        var (rest, ignoresCase) = (text[...], false)
        guard let node = try? Self.choice(&rest, &ignoresCase), rest.isEmpty,
            let start = try? compile(node, before: 0)
        else { return nil }
        first = start
    }

    /// Whether it matches a part of the text.
    func isFound(in text: String) -> Bool {
        let bytes = Array(text.utf8)
        var (open, seenAt) = ([Int](), [Int](repeating: -1, count: steps.count))
        for index in 0...bytes.count {
            var next: [Int] = []
            open.append(first)
            while let step = open.popLast() {
                if step == 0 { return true }
                if seenAt[step] == index { continue }
                seenAt[step] = index
                switch steps[step] {
                case .fork(let others): open += others
                case .place(let place, let after):
                    if Self.holds(place, at: index, in: bytes) { open.append(after) }
                case .character(let set, let after):
                    if index < bytes.count, bytes[index] < 128, set[Int(bytes[index])] {
                        next.append(after)
                    }
                }
            }
            open = next
        }
        return false
    }

    private static func holds(_ place: Place, at index: Int, in bytes: [UInt8]) -> Bool {
        func isWord(_ index: Int) -> Bool {
            guard bytes.indices.contains(index) else { return false }
            let character = Character(Unicode.Scalar(bytes[index]))
            return character.isLetter || character.isNumber || character == "_"
        }
        return switch place {
        case .start: index == 0
        case .end: index == bytes.count
        case .boundary: isWord(index - 1) != isWord(index)
        case .inside: isWord(index - 1) == isWord(index)
        }
    }

    /// Returns the node's first step.
    private mutating func compile(_ node: Node, before next: Int) throws -> Int {
        var start = next
        switch node {
        case .character(let set): return try add(.character(set, next))
        case .place(let place): return try add(.place(place, next))
        case .choice(let nodes): return try add(.fork(nodes.map { try compile($0, before: next) }))
        case .sequence(let nodes):
            for node in nodes.reversed() { start = try compile(node, before: start) }
        case .repeated(let node, let least, let most):
            if most == nil {
                start = try add(.fork([]))
                steps[start] = .fork([try compile(node, before: start), next])
            }
            for _ in least..<(most ?? least) {
                start = try add(.fork([try compile(node, before: start), next]))
            }
            for _ in 0..<least { start = try compile(node, before: start) }
        }
        // Also for an empty node, so that the limit bounds the work.
        return try add(.fork([start]))
    }

    private mutating func add(_ step: Step) throws -> Int {
        guard steps.count < Self.stepsMax else { throw Invalid() }
        steps.append(step)
        return steps.count - 1
    }

    // MARK: Reading

    private static func choice(_ rest: inout Substring, _ ignoresCase: inout Bool) throws -> Node {
        var all: [[Node]] = [[]]
        while let first = rest.first, first != ")" {
            if take("|", &rest) {
                all.append([])
            } else if take("(?i)", &rest) {
                ignoresCase = true
            } else {
                let node = try atom(&rest, ignoresCase)
                all[all.count - 1].append(try repeating(node, &rest))
            }
        }
        return .choice(all.map { .sequence($0) })
    }

    private static func repeating(_ node: Node, _ rest: inout Substring) throws -> Node {
        guard let match = rest.prefixMatch(of: /(?:([*+?])|\{([0-9]{1,4})(,([0-9]{0,4}))?\})\??/)
        else {
            return node
        }
        rest = rest[match.range.upperBound...]
        if let sign = match.1 {
            return .repeated(node, least: sign == "+" ? 1 : 0, most: sign == "?" ? 1 : nil)
        }
        let least = Int(match.2 ?? "") ?? 0
        let most = match.3 == nil ? least : Int(match.4 ?? "")
        guard least <= most ?? least else { throw Invalid() }
        return .repeated(node, least: least, most: most)
    }

    private static func atom(_ rest: inout Substring, _ ignoresCase: Bool) throws -> Node {
        let places: [(String, Place)] = [
            ("^", .start), ("\\A", .start), ("$", .end), ("\\z", .end), ("\\b", .boundary),
            ("\\B", .inside),
        ]
        for (text, place) in places where take(text, &rest) { return .place(place) }
        if let opening = rest.prefixMatch(of: /\((?:\?(i?):|\?P?<\w+>)?/) {
            rest = rest[opening.range.upperBound...]
            var inner = ignoresCase || opening.1 == "i"
            let node = try choice(&rest, &inner)
            guard take(")", &rest) else { throw Invalid() }
            return node
        }
        let single =
            /\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*+\]|\\[pP]\{\w+\}|\\x[0-9a-fA-F]{2}|\\.|[^*+?\[\\]/
        guard let text = rest.prefixMatch(of: single)?.0 else { throw Invalid() }
        rest = rest[text.endIndex...]
        let regex = try Regex(text == "{" ? "\\{" : String(text)).ignoresCase(ignoresCase)
        return .character(
            (0..<128 as Range<UInt8>).map {
                String(Unicode.Scalar($0)).wholeMatch(of: regex) != nil
            }
        )
    }

    private static func take(_ text: String, _ rest: inout Substring) -> Bool {
        guard rest.hasPrefix(text) else { return false }
        rest = rest.dropFirst(text.count)
        return true
    }
}
