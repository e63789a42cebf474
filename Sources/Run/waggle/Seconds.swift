import ArgumentParser
import Base

/// The value of a flag for a duration: `90`, `90s` or `1m30s`.
struct Seconds: ExpressibleByArgument {
    let count: Int

    init(_ count: Int) { self.count = count }

    init?(argument: String) {
        guard let count = Duration(typed: argument)?.wholeSeconds else { return nil }
        self.count = count
    }

    var defaultValueDescription: String { "\(count)" }
}
