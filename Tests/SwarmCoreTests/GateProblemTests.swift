import Testing

@testable import SwarmCore

@Suite("A node on which the gate cannot work")
struct GateProblemTests {
    @Test("it has a problem from a failure with the default profile until a task starts")
    func problem() throws {
        var assignment = Assignment()
        func end(_ number: Int64, as state: TaskState, hasProfile: Bool = false) throws -> Bool {
            var (spec, template, change) = (ContainerSpec(), TaskTemplate(), AssignmentChange())
            spec.privileges = Privileges()
            spec.privileges?.seccomp = Privileges.Seccomp()
            spec.privileges?.seccomp?.mode = hasProfile ? 2 : 0
            template.spec.runtime = .container(spec)
            var task = SwarmTask(
                id: try #require(TaskID("t\(number)")),
                meta: Meta(),
                template: Shared(template),
                service: ServiceID("s"),
                slot: 1
            )
            (task.status.state, task.status.time) = (state, Timestamp(nanoseconds: number))
            if state == .failed { task.status.error = TaskRun.gateFailure }
            change.tasks = [task]
            assignment.apply(change)
            return assignment.gateProblem != nil
        }
        #expect(try !end(1, as: .failed, hasProfile: true))
        #expect(try end(2, as: .failed))
        #expect(try end(3, as: .running, hasProfile: true))
        #expect(try !end(4, as: .running))
    }
}
