import Transfers
import Base
package import ClusterPort
import LinuxSystem
package import SwarmCore
import Synchronization
import Waiting

/// Drives an `ImageCourier` while this manager leads; `ImageCall` answers its calls.
package final class ImageDelivery: Sendable {
    /// The courier looks at all services, so it gets the state at most so often.
    private static let statePause = Duration.milliseconds(100)
    private static let surveyTimeout = Duration.seconds(120)

    private struct Term: ~Copyable {
        let number: Int
        var courier = ImageCourier()
        var timer: (moment: Moment, task: Task<Void, Never>)?
        var calls: [ImageCourier.Output: Task<Void, Never>] = [:]

        deinit {
            timer?.task.cancel()
            for call in calls.values { call.cancel() }
        }
    }

    private let port: ManagerPort
    private let source: @Sendable (NodeID) -> ImageSource?
    private let term = Mutex<Term?>(nil)

    /// Takes the port by which nodes are called.
    ///
    /// `source` answers for this manager's own node, whose builds then need no call.
    package init(port: ManagerPort, source: @escaping @Sendable (NodeID) -> ImageSource?) {
        (self.port, self.source) = (port, source)
    }

    /// Runs until the states end; nil stands for a time in which this manager does not lead.
    package func run(_ states: some AsyncSequence<ClusterState?, Never>) async {
        var number = 0
        for await state in states {
            if let state {
                term.withLock { if $0 == nil { $0 = Term(number: number) } }
                handle(.state(state), in: number)
            } else {
                number += 1
                term.withLock { $0 = nil }
            }
            // Only a cancellation ends the sleep early.
            try? await Task.sleep(for: Self.statePause)
        }
        term.withLock { $0 = nil }
    }

    /// `input`: nil for the timer.
    ///
    /// `ended`: the output whose result it is.
    private func handle(
        _ input: ImageCourier.Input?,
        in number: Int,
        ended: ImageCourier.Output? = nil
    ) {
        term.withLock { term in
            guard term?.number == number else { return }
            let now = Clock.now()
            if let ended { term?.calls[ended] = nil }
            if let input {
                term?.courier.handle(input, at: now)
            } else {
                term?.timer = nil
                term?.courier.wake(at: now)
            }
            while let output = term?.courier.next() {
                let perform: @Sendable () async -> ImageCourier.Input
                switch output {
                case .survey(let node, let order): perform = { await self.survey(node, order) }
                case .copy(let order): perform = { await self.copy(order, in: number) }
                case .cancel(let copy):
                    term?.calls[.copy(copy)]?.cancel()
                    continue
                }
                term?.calls[output] = Task { handle(await perform(), in: number, ended: output) }
            }
            guard let due = term?.courier.nextWake?.moment,
                due < term?.timer?.moment ?? .distantFuture
            else { return }
            // The courier's next wake-up; a timer that is cancelled must not fire.
            term?.timer?.task.cancel()
            let pause = Duration.nanoseconds(due.nanoseconds - now.nanoseconds)
            term?.timer = (
                due,
                Task { if (try? await Task.sleep(for: pause)) != nil { handle(nil, in: number) } }
            )
        }
    }

    private func survey(_ node: NodeID, _ survey: ImageCourier.Survey) async -> ImageCourier.Input {
        let order = ImageCall.Survey(
            builds: survey.builds.map(\.description),
            foreignNames: survey.foreignNames,
            obstacles: survey.obstacles,
            awaited: survey.awaited.map(\.description)
        )
        let stock: ImageCall.Stock? = await withTimeout(Self.surveyTimeout) { [self] in
            try? await call(node, .survey(order)).readMessage() as ImageCall.Stock
        }
        return .surveyed(
            node,
            stock.map { .init(digests: Set($0.digests), hasLeftovers: $0.hasLeftovers) }
        )
    }

    private func copy(_ copy: ImageCourier.Copy, in number: Int) async -> ImageCourier.Input {
        do {
            try await carry(copy) { handle(.progressed(copy), in: number) }
            return .copied(copy, failure: nil)
        } catch {
            let cause = error is CancellationError ? "a node is not ready" : "\(error)"
            return .copied(copy, failure: String(cause.prefix(500)))
        }
    }

    private func call(_ node: NodeID, _ order: ImageCall.Order) async throws -> NodeCall {
        let call = port.call(node, for: .images)
        try await call.waitUntilAccepted()
        try await call.writeMessage(order)
        return call
    }

    /// Calls `progress` at most once a second, while bytes pass.
    private func carry(_ copy: ImageCourier.Copy, progress: () -> Void) async throws {
        var (target, next) = (NodeCall?.none, ContinuousClock.now)
        try await send(copy) { layers in
            let order = ImageCall.Order.receive(
                build: "\(copy.build)",
                name: copy.name,
                source: copy.sourceName,
                layers: layers
            )
            let call = try await call(copy.target, order)
            target = call
            return try await call.readMessage()
        } to: { part in
            try await target?.write(part)
            if .now < next { return }
            next = .now + .seconds(1)
            progress()
        }
        guard let target else { throw CallFailure.refused("it has sent nothing") }
        target.finishBody()
        _ = try await target.readMessage() as Bool
    }

    /// `ImageSource.send` on the copy's source.
    private func send(
        _ copy: ImageCourier.Copy,
        known: ([String]) async throws -> Int,
        to write: ([UInt8]) async throws -> Void
    ) async throws {
        if let own = source(copy.source) {
            return try await own.send(copy.build, known: known, to: write)
        }
        let call = try await call(copy.source, .send(build: "\(copy.build)"))
        try await call.writeMessage(try await known(try await call.readMessage()))
        while let part = try await call.read() { try await write(part) }
    }
}
