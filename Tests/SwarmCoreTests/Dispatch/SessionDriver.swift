import Base
import SwarmCore

/// A node's session in virtual time, with its outputs as text.
struct SessionDriver: ~Copyable {
    private static let start = Moment(nanoseconds: 7_000_000_000)

    private var session: NodeSession
    private var now = start
    private(set) var times: [(at: UInt64, what: String)] = []
    private var taken = 0

    var milliseconds: UInt64 { now.milliseconds(since: Self.start) }

    init(managers: [String] = ["one:2377"], seed: UInt64 = 1) {
        session = NodeSession(managers: managers, address: "", seed: seed, at: now)
        wait(milliseconds: 0)
    }

    mutating func say(_ input: NodeSession.Input) {
        session.handle(input, at: now)
        drain()
    }

    mutating func open() {
        say(.reached)
        say(.opened)
        say(.received(.welcome(Welcome())))
    }

    mutating func wait(milliseconds: UInt64) {
        let end = now.advanced(milliseconds: milliseconds)
        while let wake = session.nextWake?.moment, wake <= end {
            now = max(now, wake)
            session.wake(at: now)
            drain()
        }
        now = end
    }

    mutating func waitForConnection() {
        let before = times.count
        while !times.dropFirst(before).contains(where: { $0.what.hasPrefix("connect") }),
            let wake = session.nextWake?.moment
        {
            now = max(now, wake)
            session.wake(at: now)
            drain()
        }
    }

    /// The outputs since the last call.
    mutating func take() -> [String] {
        defer { taken = times.count }
        return times.dropFirst(taken).map(\.what)
    }

    private mutating func drain() {
        while let output = session.next() { times.append((milliseconds, Self.text(of: output))) }
    }

    private static func text(of output: NodeSession.Output) -> String {
        switch output {
        case .connect(let manager): "connect \(manager)"
        case .detour(let leader, let relay): "connect \(leader) through \(relay)"
        case .send(let message): text(of: message)
        case .close: "close"
        case .welcome: "welcome"
        case .assign: "assign"
        case .settled(let number): "settled \(number)"
        case .isolated(let isIsolated): "isolated \(isIsolated)"
        case .renew(let keepsKey): keepsKey ? "renew with the old key" : "renew"
        case .renewed(let certificate): "renewed \(certificate)"
        case .removed(let reason): "removed \(reason)"
        case .answerCall: "answerCall"
        case .leaving: "leaving"
        case .drained(_, let isConfirmed): "drained \(isConfirmed)"
        case .trouble(let reason): "trouble \(reason ?? "is over")"
        }
    }

    private static func text(of message: NodeMessage) -> String {
        switch message {
        case .hello(let hello): "hello \(hello.description?.hostname ?? "")"
        case .describe(let description): "describe \(description.hostname)"
        case .report(let number, _): "report \(number)"
        case .beat: "beat"
        case .leave: "leave"
        case .renew(let request): "renew \(request)"
        case .requestCall(let id, _): "requestCall \(id.high)"
        default: "\(message)"
        }
    }
}
