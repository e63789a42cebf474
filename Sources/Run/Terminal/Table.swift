import Base
package import JSONWire

/// A text table.
///
/// Columns are as wide as their widest cell and two spaces apart; lines have no trailing spaces.
package struct Table {
    private let header: [String]
    private var rows: [[String]] = []

    package init(_ header: [String]) {
        self.header = header
    }

    /// Adds a row with one cell for each column.
    package mutating func add(_ cells: [String]) {
        precondition(cells.count == header.count, "\(cells.count) cells, \(header.count) columns")
        rows.append(cells.map { $0.printable() })
    }

    /// The lines, without a newline after the last.
    package var text: String {
        let all = [header] + rows
        // The last column is not filled up.
        let columns = header.indices.dropLast()
        // Counting characters is slow, so each cell is counted once.
        let lengths = columns.map { column in all.map { $0[column].count } }
        let widths = lengths.map { ($0.max() ?? 0) + 2 }
        return all.indices.map { row in
            var line = ""
            // Bytes; most lines then need one allocation.
            line.reserveCapacity(128)
            for column in columns {
                line += all[row][column]
                line += String(repeating: " ", count: widths[column] - lengths[column][row])
            }
            line += all[row].last ?? ""
            return line.trimmingSpacesAtEnd
        }.joined(separator: "\n")
    }

    /// The text of a value: `-` for a missing one, commas between list elements, the address of an
    /// upstream object.
    package static func cell(_ value: JSONValue?) -> String {
        switch value {
        case nil, .null?: return "-"
        case .bool(let truth)?: return truth ? "yes" : "no"
        case .number(let number)?: return number.text
        case .string(let text)?: return text.isEmpty ? "-" : text.printable()
        case .array(let elements)?:
            return elements.isEmpty ? "-" : elements.map { cell($0) }.joined(separator: ",")
        case .object?: return cell(value?["address"])
        }
    }

    /// An age such as `59s`, `59m`, `47h` or `3d`.
    package static func age(_ seconds: Int?) -> String {
        guard let seconds else { return "-" }
        switch seconds {
        case ..<60: return "\(seconds)s"
        case ..<3600: return "\(seconds / 60)m"
        case ..<172_800: return "\(seconds / 3600)h"
        default: return "\(seconds / 86_400)d"
        }
    }
}

extension String {
    /// With spaces after it, up to this many characters.
    package func padded(to width: Int) -> String {
        self + String(repeating: " ", count: max(0, width - count))
    }

    var trimmingSpacesAtEnd: String {
        var text = self
        while text.utf8.last == UInt8(ascii: " ") { text.unicodeScalars.removeLast() }
        return text
    }
}
