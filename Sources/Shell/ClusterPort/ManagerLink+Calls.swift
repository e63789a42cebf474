import Base
import ClusterWire
import DequeModule
import LinuxSystem
import SwarmCore

/// Connections that are not the session's: calls, and sessions that have ended.
extension ManagerLink {
    /// Carries out what the sender of a call asks for.
    func take(_ post: LinkPost) {
        switch post {
        case .openCall(let id, let input, let reply): openCall(id, input, reply)
        case .write(let token, let frames, let reply):
            guard let call = others[token], !call.stream.isEnding else {
                return reply(.failure(LinkStream.gone))
            }
            call.stream.send(frames)
            call.writers.append(reply)
            flush(call)
        case .endCall(let token, let reason):
            guard let call = others[token] else { return }
            call.stream.send(NodeMessage.endCall(reason).frame)
            end(call)
        case .dropCall(let token): if let call = others[token] { end(call) }
        case .resumeCall(let token):
            guard let call = others[token] else { return }
            call.stream.isPaused = false
            flush(call)
        case .resolved: break
        }
    }

    private func openCall(_ id: CallID, _ input: CallPipe, _ reply: @escaping LinkReply<UInt64>) {
        guard let manager = routes.take(id) else { return reply(.failure(LinkStream.gone)) }
        openCall(
            id,
            input,
            reply,
            to: manager,
            through: manager == routes.current ? routes.relay : nil
        )
    }

    private func openCall(
        _ id: CallID,
        _ input: CallPipe?,
        _ reply: @escaping LinkReply<UInt64>,
        to manager: SocketEndpoint,
        through relay: SocketEndpoint?
    ) {
        do throws(SystemError) {
            let call = LinkStream(
                try open(relay ?? manager, relay.map { _ in Detour(to: manager, isCall: true) })
            )
            (call.opening, call.input) = ((id, reply), input)
            if relay == nil, routes.relay(to: manager) != nil {
                call.fallback = (manager, Clock.now().advanced(milliseconds: 1_500))
            }
            others[call.stream.token] = call
        } catch { reply(.failure(ManagerLink.Failure(description: "\(error)"))) }
    }

    func serve(_ other: LinkStream, _ ready: Poller.Interest) {
        do throws(StreamFault) {
            try other.stream.serve(ready, &scratch)
            if other.stream.isConnected { other.fallback = nil }
            if other.stream.isOpen { other.begin() }
            while !other.stream.isEnding, let message = try other.stream.next() {
                if case .refused(let refusal) = message {
                    other.fail(ManagerLink.Failure(description: refusal.reason))
                } else if case .input(let bytes) = message {
                    guard let input = other.input else { throw StreamFault.ended }
                    if !input.add([CallFrame(.input, bytes)]) { other.stream.isPaused = true }
                }
            }
            flush(other)
        } catch { drop(other, error) }
    }

    func end(_ other: LinkStream) {
        other.end()
        flush(other)
    }

    func flush(_ other: LinkStream) {
        do throws(StreamFault) {
            try other.stream.flush()
            other.stream.watch(poller)
            other.settle()
        } catch { drop(other, error) }
    }

    private func drop(_ other: LinkStream, _ fault: StreamFault) {
        other.stream.close(poller)
        others[other.stream.token] = nil
        if let target = other.fallback?.target, let relay = routes.relay(to: target),
            let (id, reply) = other.opening.take()
        {
            return openCall(id, other.input.take(), reply, to: target, through: relay)
        }
        if other.wasSession { events.append(.closed) }
        if other.stream.isEnding { other.succeed() } else { other.fail(LinkStream.gone) }
    }

    func expire() {
        let now = Clock.now()
        for other in others.values
        where other.fallback?.at ?? other.deadline ?? .distantFuture <= now {
            drop(other, .ended)
        }
    }
}
