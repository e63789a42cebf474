import Base

/// The syntax of names of endpoints, services, aliases, networks and sandboxes.
///
/// Labels consist of letters, digits, '-' and '_' and are joined by dots. So every name is a valid
/// DNS name and needs no escapes in a path of the API.
package enum NameRule {
    /// Maximum length of a name: RFC 1035 §2.3.4 without the root label.
    package static let nameBytesMax = 253
    /// Maximum length of a label: RFC 1035 §2.3.4.
    package static let labelBytesMax = 63
    /// Maximum length of an identifier; the longest in use has 64 bytes.
    package static let idBytesMax = 128
    /// Length of a container id, from the short form to the full SHA-256.
    package static let containerDigits = 12...64

    /// The rule for names, for error messages.
    package static let nameWanted =
        "1 to 253 letters, digits, '-', '_', with dots between labels of at most 63"
    /// The rule for identifiers, for error messages.
    package static let idWanted = "1 to 128 letters, digits, '-', '_', '.'"
    /// The rule for container ids, for error messages.
    package static let containerWanted = "12 to 64 hexadecimal digits"

    /// Whether `text` is a valid name.
    package static func isName(_ text: String) -> Bool {
        guard (1...nameBytesMax).contains(text.utf8.count) else { return false }
        return text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
            .allSatisfy { isLabel($0) }
    }

    /// The name that a user means: without a last dot, and with `xn--` labels; nil unless that is valid.
    package static func typed(_ text: String) -> String? {
        if isName(text) { return text }
        let name = Punycode.encode(name: text.hasSuffix(".") ? String(text.dropLast()) : text)
        // Typographic signs and spaces are mistakes, and no letters of a name.
        return isName(name) && text.allSatisfy { $0.isASCII || $0.isLetter || $0.isNumber }
            ? name : nil
    }

    /// The labels that a wildcard alias needs after `*.`, so that it hides no top-level domain.
    static let wildcardLabelsMin = 2

    /// Whether `text` is a valid alias on a swarm's network: a name, or one like `*.example.com`.
    package static func isAlias(_ text: String) -> Bool {
        guard text.hasPrefix("*.") else { return isName(text) }
        return isName("x" + text.dropFirst())
            && text.split(separator: ".").count > wildcardLabelsMin
    }

    /// Whether `text` is a name that URLs may have: without `_`, and without `-` at a label's ends.
    ///
    /// Source: RFC 1123 §2.1.
    package static func isHostName(_ text: String) -> Bool {
        isName(text) && !text.utf8.contains(UInt8(ascii: "_"))
            && text.utf8.split(separator: UInt8(ascii: ".")).allSatisfy {
                $0.first != UInt8(ascii: "-") && $0.last != UInt8(ascii: "-")
            }
    }

    /// Whether `bytes` are a valid label.
    package static func isLabel(_ bytes: some Collection<UInt8>) -> Bool {
        (1...labelBytesMax).contains(bytes.count) && bytes.allSatisfy { isNameByte($0) }
    }

    /// Whether `text` is a valid id of an endpoint or a service.
    package static func isID(_ text: String) -> Bool {
        (1...idBytesMax).contains(text.utf8.count)
            && text.utf8.allSatisfy { isNameByte($0) || $0 == UInt8(ascii: ".") }
    }

    /// Whether `text` is a valid container id.
    package static func isContainerID(_ text: String) -> Bool {
        containerDigits.contains(text.utf8.count)
            && text.utf8.allSatisfy { (48...57).contains($0) || (97...102).contains($0 | 0x20) }
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"):
            true
        default: false
        }
    }
}
