import ClusterPort
package import SwarmCore
import Waiting

/// Drives an `ImageCourier` while this manager leads; `ImageCall` answers its calls.
package struct ImageDelivery: Sendable {
    private static let surveyTimeout = Duration.seconds(120)
    /// More than any store takes.
    private static let layersMax = 512

    private let manager: any TransferManager
    private let source: @Sendable (NodeID) -> ImageSource?

    /// `source` answers for this manager's own node, whose builds then need no call.
    package init(
        _ manager: any TransferManager,
        source: @escaping @Sendable (NodeID) -> ImageSource?
    ) {
        (self.manager, self.source) = (manager, source)
    }

    /// Runs until the manager stops.
    package func run() async {
        await manager.whileLeading(input: ImageCourier.Input.state) {
            (loop: EngineLoop<ImageCourier>) in
            let cancelled = Watched(Set<ImageCourier.Copy>())
            await loop.run(ImageCourier()) { output, group in
                switch output {
                case .survey(let node, let order):
                    group.addTask { loop.post(.surveyed(node, await survey(node, order))) }
                case .copy(let order):
                    cancelled.change { $0.remove(order) }
                    group.addTask {
                        loop.post(
                            .copied(order, failure: await copy(order, until: cancelled, loop))
                        )
                    }
                case .cancel(let order): cancelled.change { $0.insert(order) }
                case .record(let lost):
                    group.addTask {
                        _ = try? await manager.propose(
                            [.setLostBuilds(lost)],
                            mayUseReservedDisk: true
                        )
                    }
                }
                return true
            }
        }
    }

    private func survey(_ node: NodeID, _ survey: ImageCourier.Survey) async -> ImageCourier.Stock?
    {
        await withTimeout(Self.surveyTimeout) {
            try? await call(node, .survey(survey)).readMessage() as ImageCourier.Stock
        }
    }

    private func copy(
        _ copy: ImageCourier.Copy,
        until cancelled: Watched<Set<ImageCourier.Copy>>,
        _ loop: EngineLoop<ImageCourier>
    ) async -> BuildStatus.Failure? {
        await withTaskGroup(of: BuildStatus.Failure?.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                do { try await carry(copy) { loop.post(.progressed(copy)) } } catch {
                    return .refused("\(error)")
                }
                return nil
            }
            group.addTask {
                _ = await cancelled.values().first { $0.contains(copy) }
                cancelled.change { $0.remove(copy) }
                return .cancelled
            }
            return await group.next() ?? .cancelled
        }
    }

    private func call(_ node: NodeID, _ order: ImageCall.Order) async throws -> NodeCall {
        let call = try await manager.call(node, for: .images)
        try await call.writeMessage(order)
        return call
    }

    /// Calls `progress` at most once a second, while bytes pass.
    private func carry(_ copy: ImageCourier.Copy, progress: () -> Void) async throws {
        var (target, next) = (NodeCall?.none, ContinuousClock.now)
        try await send(copy) { layers in
            guard layers.count <= Self.layersMax,
                layers.allSatisfy({ ImageBuild.digest(in: $0) != nil })
            else { throw CallFailure.refused("it has sent an invalid list of layers") }
            let order = ImageCall.Order.receive(
                build: copy.build,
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
        let call = try await call(copy.source, .send(build: copy.build))
        try await call.writeMessage(try await known(try await call.readMessage()))
        while let part = try await call.read() { try await write(part) }
    }
}
