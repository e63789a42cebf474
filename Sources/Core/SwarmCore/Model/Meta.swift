import Base

/// A date in nanoseconds since 1970, UTC, or the swarm's time, which `SwarmCalendar` turns into one.
///
/// It comes with commands; this module never reads a clock.
package struct Timestamp: Hashable, Comparable, Sendable {
    package let nanoseconds: Int64

    package init(nanoseconds: Int64) {
        self.nanoseconds = nanoseconds
    }

    package static let zero = Timestamp(nanoseconds: 0)
    static let distantFuture = Timestamp(nanoseconds: .max)

    /// Adds seconds; saturates at the latest representable time.
    package func advanced(by seconds: Int64) -> Timestamp {
        let (step, tooLong) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        let (sum, overflow) = nanoseconds.addingReportingOverflow(step)
        return Timestamp(nanoseconds: tooLong || overflow ? .max : sum)
    }

    /// Adds a duration, which may be negative; saturates at both ends.
    package func advanced(by duration: Duration) -> Timestamp {
        let (seconds, attoseconds) = duration.components
        let (step, tooLong) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        if tooLong { return Timestamp(nanoseconds: seconds < 0 ? .min : .max) }
        let (sum, overflow) = nanoseconds.addingReportingOverflow(
            step &+ attoseconds / 1_000_000_000
        )
        return Timestamp(nanoseconds: overflow ? (seconds < 0 ? .min : .max) : sum)
    }

    /// The time from another one to this one; negative if that is later.
    package func duration(since other: Timestamp) -> Duration {
        .nanoseconds(nanoseconds) - .nanoseconds(other.nanoseconds)
    }

    /// Whether two times are further apart than `limit`.
    package func differs(from other: Timestamp, byOver limit: Duration) -> Bool {
        max(duration(since: other), other.duration(since: self)) > limit
    }

    package static func < (left: Timestamp, right: Timestamp) -> Bool {
        left.nanoseconds < right.nanoseconds
    }
}

/// The index of the log entry that last wrote an object.
///
/// An update must name it. SwarmKit uses the index that was applied when the write was prepared.
/// Both only rise.
package struct Version: Hashable, Comparable, Sendable {
    package let raw: UInt64

    package init(_ raw: UInt64) {
        self.raw = raw
    }

    package static let zero = Version(0)

    package static func < (left: Version, right: Version) -> Bool { left.raw < right.raw }
}

/// An object's version, and the times of its creation and last update.
package struct Meta: Hashable, Sendable {
    package var version = Version.zero
    package var createdAt = Timestamp.zero
    package var updatedAt = Timestamp.zero

    package init() {}

    init(_ stamp: Stamp) {
        version = stamp.version
        createdAt = stamp.time
        updatedAt = stamp.time
    }

    mutating func touch(_ stamp: Stamp) {
        version = stamp.version
        updatedAt = stamp.time
    }
}

/// A command's log index, and the time on its proposer's clock.
package struct Stamp: Hashable, Sendable {
    package let version: Version
    package let time: Timestamp

    package init(version: Version, time: Timestamp) {
        self.version = version
        self.time = time
    }
}

/// Keys and values in key order, so that the encoding is deterministic.
package struct Labels: Hashable, Sendable, ExpressibleByDictionaryLiteral {
    package struct Entry: Hashable, Sendable {
        package let key: String
        package let value: String

        package init(key: String, value: String) {
            self.key = key
            self.value = value
        }
    }

    package private(set) var entries: [Entry] = []

    package init() {}

    package init(dictionaryLiteral elements: (String, String)...) {
        for (key, value) in elements { self[key] = value }
    }

    /// Takes pairs in any order; of those with one key the last one counts.
    package init(_ pairs: [(String, String)]) {
        // Unordered: the result is sorted.
        entries = Dictionary(pairs) { $1 }.sorted { $0.key < $1.key }.map {
            Entry(key: $0, value: $1)
        }
    }

    package var isEmpty: Bool { entries.isEmpty }

    /// The bytes of all keys and values.
    package var byteCount: Int {
        entries.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
    }

    package subscript(key: String) -> String? {
        get {
            let place = place(of: key)
            return place < entries.count && entries[place].key == key ? entries[place].value : nil
        }
        set {
            let place = place(of: key)
            let isThere = place < entries.count && entries[place].key == key
            switch (newValue, isThere) {
            case (let value?, true): entries[place] = Entry(key: key, value: value)
            case (let value?, false): entries.insert(Entry(key: key, value: value), at: place)
            case (nil, true): entries.remove(at: place)
            case (nil, false): break
            }
        }
    }

    private func place(of key: String) -> Int {
        entries.partitioningIndex { $0.key >= key }
    }
}

/// An object's name, labels and other metadata from its user.
package struct Annotations: Hashable, Sendable {
    package var name = ""
    package var labels = Labels()
    package var indices: [Labels.Entry] = []

    package init() {}

    package init(name: String, labels: Labels = Labels()) {
        self.name = name
        self.labels = labels
    }
}

/// A driver of a network, a log, a volume or a secret.
package struct Driver: Hashable, Sendable {
    package var name = ""
    package var options = Labels()

    package init() {}

    package init(name: String, options: Labels = Labels()) {
        self.name = name
        self.options = options
    }
}

/// An immutable value with several owners.
///
/// It is replaced, never changed.
package final class Shared<Value: Hashable & Sendable>: Hashable, Sendable {
    package let value: Value

    package init(_ value: Value) {
        self.value = value
    }

    /// Returns a copy that `change` has modified.
    func changed(_ change: (inout Value) -> Void) -> Shared {
        // Returned from a function, the value is moved into place and not copied.
        func new() -> Value {
            var new = value
            change(&new)
            return new
        }
        return Shared(new())
    }

    package static func == (left: Shared, right: Shared) -> Bool {
        left === right || left.value == right.value
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(value) }
}
