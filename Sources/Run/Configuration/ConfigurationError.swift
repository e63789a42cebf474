package import JSONWire

/// Reason to reject a configuration; the command prints it and exits with 2.
package enum ConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Source of a value.
    package enum Source: Hashable, Sendable {
        case file(String)
        case variable(String)
        case flag(String)
        /// A default from the host that is invalid.
        case machine

        var text: String {
            switch self {
            case .file(let name), .variable(let name), .flag(let name): " \(name)"
            case .machine: ""
            }
        }
    }

    /// The file cannot be read.
    case unreadable(file: String, why: String)
    /// The file is not valid JSON.
    case malformed(file: String, JSONError)
    /// A key is unknown, or its value has the wrong type or is invalid.
    case field(Source, FieldError)
    /// A variable that begins with the name of a section but names no key.
    case unknownVariable(String, allowed: [String])
    /// Two variables set the same key to different values.
    case contradiction(String, String)

    /// One line without the leading `waggle: `.
    package var description: String {
        switch self {
        case .unreadable(let file, let why):
            "configuration \(file): cannot be read: \(why); pass a readable file to --config"
        case .malformed(let file, let error):
            "configuration \(file): \(error); expected one JSON object"
        case .field(let source, let error):
            "configuration\(source.text): \(error)"
        case .unknownVariable(let name, let allowed) where allowed.isEmpty:
            "configuration \(name): unknown variable; no variable is allowed here"
        case .unknownVariable(let name, let allowed):
            "configuration \(name): unknown variable; expected one of \(allowed.joined(separator: ", "))"
        case .contradiction(let first, let second):
            "configuration \(second): differs from \(first); set only one of them"
        }
    }
}
