package import Base
package import SwarmCore

/// Restores a state from the pieces of a snapshot, wherever they are cut.
package struct StateReader: Sendable {
    private var state = ClusterState()
    private var hasBegun = false
    /// The incomplete field at the end of the last piece.
    private var rest: [UInt8] = []
    private var templates: [Shared<TaskTemplate>] = []
    /// Templates by value, so that tasks and services share them again.
    private var interned: [Shared<TaskTemplate>: Shared<TaskTemplate>] = [:]
    private var tasks: [Shared<SwarmTask>] = []
    private var memory: AllocationMemory?
    private var requests: [RecentRequests.Entry] = []
    private var hasEnded = false
    private var lastField = 0

    /// Maximum size of an object or of the allocator's memory; enough for 64,000 networks with
    /// cooling addresses.
    private static let objectBytesMax: UInt64 = 256 << 20

    package init() {}

    /// Throws: `WireFault` when the bytes are not a snapshot, or have a newer format, newer rules or
    /// an unknown field.
    package mutating func read(_ piece: [UInt8]) throws(WireFault) {
        let bytes = rest.isEmpty ? piece : rest + piece
        var at = 0
        while let (field, range) = try Self.field(of: bytes, at: at) {
            try take(field, bytes, range)
            at = range.upperBound
        }
        rest = Array(bytes[at...])
    }

    /// Throws: `WireFault.truncated` when the snapshot is incomplete.
    package consuming func finish() throws(WireFault) -> ClusterState {
        guard rest.isEmpty, hasEnded else { throw .truncated(offset: rest.count) }
        return state
    }

    /// Decodes a complete snapshot.
    ///
    /// Throws: `WireFault`.
    package static func state(of bytes: [UInt8]) throws(WireFault) -> ClusterState {
        var reader = StateReader()
        try reader.read(bytes)
        return try reader.finish()
    }

    private mutating func take(
        _ field: Int,
        _ bytes: [UInt8],
        _ range: Range<Int>
    ) throws(WireFault) {
        guard !hasEnded, hasBegun == (field != StateSnapshot.Field.header),
            field >= lastField || field == StateSnapshot.Field.template
                || field == StateSnapshot.Field.end
        else { throw .kind(UInt8(clamping: field), offset: range.lowerBound) }
        lastField = field
        switch field {
        case StateSnapshot.Field.header: try begin(try SnapshotHeader(stateBytes: bytes, in: range))
        case StateSnapshot.Field.cluster: state.restore(try Cluster(stateBytes: bytes, in: range))
        case StateSnapshot.Field.network: state.restore(try Network(stateBytes: bytes, in: range))
        case StateSnapshot.Field.secret: state.restore(try Secret(stateBytes: bytes, in: range))
        case StateSnapshot.Field.config: state.restore(try Config(stateBytes: bytes, in: range))
        case StateSnapshot.Field.service:
            var service = try Service(stateBytes: bytes, in: range)
            service.template = intern(Shared(TaskTemplate(service.spec)))
            state.restore(service)
        case StateSnapshot.Field.node: state.restore(try Node(stateBytes: bytes, in: range))
        case StateSnapshot.Field.template:
            templates.append(intern(Shared(try TaskTemplate(stateBytes: bytes, in: range))))
        case StateSnapshot.Field.task: try takeTask(bytes, range)
        case StateSnapshot.Field.memory: memory = try AllocationMemory(stateBytes: bytes, in: range)
        case StateSnapshot.Field.request:
            requests.append(try RecentRequests.Entry(stateBytes: bytes, in: range))
        case StateSnapshot.Field.home: state.restore(try Home(stateBytes: bytes, in: range))
        case StateSnapshot.Field.volume:
            state.restore(try VolumeRecord(stateBytes: bytes, in: range))
        case StateSnapshot.Field.volumeUse:
            state.restore(try VolumeUse(stateBytes: bytes, in: range))
        case StateSnapshot.Field.volumesCommon:
            state.restore(try VolumeTable.Common(stateBytes: bytes, in: range))
        case StateSnapshot.Field.builds: state.restore(try BuildTable(stateBytes: bytes, in: range))
        case StateSnapshot.Field.end:
            let end = try SnapshotEnd(stateBytes: bytes, in: range)
            guard end.tasks == tasks.count else { throw .truncated(offset: range.lowerBound) }
            state.restore(tasks)
            if let memory { state.restore(memory) }
            try restoreRequests(at: range.lowerBound)
            hasEnded = true
        default: throw .field(field, offset: range.lowerBound)
        }
    }

    private mutating func restoreRequests(at offset: Int) throws(WireFault) {
        var last = Version.zero
        for request in requests {
            let version = request.results.version
            guard version > last, version <= state.applied else { throw .number(offset: offset) }
            last = version
            state.restore(request)
        }
    }

    private mutating func begin(_ header: SnapshotHeader) throws(WireFault) {
        guard (1...SnapshotHeader.formatNewest).contains(header.format) else {
            throw .version(UInt8(clamping: header.format))
        }
        guard header.rules <= RulesVersion.newest.raw else {
            throw .version(UInt8(clamping: header.rules))
        }
        hasBegun = true
        state = ClusterState(applied: Version(header.applied), rules: RulesVersion(header.rules))
    }

    private mutating func takeTask(_ bytes: [UInt8], _ range: Range<Int>) throws(WireFault) {
        var record = try TaskRecord(stateBytes: bytes, in: range)
        guard record.template < templates.count, record.task.id != .none else {
            throw .number(offset: range.lowerBound)
        }
        record.task.template = templates[Int(record.template)]
        tasks.append(Shared(record.task))
    }

    private mutating func intern(_ template: Shared<TaskTemplate>) -> Shared<TaskTemplate> {
        if let known = interned[template] { return known }
        interned[template] = template
        return template
    }

    /// The complete field at `start`; nil when it continues beyond the end.
    private static func field(
        of bytes: [UInt8],
        at start: Int
    ) throws(WireFault) -> (Int, Range<Int>)? {
        var at = start
        guard let tag = try varint(bytes, &at) else { return nil }
        guard tag & 7 == 2, tag >> 3 > 0 else { throw .kind(UInt8(tag & 7), offset: start) }
        guard let length = try varint(bytes, &at) else { return nil }
        guard length <= objectBytesMax else {
            throw .tooMany(limit: Int(objectBytesMax), offset: start)
        }
        guard bytes.count - at >= Int(length) else { return nil }
        return (Int(clamping: tag >> 3), at..<(at + Int(length)))
    }

    private static func varint(_ bytes: [UInt8], _ at: inout Int) throws(WireFault) -> UInt64? {
        do {
            return try Varint.read(bytes.span, at: &at, end: bytes.count)
        } catch {
            guard case .truncated = error else { throw error }
            return nil
        }
    }
}
