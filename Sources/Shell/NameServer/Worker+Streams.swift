import Base
import DNSWire
import LinuxSystem
import Names

/// Accepts TCP clients and answers a few queries of each per turn.
extension Worker {
    /// Accepts pending connections of a listener, a few per turn.
    mutating func acceptStreams(_ socket: SandboxSocket) {
        let now = Clock.now()
        do throws(SystemError) {
            for _ in 0..<StreamLimits.acceptedPerTurnMax {
                guard var accepted = try Sockets.accept(socket.descriptor.raw) else { return }
                // The kernel assigns the lowest free number, so a number above the limit means
                // that a connection must be evicted.
                let client = StreamTable.Client(slot: socket.slot, address: accepted.peer.address)
                if accepted.number > descriptorMax {
                    guard streams.evict(for: client, poller) else {
                        counters.add(.streamsRefused)
                        continue
                    }
                    accepted.renumber()
                }
                streams.add(accepted, slot: socket.slot, poller, at: now)
            }
        } catch {
            if error.isOutOfDescriptors { acceptWithSpare(socket, at: now) }
        }
    }

    /// Uses the spare descriptor to accept a pending connection, which replaces an idle one or is
    /// refused.
    ///
    /// If it stayed pending, it would wake this thread forever.
    private mutating func acceptWithSpare(_ socket: SandboxSocket, at now: Moment) {
        spare = nil
        if let accepted = try? Sockets.accept(socket.descriptor.raw) {
            let client = StreamTable.Client(slot: socket.slot, address: accepted.peer.address)
            if streams.evict(for: client, poller) {
                streams.add(accepted, slot: socket.slot, poller, at: now)
            } else {
                counters.add(.streamsRefused)
            }
        }
        spare = try? Descriptor.spare()
    }

    /// Continues with connections that have more messages than fit into a turn.
    mutating func resumeStreams() {
        if !streams.hasQueued { return }
        let now = Clock.now()
        for token in streams.takeQueued() { resume(token, at: now) }
    }

    mutating func serveStream(_ token: UInt64, _ ready: Poller.Interest) {
        let now = Clock.now()
        guard let stream = streams[token] else { return }
        do throws(StreamConnection.Fault) {
            if !ready.isDisjoint(with: [.read, .failed]) {
                try stream.read(into: &streams.scratch, at: now)
            }
            if ready.contains(.write) { try stream.flush(at: now) }
        } catch {
            streams.fail(token, poller)
            return
        }
        resume(token, at: now)
    }

    /// Answers a connection's pending queries, up to the limit per turn.
    private mutating func resume(_ token: UInt64, at now: Moment) {
        guard let stream = streams[token] else { return }
        do throws(StreamConnection.Fault) {
            try answer(stream, token, at: now)
            try stream.flush(at: now)
        } catch {
            // Queries before the fault have been answered; send their replies.
            try? stream.flush(at: now)
            streams.fail(token, poller)
            return
        }
        stream.compact()
        streams.settle(token, poller)
    }

    private mutating func answer(
        _ stream: StreamConnection,
        _ token: UInt64,
        at now: Moment
    ) throws(StreamConnection.Fault) {
        for _ in 0..<StreamLimits.messagesPerTurnMax {
            guard let message = try stream.nextMessage(at: now) else { return }
            counters.add(.streamQueries)
            let tally = BatchTally(counters)
            let snapshot = board.read(reader: index)
            var question: ForwardQuestion?
            var reply: [UInt8] = []
            if let snapshot, let published = snapshot.view(at: stream.slot) {
                reply = [UInt8](capacity: MessageSize.streamMax) { out in
                    question = respond(
                        to: message.span,
                        on: stream,
                        published,
                        published.ownTables ?? snapshot.tables,
                        into: &out
                    )
                }
            }
            tally.close(
                counters,
                slot: stream.slot,
                questions: 1,
                forwarded: question == nil ? 0 : 1
            )
            _ = consume snapshot
            board.done(reader: index)
            if !reply.isEmpty { stream.queue(reply, at: now) }
            if let question {
                stream.forwarded += 1
                upstreamClient.ask(question, for: .stream(token: token), slot: stream.slot, at: now)
                settle(at: now)
            }
        }
    }

    /// Writes the reply to one message; returns the query if it must be forwarded.
    @_lifetime(out: copy out)
    private mutating func respond(
        to message: Span<UInt8>,
        on stream: StreamConnection,
        _ published: PublishedView,
        _ tables: NameTables,
        into out: inout OutputSpan<UInt8>
    ) -> ForwardQuestion? {
        var question: ForwardQuestion?
        _ = responder.respond(
            to: message,
            from: stream.peer,
            over: .stream,
            as: published,
            in: tables,
            into: &out
        ) { query, key, route, out in
            if upstreamClient.answerFromCache(
                key,
                query,
                over: .stream,
                in: published,
                route,
                into: &out
            ) {
                return .cached
            }
            question = ForwardQuestion(
                query,
                over: .stream,
                route: route,
                profile: published.view.profile
            )
            return .forwarded
        }
        question = responder.takeAliased() ?? question
        if question != nil,
            let logged = responder.watch.logged(from: stream.peer, in: published, isStream: true)
        {
            question?.logged = logged
        }
        return question
    }
}
