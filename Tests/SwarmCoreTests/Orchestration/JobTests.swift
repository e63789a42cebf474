import Base
import SwarmCore
import Testing

@Suite("Jobs")
struct JobTests {
    @Test(
        "a replicated job runs a limited number of tasks at once until enough are complete",
        arguments: [false, true]
    )
    func replicated(isForgetful: Bool) throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        cluster.isForgetful = isForgetful
        let job = try cluster.makeService("job") {
            $0.mode = .replicatedJob(concurrentMax: 2, completions: 5)
            $0.task.runtime = .container(image: "app:exit-3")
        }
        var most = 0
        try cluster.run(for: .seconds(20)) { state in
            most = max(most, state.tasks(of: job).filter { $0.observed == .running }.count)
        }
        #expect(most == 2)
        let tasks = cluster.state.tasks(of: job)
        #expect(tasks.map(\.slot) == [1, 2, 3, 4, 5])
        #expect(tasks.allSatisfy { $0.observed == .complete && $0.desired == .complete })
        // An update runs the job again.
        try cluster.update(job) { $0.task.forceUpdate += 1 }
        try cluster.run(for: .seconds(20))
        let iteration = cluster.state.service(job)?.jobStatus?.iteration
        #expect(iteration != .zero)
        let again = cluster.state.tasks(of: job).filter { $0.jobIteration == iteration }
        #expect(again.count == 5 && again.allSatisfy { $0.observed == .complete })
        #expect(cluster.state.taskCount == 10)
    }

    @Test("a job retries failed tasks as often as its policy allows")
    func failing() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let job = try cluster.makeService("job") {
            $0.mode = .replicatedJob(concurrentMax: 1, completions: 2)
            $0.task.runtime = .container(image: "app:crash-1")
            $0.task.restart = RestartPolicy()
            $0.task.restart?.delay = .seconds(1)
            $0.task.restart?.attemptsMax = 2
        }
        try cluster.run(for: .seconds(60)) { state in
            guard let service = state.service(job) else { return }
            let isOver = state.tasks(of: job).count { $0.observed == .failed } == 6
            #expect((state.failedTask(ofJob: service) != nil) == isOver)
        }
        let tasks = cluster.state.tasks(of: job)
        #expect(tasks.map(\.slot) == [1, 1, 1, 2, 2, 2])
        #expect(tasks.allSatisfy { $0.observed == .failed })
        #expect(cluster.state.service(job)?.reason?.code == .givenUp)
    }

    @Test("a global job runs once on each node, including nodes that join later")
    func global() throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let job = try cluster.makeService("job") {
            $0.mode = .globalJob
            $0.task.runtime = .container(image: "app:exit-1")
        }
        try cluster.run(for: .seconds(5))
        try cluster.addNode("c")
        try cluster.run(for: .seconds(5))
        let tasks = cluster.state.tasks(of: job)
        #expect(tasks.count == 3 && tasks.allSatisfy { $0.observed == .complete })
        #expect(Set(tasks.compactMap(\.node)).count == 3)
    }
}
