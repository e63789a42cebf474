import JSONWire
import SwarmCore

/// Times as clients write them in queries.
enum ClientTime {
    /// Seconds since 1970 with up to nine decimal places, or a time of RFC 3339.
    static func timestamp(_ text: String) -> Timestamp? {
        if let nanoseconds = RFC3339.nanoseconds(text) {
            return Timestamp(nanoseconds: nanoseconds)
        }
        let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        guard let seconds = Int64(parts.first ?? "") else { return nil }
        var fraction: Int64 = 0
        if parts.count == 2 {
            let digits = parts[1].prefix(9)
            guard !digits.isEmpty, parts[1].utf8.allSatisfy({ (48...57).contains($0) }),
                let number = Int64(digits + String(repeating: "0", count: 9 - digits.utf8.count))
            else { return nil }
            fraction = number
        }
        let (whole, isTooLarge) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        let (sum, overflows) = whole.addingReportingOverflow(fraction)
        return isTooLarge || overflows ? nil : Timestamp(nanoseconds: sum)
    }
}
