import Base
import SwarmCore
import Testing

@Suite("A node with near and distant managers")
struct DistantManagerTests {
    @Test(
        "it has a session with the leader before a new leader calls it down",
        arguments: 0..<300 as Range<UInt64>
    )
    func finds(seed: UInt64) {
        var dice = SeededGenerator(seed: seed)
        let managers = (0..<1 + 2 * dice.below(3)).map { "m\($0):2377" }
        let leader = managers[Int(dice.below(UInt32(managers.count)))]
        // Up to 800 ms and 20 % of jitter.
        let trips = Dictionary(
            uniqueKeysWithValues: managers.map {
                ($0, UInt64(dice.below(2) == 0 ? 1 : dice.below(961)))
            }
        )
        var now = Moment.zero
        var session = NodeSession(managers: managers, address: "", seed: seed, at: now)
        // A connection is the time at which it is answered.
        var earlier = EarlierAttempts<String, Moment>()
        var link: (manager: String, next: NodeSession.Input?, at: Moment)?
        while !session.isOpen, now.milliseconds(since: .zero) < 20_000 {
            now = min(session.nextWake?.moment ?? .distantFuture, link?.at ?? .distantFuture)
            if let (manager, next, at) = link, let next, at <= now {
                let later = now.advanced(milliseconds: trips[manager] ?? 0)
                link =
                    if case .reached = next { (manager, .opened, later) } else {
                        (manager, nil, .distantFuture)
                    }
                session.handle(next, at: now)
            }
            session.wakeIfDue(at: now)
            while let output = session.next() {
                switch output {
                case .connect(let manager):
                    let answered = earlier.take(to: manager, at: now) { $0 <= now }
                    link = (
                        manager, .reached,
                        now.advanced(milliseconds: answered == nil ? trips[manager] ?? 0 : 0)
                    )
                case .send(.hello):
                    let manager = link?.manager ?? ""
                    var refusal = SessionRefusal(.elsewhere, "another manager leads")
                    refusal.leader = leader
                    let answer: DispatchMessage =
                        manager == leader ? .welcome(Welcome()) : .refused(refusal)
                    link = (
                        manager, .received(answer), now.advanced(milliseconds: trips[manager] ?? 0)
                    )
                case .close:
                    if case (let manager, .reached?, let at)? = link {
                        earlier.keep(at, to: manager, at: now)
                    }
                    link = nil
                default: break
                }
            }
        }
        let isOpen = session.isOpen
        #expect(isOpen, "\(trips), \(leader) leads")
    }
}
