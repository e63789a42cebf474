import Base
package import Overlay

/// The published ports that work on a node, as it announces them.
///
/// Its bytes are the number of the case, and for each set the count of its runs of adjacent ports,
/// then each run's distance from the one before. The lowest bit of a distance says that a length
/// follows. All numbers are varints.
package enum PortNote: Hashable, Sendable {
    /// The daemon does not know yet what its kernel serves.
    case starting
    /// The machine has started, and serves nothing yet.
    case booting
    /// `taken`: those that other programs have.
    case only(Set<NodePort>, taken: Set<NodePort>)
    /// For a node with too many ports to list them.
    case allBut(Set<NodePort>, taken: Set<NodePort>)

    private static let bytesMax = 150
    private static let takenMax = 16
    private static let transports: [NodePort.Transport] = [.tcp, .udp, .sctp]

    /// If neither list fits, the highest closed ports count as open.
    package init(_ ports: ServedPorts) {
        let taken = Set(ports.taken.sorted().prefix(Self.takenMax))
        self = .only(ports.open, taken: taken)
        var closed = (ports.taken.subtracting(taken).sorted() + ports.closed.sorted())[...]
        while bytes.count > Self.bytesMax {
            self = .allBut(Set(closed), taken: taken)
            closed = closed.prefix(closed.count * 7 / 8)
        }
    }

    /// Returns nil for damaged bytes, and for a case of a later version.
    init?(_ bytes: ArraySlice<UInt8>) {
        var rest = bytes.dropFirst()
        switch (bytes.first, Self.read(&rest), Self.read(&rest)) {
        case (0, _, _): self = .starting
        case (1, _, _): self = .booting
        case (2, let ports?, let taken?): self = .only(ports, taken: taken)
        case (3, let ports?, let taken?): self = .allBut(ports, taken: taken)
        default: return nil
        }
    }

    var bytes: [UInt8] {
        switch self {
        case .starting: [0]
        case .booting: [1]
        case .only(let ports, let taken): [2] + Self.bytes(of: ports) + Self.bytes(of: taken)
        case .allBut(let ports, let taken): [3] + Self.bytes(of: ports) + Self.bytes(of: taken)
        }
    }

    private static func bytes(of ports: Set<NodePort>) -> [UInt8] {
        var runs: [(gap: Int, count: Int)] = []
        var end = 0
        // Unordered: the keys are sorted.
        let keys = Set(
            ports.map { (transports.firstIndex(of: $0.transport) ?? 0) << 16 | Int($0.number) }
        )
        for key in keys.sorted() {
            if key == end, !runs.isEmpty {
                runs[runs.count - 1].count += 1
            } else {
                runs.append((key - end, 1))
            }
            end = key + 1
        }
        let numbers: [Int] = runs.flatMap {
            $0.count == 1 ? [$0.gap << 1] : [$0.gap << 1 | 1, $0.count]
        }
        return ([runs.count] + numbers).reduce(into: []) { $0.append(varint: UInt64($1)) }
    }

    private static func read(_ bytes: inout ArraySlice<UInt8>) -> Set<NodePort>? {
        func number() -> Int? {
            var count = 0
            let value = try? Varint.read(bytes.span, at: &count, end: min(bytes.count, 3))
            bytes = bytes.dropFirst(count)
            return value.map { Int($0) }
        }
        guard let runs = number() else { return nil }
        var (ports, end) = (Set<NodePort>(), 0)
        for _ in 0..<runs {
            guard let gap = number(), let count = gap & 1 == 0 ? 1 : number() else { return nil }
            end += gap >> 1 + count
            guard end <= transports.count << 16 else { return nil }
            for key in end - count..<end {
                ports.insert(NodePort(transports[key >> 16], UInt16(key & 0xffff)))
            }
        }
        return ports
    }
}
