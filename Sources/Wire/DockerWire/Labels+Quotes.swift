import SwarmCore

extension Labels {
    /// Removes the quotes around Waggle's values, which a stack file's `- KEY="VALUE"` keeps.
    mutating func removeQuotes() {
        for entry in entries where entry.key.hasPrefix("waggle.") {
            // Tasks have this list, and would be replaced for a space.
            if entry.key == ServiceLabel.devices, DeviceMapping.all(in: entry.value) != nil {
                continue
            }
            self[entry.key] = entry.value.withoutQuotes
        }
    }
}

extension String {
    /// Without one pair of quotes and the spaces at both ends.
    var withoutQuotes: String {
        func trim(_ text: Substring) -> Substring {
            text.dropLast(text.reversed().prefix(while: \.isWhitespace).count).drop(
                while: \.isWhitespace
            )
        }
        let text = trim(self[...])
        let isQuoted =
            text.count > 1 && text.first == text.last && ["\"", "'"].contains(text.first)
        return String(isQuoted ? trim(text.dropFirst().dropLast()) : text)
    }
}
