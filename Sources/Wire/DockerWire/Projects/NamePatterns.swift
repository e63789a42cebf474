/// The values of the filter `name`, which engines take for regular expressions.
struct NamePatterns {
    /// A longer expression counts only as a text.
    private static let bytesMax = 256

    private let texts: [String]
    private let expressions: [LinearPattern]

    init(_ texts: [String]) {
        self.texts = texts
        expressions = texts.prefix(64).filter {
            $0.utf8.count <= Self.bytesMax && $0.contains(where: #"^$.*+?|()[]{}\"#.contains)
        }.compactMap(LinearPattern.init)
    }

    /// Whether one of them matches, with or without the slash that a name has in the API.
    func matches(_ name: String) -> Bool {
        texts.contains { ("/" + name).contains($0) }
            || expressions.contains { $0.isFound(in: name) || $0.isFound(in: "/" + name) }
    }
}
