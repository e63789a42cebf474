import Base
import SwarmCore
import Testing

@Suite("Restarts")
struct RestartTests {
    /// Seconds between the end of each task and the start of its successor, for a service whose
    /// tasks all end.
    private func starts(
        _ image: String,
        for seconds: Int,
        isForgetful: Bool = false,
        _ change: (inout RestartPolicy) -> Void
    ) throws -> [Int] {
        var cluster = try LedCluster(nodes: ["a", "b"])
        cluster.isForgetful = isForgetful
        let web = try cluster.makeService("web") {
            $0.task.runtime = .container(image: image)
            var policy = RestartPolicy()
            change(&policy)
            $0.task.restart = policy
        }
        var starts: [TaskID: Int64] = [:]
        var order: [Int64] = []
        try cluster.run(for: .seconds(seconds)) { state in
            for task in state.tasks(of: web) where starts[task.id] == nil {
                guard let time = task.times.first(where: { $0.state == .starting })?.time else {
                    continue
                }
                starts[task.id] = time.nanoseconds
                order.append(time.nanoseconds)
            }
        }
        return zip(order.dropFirst(), order).map { Int(($0 - $1 + 500_000_000) / 1_000_000_000) }
    }

    @Test(
        "the restart delay doubles up to 30 s while tasks fail soon after their start",
        arguments: [false, true]
    )
    func backOff(isForgetful: Bool) throws {
        for image in ["app:crash-0", "app:vanish-0"] {
            let gaps = try starts(image, for: 160, isForgetful: isForgetful) { _ in }
            #expect(gaps == [5, 10, 20, 30, 30, 30, 30])
        }
        #expect(try starts("app:crash-0", for: 130) { $0.delay = .seconds(40) } == [40, 40, 40])
    }

    @Test("the delay stays the same after tasks that complete")
    func periodic() throws {
        #expect(
            try starts("app:exit-1", for: 60) { $0.delay = .seconds(10) } == [11, 11, 11, 11, 11]
        )
    }

    @Test("restarts are at least a second apart, even with a delay of zero")
    func hasty() throws {
        let gaps = try starts("app:exit-0", for: 10) { $0.delay = .zero }
        #expect(gaps.count <= 10 && gaps.count >= 6)
    }

    @Test("restarts stop after the maximum number of attempts")
    func attempts() throws {
        #expect(try starts("app:crash-0", for: 200) { $0.attemptsMax = 2 } == [5, 10])
        #expect(try starts("app:exit-0", for: 100) { $0.condition = .onFailure } == [])
        #expect(try starts("app:crash-0", for: 100) { $0.condition = .none } == [])
    }

    @Test("a task that ran for the whole window resets the count")
    func window() throws {
        let gaps = try starts("app:crash-10", for: 120) {
            $0.attemptsMax = 1
            $0.window = .seconds(8)
        }
        #expect(gaps.count >= 6)
        let few = try starts("app:crash-10", for: 120) {
            $0.attemptsMax = 1
            // The second failure comes 15 s after the first restart.
            $0.window = .seconds(20)
        }
        #expect(few.count == 1)
    }

    @Test("only the restarts within the window count", arguments: [false, true])
    func attemptsInWindow(isForgetful: Bool) throws {
        func gaps(attempts: UInt64, window: Int) throws -> [Int] {
            try starts("app:crash-0", for: 500, isForgetful: isForgetful) {
                ($0.attemptsMax, $0.window) = (attempts, .seconds(window))
                $0.delay = .seconds(30)
            }
        }
        #expect(try gaps(attempts: 3, window: 80).count == 16)
        #expect(try gaps(attempts: 3, window: 100).count == 3)
        // More attempts than the history keeps.
        #expect(try gaps(attempts: 8, window: 230).count == 16)
        #expect(try gaps(attempts: 8, window: 250).count == 8)
    }
}
