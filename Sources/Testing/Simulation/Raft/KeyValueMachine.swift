/// The state machine of a simulated Raft cluster: a few keys, each of which is used for a while.
package struct KeyValueMachine: Hashable, Sendable {
    /// A client's operation.
    package enum Operation: Hashable, Sendable {
        case put(UInt64)
        /// Replaces the first value by the second, if the key has the first.
        case swap(UInt64, UInt64)
        case get
    }

    package struct Command: Hashable, Sendable {
        package var client: UInt32
        /// Rises with each command of a client.
        ///
        /// A repeated command is applied once.
        package var sequence: UInt32
        package var key: UInt32
        package var operation: Operation

        package init(client: UInt32, sequence: UInt32, key: UInt32, operation: Operation) {
            self.client = client
            self.sequence = sequence
            self.key = key
            self.operation = operation
        }
    }

    static let clientsMax = 32

    /// The number of keys in use.
    ///
    /// A newer key replaces an older one.
    static let places = 64

    private var keys = Array(repeating: UInt32.max, count: places)
    private var values = Array(repeating: UInt64(0), count: places)
    private var sequences = Array(repeating: UInt32(0), count: clientsMax)
    private var results = Array(repeating: UInt64(0), count: clientsMax)
    /// A digest of all applied entries, in order.
    package private(set) var digest: UInt64 = 0

    package init() {}

    /// The value of a key; 0 before the first write.
    package func value(of key: UInt32) -> UInt64 {
        let place = Int(key) % Self.places
        return keys[place] == key ? values[place] : 0
    }

    /// Applies an entry.
    ///
    /// Returns the value read, the value before a put, or 1 for a successful swap; and the command,
    /// if it was new.
    package mutating func apply(_ bytes: [UInt8]) -> (result: UInt64, effect: Command?) {
        for byte in bytes {
            digest = (digest ^ UInt64(byte)) &* 0x0000_0100_0000_01b3
        }
        guard let command = Command(bytes) else { return (0, nil) }
        let place = Int(command.client) % Self.clientsMax
        if command.sequence <= sequences[place] { return (results[place], nil) }
        sequences[place] = command.sequence
        results[place] = perform(command)
        return (results[place], command)
    }

    private mutating func perform(_ command: Command) -> UInt64 {
        let before = value(of: command.key)
        switch command.operation {
        case .get: return before
        case .put(let new):
            set(command.key, new)
            return before
        case .swap(let old, let new):
            if before != old { return 0 }
            set(command.key, new)
            return 1
        }
    }

    private mutating func set(_ key: UInt32, _ value: UInt64) {
        let place = Int(key) % Self.places
        keys[place] = key
        values[place] = value
    }
}

extension KeyValueMachine {
    /// The length of `bytes`.
    static let byteCount = places * 12 + clientsMax * 12 + 8

    /// The whole state, as a snapshot holds it.
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.byteCount)
        func add(_ value: UInt64, _ count: Int) {
            for place in 0..<count {
                bytes.append(UInt8(truncatingIfNeeded: value >> (8 * place)))
            }
        }
        for key in keys { add(UInt64(key), 4) }
        for value in values { add(value, 8) }
        for sequence in sequences { add(UInt64(sequence), 4) }
        for result in results { add(result, 8) }
        add(digest, 8)
        return bytes
    }

    /// Decodes `bytes`; nil if their length is wrong.
    init?(_ bytes: [UInt8]) {
        guard bytes.count == Self.byteCount else { return nil }
        var at = 0
        func number(_ count: Int) -> UInt64 {
            defer { at += count }
            return (0..<count).reduce(0) { $0 | UInt64(bytes[at + $1]) << (8 * UInt64($1)) }
        }
        for place in keys.indices { keys[place] = UInt32(truncatingIfNeeded: number(4)) }
        for place in values.indices { values[place] = number(8) }
        for place in sequences.indices { sequences[place] = UInt32(truncatingIfNeeded: number(4)) }
        for place in results.indices { results[place] = number(8) }
        digest = number(8)
    }
}

extension KeyValueMachine.Command {
    /// The encoding in a log entry.
    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(29)
        func add(_ value: UInt64, _ count: Int) {
            for place in 0..<count {
                bytes.append(UInt8(truncatingIfNeeded: value >> (8 * place)))
            }
        }
        add(UInt64(client), 4)
        add(UInt64(sequence), 4)
        add(UInt64(key), 4)
        switch operation {
        case .get: add(0, 1)
        case .put(let new):
            add(1, 1)
            add(new, 8)
        case .swap(let old, let new):
            add(2, 1)
            add(old, 8)
            add(new, 8)
        }
        return bytes
    }

    package init?(_ bytes: [UInt8]) {
        func number(_ start: Int, _ count: Int) -> UInt64? {
            guard start + count <= bytes.count else { return nil }
            return (0..<count).reduce(0) { $0 | UInt64(bytes[start + $1]) << (8 * UInt64($1)) }
        }
        guard let client = number(0, 4), let sequence = number(4, 4), let key = number(8, 4),
            let kind = number(12, 1)
        else { return nil }
        self.client = UInt32(truncatingIfNeeded: client)
        self.sequence = UInt32(truncatingIfNeeded: sequence)
        self.key = UInt32(truncatingIfNeeded: key)
        switch kind {
        case 0: operation = .get
        case 1:
            guard let new = number(13, 8) else { return nil }
            operation = .put(new)
        case 2:
            guard let old = number(13, 8), let new = number(21, 8) else { return nil }
            operation = .swap(old, new)
        default: return nil
        }
    }
}
