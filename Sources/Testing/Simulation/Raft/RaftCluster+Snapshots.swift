import Base
import Raft

/// Transfers of snapshots: in chunks, by the transfer engine, over the same network.
extension RaftCluster {
    /// Passes a message with a snapshot's mark to the engine that transfers the bytes.
    func transfer(_ message: RaftMessage, _ host: RaftHost) {
        host.transfers.handle(.send(message), at: host.local(now))
        executeTransfers(host)
    }

    func notifyTransfers(_ host: RaftHost, _ input: SnapshotTransfers.Input) {
        guard host.isRunning else { return }
        host.transfers.handle(input, at: host.local(now))
        executeTransfers(host)
    }

    func wakeTransfers(_ host: RaftHost) {
        guard host.isRunning, host.transfersWakeAt <= now else { return }
        host.transfersWakeAt = .max
        host.transfers.wake(at: host.local(now))
        executeTransfers(host)
    }

    private func executeTransfers(_ host: RaftHost) {
        while let output = host.transfers.next() {
            execute(output, host)
            if check.violation != nil { return }
        }
        guard let wake = host.transfers.nextWake else { return }
        let due = max(host.world(wake.moment), now)
        if due < host.transfersWakeAt {
            host.transfersWakeAt = due
            let place = UInt32(place(of: host.id))
            events.schedule(Happening.pieceWake.rawValue, at: due, node: place)
        }
    }

    private func execute(_ output: SnapshotTransfers.Output, _ host: RaftHost) {
        switch output {
        case .send(let message): sendPiece(message)
        case .read(let peer, let mark, let offset, let count):
            let chunk = snapshots[mark.position.index.raw].map { machine in
                let bytes = machine.bytes[Int(offset)..<Int(offset) + count]
                return SnapshotChunk(id: mark.id, offset: offset, bytes: Array(bytes))
            }
            host.transfers.handle(.read(to: peer, chunk), at: host.local(now))
        case .create(let mark): host.coming = (mark, [])
        case .write(let chunk):
            host.coming?.bytes += chunk.bytes
            let next = UInt64(host.coming?.bytes.count ?? 0)
            host.transfers.handle(.written(id: chunk.id, next: next), at: host.local(now))
        case .verify: schedulePiece(.verified, host)
        case .discard:
            host.coming = nil
            host.arrived = nil
        case .deliver(let message):
            check.hears(message, host)
            notify(host, .received(message))
            check.received(message, host, at: now)
            if let id = host.raft.log.installing?.id {
                host.transfers.handle(.installing(id: id), at: host.local(now))
            }
        case .moves(let peer): notify(host, .snapshotMoves(peer))
        case .ended(let peer, let isThere):
            // Sometimes this report is lost, as if the process had ended.
            if network.below(4) > 0 { notify(host, .snapshotSent(peer, isThere: isThere)) }
        }
    }

    private func schedulePiece(_ kind: Happening, _ host: RaftHost) {
        let wait = 200_000 + UInt64(disks.below(1_800_000))
        schedule(kind, in: wait, node: UInt32(place(of: host.id)), payload: host.incarnation)
    }

    /// Compares a received snapshot, which is synced now, with its id.
    func didVerify(_ host: RaftHost) {
        guard let coming = host.coming else { return }
        let machine =
            coming.mark.bytes == 0 ? KeyValueMachine() : KeyValueMachine(coming.bytes)
        let isWhole = machine?.digest == coming.mark.id
        if isWhole { host.arrived = machine }
        notifyTransfers(host, .verified(id: coming.mark.id, isWhole: isWhole))
    }

    /// Ends a process.
    ///
    /// Part of an incoming snapshot is on the disk.
    func crashTransfers(_ host: RaftHost) {
        host.transfersWakeAt = .max
        host.arrived = nil
        guard let coming = host.coming else { return }
        let kept = Int(disks.below(UInt32(coming.bytes.count + 1)))
        host.coming = (coming.mark, Array(coming.bytes.prefix(kept)))
    }

    /// Starts a process with the part of an incoming snapshot that is on its disk.
    func restartTransfers(_ host: RaftHost) {
        host.transfers = SnapshotTransfers(
            id: host.id,
            cluster: cluster,
            rules: rules,
            found: host.coming.map { ($0.mark, UInt64($0.bytes.count)) }
        )
        executeTransfers(host)
    }

    /// The state of a received snapshot that is being installed.
    func arrivedState(_ mark: SnapshotMark, _ host: RaftHost) -> KeyValueMachine? {
        guard host.coming?.mark == mark, let machine = host.arrived else {
            check.fail(.driversObey, "node \(host.id.raw) installs a snapshot that did not come")
            return nil
        }
        return machine
    }

    // MARK: - The network

    private func sendPiece(_ message: SnapshotMessage) {
        figures.pieces += 1
        let from = place(of: message.from)
        let to = place(of: message.to)
        guard to < hosts.count, cuts[from] >> UInt64(to) & 1 == 0,
            !strikes(.loss, oneIn: weather.lossOneIn)
        else { return }
        schedulePiece(message, to: to)
        if strikes(.duplicate, oneIn: weather.duplicateOneIn) { schedulePiece(message, to: to) }
    }

    private func schedulePiece(_ message: SnapshotMessage, to place: Int) {
        var wait = 1_000_000 + UInt64(network.below(8_000_000))
        if strikes(.delay, oneIn: weather.delayOneIn) {
            wait += UInt64(network.below(weather.delayMax)) * Self.millisecond
        }
        schedule(.piece, in: wait, node: UInt32(place), payload: pieces.put(message))
    }

    func deliverPiece(_ event: Event) {
        let host = hosts[Int(event.node)]
        if host.pausedUntil > now, host.isRunning {
            let (kind, until) = (event.kind, host.pausedUntil)
            events.schedule(kind, at: until, node: event.node, payload: event.payload)
            return
        }
        notifyTransfers(host, .received(pieces.take(event.payload)))
    }
}
