import Base
import SwarmCore
import Testing

/// `Work` with one standalone container, an engine that does as it is told, and no managers.
private struct Bench: ~Copyable {
    var work: Work
    var task: StandaloneTask
    var containers: [String: ContainerSight] = [:]
    var steps: [String] = []
    var requests: [String] = []
    var report: StandaloneReport?
    var now = Moment.zero
    var isDiskFull = false
    /// Why the gate cannot start the command.
    var commandFailure: String?

    init() {
        guard let own = TaskID("s1"), let grant = TaskID("g1") else { preconditionFailure() }
        work = Work()
        task = StandaloneTask(id: own, container: "user")
        task.hasGate = true
        task.requests = [AttachmentRequest(task: grant, container: "user", network: "shop")]
        containers["user"] = ContainerSight(id: "user", state: .created)
        for input in [Work.Input.standalone([task]), .assigned([]), .connected, .listed(1, [])] {
            handle(input)
        }
        steps = []
    }

    mutating func handle(_ input: Work.Input) {
        work.handle(input, at: now)
        execute()
    }

    mutating func wait(seconds: UInt64) {
        let end = now.advanced(milliseconds: seconds * 1_000)
        while let due = work.nextWake?.moment, due <= end {
            now = max(now, due)
            work.wake(at: now)
            execute()
        }
        now = end
    }

    private mutating func execute() {
        while let output = work.next() {
            switch output {
            case .begin(let id, let step, _): work.handle(.ended(id, perform(step)), at: now)
            case .attach(let all): requests = all.map(\.network)
            case .standalone(_, let new): report = new
            case .survey:
                var survey = ContainerSurvey()
                survey.conditions = containers.mapValues { .init($0.state) }
                work.handle(.surveyed(survey), at: now)
            case .list, .cancel, .report, .drain: break
            }
        }
    }

    private mutating func perform(_ step: Work.Step) -> Work.StepEnd {
        switch step {
        case .look(let user): return .container(containers[user ?? ""])
        case .release where commandFailure != nil:
            return .failed(Work.Failure(.final, commandFailure ?? ""))
        case .serve where isDiskFull: return .failed(Work.Failure(.unknown, "no space left"))
        case .start(let id):
            containers[id] = ContainerSight(id: id, state: .running(pid: 7, .unchecked))
        case .stop(let id, _): containers[id]?.state = .exited(code: 137, cause: "")
        default: break
        }
        steps.append(String("\(step)".prefix { $0 != "(" }))
        return .done
    }

    mutating func hold(_ isHeld: Bool) {
        (task.isHeld, steps) = (isHeld, [])
        task.revision += 1
        handle(.standalone([task]))
    }

    mutating func set(_ state: ContainerSight.State?) {
        containers["user"] = state.map { ContainerSight(id: "user", state: $0) }
        steps = []
        handle(.touched(container: "user"))
    }

    mutating func grant(refusal: String? = nil) throws {
        var template = TaskTemplate()
        template.spec.runtime = .attachment(container: "user")
        var grant = SwarmTask(id: task.requests[0].task, meta: Meta(), template: Shared(template))
        grant.status.state = refusal == nil ? .assigned : .rejected
        grant.status.error = refusal ?? ""
        let address = try #require(InterfaceAddress("10.0.1.5/24"))
        if refusal == nil {
            grant.attachments = [TaskAttachment(network: .none, addresses: [address])]
        }
        handle(.changed([grant], deleted: []))
    }

    mutating func run() throws {
        hold(true)
        try grant()
        set(.running(pid: 8, .unchecked))
        hold(false)
    }
}

@Suite("Standalone containers as tasks of Work")
struct StandaloneTests {
    @Test("its gate opens once it is connected, after each start")
    func gate() throws {
        var bench = Bench()
        bench.hold(true)
        try bench.grant()
        #expect(bench.steps == [] && bench.report == .settled(revision: 1, problem: nil))
        for pid: Int32 in [8, 9] {
            bench.set(.running(pid: pid, .unchecked))
            #expect(bench.steps == ["wire", "serve", "announce", "release"])
        }
        bench.hold(false)
        #expect(bench.steps == [])
        bench.set(nil)
        #expect(bench.steps == ["unwire"] && bench.requests == [] && bench.report == .removed)
    }

    @Test("one that the engine has started waits for its address, and says so")
    func waiting() throws {
        var bench = Bench()
        bench.set(.running(pid: 8, .unchecked))
        let retries = bench.work.retries.map(\.text)
        #expect(
            retries == [
                "container user: it waits for the managers to give it an address on network shop"
            ]
        )
        try bench.grant()
        let isDone = bench.work.retries.isEmpty
        #expect(isDone && bench.steps.last == "release")
    }

    @Test(
        "one that cannot get past its gate is stopped, with the reason",
        arguments: [false, true]
    )
    func stopped(isByManagers: Bool) throws {
        var bench = Bench()
        bench.commandFailure = "network tool not found"
        bench.set(.running(pid: 8, .unchecked))
        try bench.grant(refusal: isByManagers ? "network shop not found" : nil)
        bench.wait(seconds: 1)
        let problem =
            isByManagers
            ? StandaloneProblem(.network(.missing), "network shop not found")
            : StandaloneProblem(.program, "network tool not found")
        #expect(bench.containers["user"]?.pid == nil && bench.requests == [])
        #expect(bench.report == .settled(revision: 0, problem: problem))
    }

    @Test("an address that was given back is not used again before managers have taken it")
    func again() throws {
        var bench = Bench()
        try bench.run()
        bench.set(.exited(code: 0, cause: ""))
        bench.hold(true)
        #expect(bench.steps == [] && bench.requests == [])
        bench.handle(.changed([], deleted: [bench.task.requests[0].task]))
        #expect(bench.requests == ["shop"])
        try bench.grant()
        #expect(bench.report == .settled(revision: 3, problem: nil))
    }

    @Test("a refusal ends the start with the managers' reason")
    func refused() throws {
        var bench = Bench()
        bench.hold(true)
        let problem = StandaloneProblem(
            .network(.notAttachable),
            "network shop not manually attachable"
        )
        try bench.grant(refusal: problem.message)
        #expect(bench.report == .settled(revision: 1, problem: problem))
        #expect(bench.steps == [] && bench.requests == [])
    }

    @Test(
        "one that the engine has started gets past its gate once the cause of its failures has passed"
    )
    func fullDisk() throws {
        var bench = Bench()
        try bench.run()
        bench.isDiskFull = true
        bench.set(.running(pid: 9, .unchecked))
        bench.wait(seconds: 600)
        #expect(!bench.steps.contains("release"))
        #expect(bench.report == .settled(revision: 2, problem: .init(.other, "no space left")))
        let retries = bench.work.retries.map(\.text)
        #expect(retries == ["container user: starting the task's resolver failed: no space left"])
        bench.isDiskFull = false
        bench.wait(seconds: 30)
        let isDone = bench.work.retries.isEmpty
        #expect(isDone)
        #expect(bench.steps.last == "release")
        #expect(bench.report == .settled(revision: 2, problem: nil))
    }

    @Test("an exit without an event is noticed within 30 seconds")
    func lostEvent() throws {
        var bench = Bench()
        try bench.run()
        bench.containers["user"]?.state = .exited(code: 0, cause: "")
        bench.wait(seconds: 30)
        #expect(bench.steps == ["unwire"] && bench.requests == [])
    }
}
