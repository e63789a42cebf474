import Base
import ClusterWire
import DequeModule
import LinuxSystem
import SwarmCore

/// Connections that are not the session's: logs, and sessions that have ended.
extension ManagerLink {
    /// Carries out what the sender of a log asks for.
    func take(_ post: LinkPost) {
        switch post {
        case .openLog(let id, let reply): openLog(id, reply)
        case .write(let token, let frame, let reply):
            guard let log = others[token], !log.stream.isEnding else {
                return reply(.failure(LinkStream.gone))
            }
            log.stream.send(NodeMessage.logFrame(frame).frame)
            log.writers.append(reply)
            flush(log)
        case .endLog(let token, let reason):
            guard let log = others[token] else { return }
            log.stream.send(NodeMessage.endLog(reason).frame)
            end(log)
        case .dropLog(let token): if let log = others[token] { end(log) }
        case .resolved: break
        }
    }

    private func openLog(_ id: LogID, _ reply: @escaping LinkReply<UInt64>) {
        guard let manager = routes.take(id) else { return reply(.failure(LinkStream.gone)) }
        do throws(SystemError) {
            let log = LinkStream(try open(manager))
            log.opening = (id, reply)
            others[log.stream.token] = log
        } catch { reply(.failure(ManagerLink.Failure(description: "\(error)"))) }
    }

    func serve(_ other: LinkStream, _ ready: Poller.Interest) {
        do throws(StreamFault) {
            try other.stream.serve(ready, &scratch)
            if other.stream.isOpen { other.begin() }
            // A manager says nothing on a log's connection but why it closes it.
            if !other.stream.isEnding, case .refused(let refusal) = try other.stream.next() {
                other.fail(ManagerLink.Failure(description: refusal.reason))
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
        if other.wasSession { events.append(.closed) }
        if other.stream.isEnding { other.succeed() } else { other.fail(LinkStream.gone) }
    }

    func expire() {
        let now = Clock.now()
        for other in others.values where other.deadline.map({ $0 <= now }) ?? false {
            drop(other, .ended)
        }
    }
}
