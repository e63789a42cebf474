import Base
import Node
import Testing

@Suite("The pause before a failed manager starts again")
struct RestartPauseTests {
    @Test("doubles up to 16 seconds while the manager fails at once")
    func doubles() {
        var now = Moment.zero
        var pause = RestartPause(at: now)
        var pauses: [UInt64] = []
        for _ in 0..<6 {
            pauses.append(pause.next(at: now))
            now = now.advanced(milliseconds: pauses.last! + 500)
        }
        #expect(pauses == [1, 2, 4, 8, 16, 16].map { $0 * 1_000 })
    }

    @Test("is short again after the manager ran for a minute")
    func resets() {
        var pause = RestartPause(at: .zero)
        for _ in 0..<5 { _ = pause.next(at: .zero) }
        // The last pause was 16 seconds, and the time that it ran does not include it.
        #expect(pause.next(at: .zero.advanced(milliseconds: 75_999)) == 16_000)
        let later = Moment.zero.advanced(milliseconds: 75_999 + 16_000 + 60_000)
        #expect(pause.next(at: later) == 1_000)
        #expect(pause.next(at: later.advanced(milliseconds: 1000)) == 2_000)
    }
}
