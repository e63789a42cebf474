import Base
package import ClusterWire
package import Raft
package import SwarmCore

/// The replicated state of a swarm: log entries are commands, snapshots are protobuf.
package struct ClusterMachine: StateMachine {
    package static var holdsSecrets: Bool { true }

    package private(set) var store = ClusterStore()
    package private(set) var needsSnapshot = false

    package init() {}

    fileprivate init(_ state: ClusterState) { store = ClusterStore(state) }

    /// Frees the changes in `store`, and with them the removed objects and earlier versions.
    package mutating func releaseChanges() { store = ClusterStore(store.state) }

    /// Returns encoded `CommandResults`.
    package mutating func apply(
        _ command: [UInt8],
        at index: UInt64
    ) throws(MachineHalt) -> [UInt8] {
        do throws(Halt) {
            let batch = try CommandBatch.read(command)
            let stamp = Stamp(version: Version(index), time: batch.time)
            // The entry that creates a swarm has no log before it.
            let before = store.state.cluster == nil ? .newest : store.state.rulesVersion
            defer { needsSnapshot = before < .newest && store.state.rulesVersion == .newest }
            return try store.apply(batch.commands, of: batch.request, at: stamp).wireBytes
        } catch {
            throw MachineHalt("\(error)")
        }
    }

    package func pieces() -> StateSnapshot.Writer { StateSnapshot.Writer(store.state) }

    package struct Reader: StateMachineReader {
        private var reader = ClusterWire.StateReader()
        package private(set) var halt: MachineHalt?

        package init() {}

        package mutating func read(_ bytes: [UInt8]) -> Bool {
            do throws(WireFault) {
                try reader.read(bytes)
                return true
            } catch {
                halt = MachineHalt(newer: error)
                return false
            }
        }

        package consuming func finish() -> ClusterMachine? {
            (try? reader.finish()).map { ClusterMachine($0) }
        }
    }
}

extension MachineHalt {
    /// Nil unless a newer build wrote the snapshot.
    fileprivate init?(newer fault: WireFault) {
        switch fault {
        case .version(let version):
            self.init("a snapshot of version \(version), which this build does not know")
        case .field(let field, _):
            self.init("a snapshot with the field \(field), which this build does not know")
        default: return nil
        }
    }
}
