import Gossip
import GossipWire

/// The value of a table entry, decoded as an endpoint record and as a peer record.
func fuzzTableRecord(_ bytes: [UInt8]) {
    if bytes.count > 2 * TableLimits.recordBytesMax { return }
    if let record = try? EndpointRecord(bytes.span) {
        invariant(bytes.count <= TableLimits.recordBytesMax, "no longer than it may be")
        invariant(!record.name.isEmpty, "a record has a name")
        for names in [record.aliases, record.taskAliases] {
            invariant(names.count <= TableLimits.recordNamesMax, "\(names.count) names")
        }
        for ports in [record.ports, record.ingressPorts] {
            invariant(ports.count <= TableLimits.recordPortsMax, "\(ports.count) ports")
        }
        let written = record.bytes
        // A record may be longer when it is encoded again, because of `<nil>` and of unknown
        // transports.
        if written.count <= TableLimits.recordBytesMax {
            let again = try? EndpointRecord(written.span)
            invariant(again == record, "\(record) and then \(String(describing: again))")
        }
    }
    if let record = try? PeerRecord(bytes.span) {
        let again = try? PeerRecord(record.bytes.span)
        invariant(again == record, "\(record) and then \(String(describing: again))")
    }
}
