package import SwarmCore

/// Encodes a state as one protobuf message, written and read in pieces.
///
/// Its fields are the objects of each kind in the order of their ids. Each task template is
/// written once, before the first task that uses it. The writer holds an immutable copy of the
/// state, so the cluster continues meanwhile. Replicas with the same state write the same bytes.
///
///     header · cluster · networks · secrets · configs · services · nodes
///     · (template, tasks)... · memory · requests · homes or volumes · builds · end
package enum StateSnapshot {
    /// Minimum size of a piece other than the last.
    package static let pieceBytes = 256 << 10
    /// Maximum size of a piece.
    package static let pieceBytesMax = 1 << 20

    enum Field {
        static let header = 1
        static let cluster = 2
        static let network = 3
        static let secret = 4
        static let config = 5
        static let service = 6
        static let node = 7
        static let template = 8
        static let task = 9
        static let memory = 10
        static let request = 11
        static let end = 12
        /// Before the end, which has its number from the first rules.
        static let home = 13
        static let volume = 14
        static let volumeUse = 15
        static let volumesCommon = 16
        static let builds = 17
    }

    /// Encodes the state piece by piece.
    package struct Writer: Sequence, IteratorProtocol, Sendable {
        private let state: ClusterState
        private var step = 0
        private var lastTask = TaskID.none
        private var tasks: UInt64 = 0
        /// Look-up by identity is fast, but only look-up by value gives the same result on every
        /// replica.
        private var known: [ObjectIdentifier: UInt32] = [:]
        private var templates: [Shared<TaskTemplate>: UInt32] = [:]
        /// Encoded bytes beyond the maximum of a piece.
        private var rest: ArraySlice<UInt8> = []

        package init(_ state: ClusterState) {
            self.state = state
        }

        package mutating func next() -> [UInt8]? {
            if rest.isEmpty {
                let bytes = encode()
                guard bytes.count > pieceBytesMax else { return bytes.isEmpty ? nil : bytes }
                rest = bytes[...]
            }
            defer { rest = rest.dropFirst(pieceBytesMax) }
            return Array(rest.prefix(pieceBytesMax))
        }

        /// Encodes the next objects, at least `pieceBytes` unless they are the last.
        private mutating func encode() -> [UInt8] {
            var writer = FieldWriter(capacity: pieceBytes + (64 << 10))
            while step < 5, writer.bytes.count < pieceBytes {
                switch step {
                case 0: writeObjects(&writer)
                case 1:
                    writeTasks(&writer)
                    continue
                case 2:
                    var memory = state.ipamState.memory
                    writer.message(Field.memory, &memory)
                case 3:
                    var requests = state.requests.all
                    writer.messages(Field.request, &requests)
                    var homes = state.homes.all
                    writer.messages(Field.home, &homes)
                    writeVolumes(&writer)
                    var builds = state.builds == .empty ? nil : state.builds
                    writer.message(Field.builds, &builds)
                default:
                    var end = SnapshotEnd(tasks: tasks)
                    writer.message(Field.end, &end)
                }
                step += 1
            }
            return writer.bytes
        }

        private func writeObjects(_ writer: inout FieldWriter) {
            var header = SnapshotHeader(
                format: SnapshotHeader.formatNewest,
                rules: state.rulesVersion.raw,
                applied: state.applied.raw
            )
            writer.message(Field.header, &header)
            var cluster = state.cluster?.value
            writer.message(Field.cluster, &cluster)
            var networks = state.allNetworks
            writer.messages(Field.network, &networks)
            var secrets = state.allSecrets
            writer.messages(Field.secret, &secrets)
            var configs = state.allConfigs
            writer.messages(Field.config, &configs)
            var services = state.allServices
            writer.messages(Field.service, &services)
            var nodes = state.allNodes
            writer.messages(Field.node, &nodes)
        }

        private func writeVolumes(_ writer: inout FieldWriter) {
            var (records, uses) = (state.volumes.allRecords, state.volumes.allUses)
            writer.messages(Field.volume, &records)
            writer.messages(Field.volumeUse, &uses)
            // Managers of earlier rules would halt at the field.
            var common = state.volumes.common == .empty ? nil : state.volumes.common
            writer.message(Field.volumesCommon, &common)
        }

        private mutating func writeTasks(_ writer: inout FieldWriter) {
            let next = state.tasks(after: lastTask, max: 256)
            for task in next {
                let template = place(of: task.value.template, &writer)
                var record = TaskRecord(task: task.value, template: template)
                writer.message(Field.task, &record)
                lastTask = record.task.id
            }
            tasks += UInt64(next.count)
            if next.isEmpty { step += 1 }
        }

        private mutating func place(
            of template: Shared<TaskTemplate>,
            _ writer: inout FieldWriter
        ) -> UInt32 {
            if let place = known[ObjectIdentifier(template)] { return place }
            if let place = templates[template] {
                known[ObjectIdentifier(template)] = place
                return place
            }
            let place = UInt32(templates.count)
            templates[template] = place
            known[ObjectIdentifier(template)] = place
            var value = template.value
            writer.message(Field.template, &value)
            return place
        }
    }

    /// The complete snapshot.
    package static func bytes(of state: ClusterState) -> [UInt8] {
        var bytes: [UInt8] = []
        for piece in Writer(state) { bytes.append(contentsOf: piece) }
        return bytes
    }
}
