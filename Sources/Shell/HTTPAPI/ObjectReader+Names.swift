import Base
package import JSONWire
import Names

extension ObjectReader {
    /// Maximum elements of a list in a request.
    package static let listCountMax = 256

    /// Reads a name that follows `NameRule`.
    ///
    /// Throws: `FieldError` for an invalid name.
    package mutating func name(_ key: String) throws(FieldError) -> String? {
        try parsed(key, as: NameRule.nameWanted, NameRule.typed)
    }

    /// Throws: `FieldError` for a missing key or an invalid name.
    package mutating func requiredName(_ key: String) throws(FieldError) -> String {
        guard let name = try name(key) else {
            throw missing(key, allowed: NameRule.nameWanted)
        }
        return name
    }

    /// Reads an identifier that follows `NameRule`.
    ///
    /// Throws: `FieldError` for an invalid identifier.
    package mutating func id(_ key: String) throws(FieldError) -> String? {
        try parsed(key, as: NameRule.idWanted) { NameRule.isID($0) ? $0 : nil }
    }

    /// Reads whole seconds, as a number or as a text such as `2m`.
    ///
    /// Throws: `FieldError` for any other value.
    package mutating func seconds(
        _ key: String,
        in range: ClosedRange<Int>
    ) throws(FieldError) -> Int? {
        guard let value = value(key) else { return nil }
        guard
            let seconds = value.intValue
                ?? value.stringValue.flatMap({ Duration(typed: $0)?.wholeSeconds }),
            range.contains(seconds)
        else {
            throw wrong(
                key,
                value,
                "\(range.lowerBound) to \(range.upperBound) whole seconds, such as 30 or 2m"
            )
        }
        return seconds
    }

    /// Reads an absolute path.
    ///
    /// Throws: `FieldError` for any other value.
    package mutating func absolutePath(_ key: String) throws(FieldError) -> String? {
        try parsed(key, as: "an absolute path of at most 4095 bytes") {
            $0.hasPrefix("/") && $0.utf8.count < 4096 && !$0.utf8.contains(0) ? $0 : nil
        }
    }

    /// Reads a list of strings under `key` or its plural and converts each with `parse`; empty for
    /// a missing key.
    ///
    /// A single string counts as a list of one.
    ///
    /// Throws: `FieldError` for an invalid or duplicate element or a list that is too long.
    package mutating func list<Element: Hashable>(
        _ key: String,
        plural: String? = nil,
        as wanted: String,
        _ parse: (String) -> Element?
    ) throws(FieldError) -> [Element] {
        let texts = try strings(key, plural: plural) ?? []
        var key = key
        if let plural, value(plural) != nil { key = plural }
        var elements: [Element] = []
        var (seen, spellings) = (Set<Element>(), Set<String>())
        for (index, text) in texts.enumerated() {
            let place = "\(path(of: key))[\(index)]"
            let found = JSONValue.string(text).shown
            guard let element = parse(text) else {
                throw FieldError(path: place, .wrong(found: found, allowed: wanted))
            }
            let isNewSpelling = spellings.insert(text.lowercased()).inserted
            guard seen.insert(element).inserted else {
                if isStored || isNewSpelling { continue }
                throw FieldError(
                    path: place,
                    .wrong(found: "\(found) again", allowed: "no duplicates")
                )
            }
            guard isStored || index < Self.listCountMax else {
                throw FieldError(
                    path: path(of: key),
                    .wrong(
                        found: "\(texts.count) elements",
                        allowed: "a list of at most \(Self.listCountMax)"
                    )
                )
            }
            elements.append(element)
        }
        return elements
    }
}
