import ClusterPort
import SwarmCore
import Waiting

extension TransferManager {
    /// Drives a `VolumeSurveyor` while this manager leads; `NodeVolumes` answers its calls.
    package func surveyVolumes() async {
        await whileLeading(input: VolumeSurveyor.Input.state) {
            (loop: EngineLoop<VolumeSurveyor>) in
            await loop.run(VolumeSurveyor()) { output, group in
                group.addTask { loop.post(await self.perform(output)) }
                return true
            }
        }
    }

    private func perform(_ output: VolumeSurveyor.Output) async -> VolumeSurveyor.Input {
        switch output {
        case .ask(let node, let survey):
            return .answered(
                node,
                await withTimeout(VolumeSurveyor.timeout) { try? await self.ask(node, survey) }
            )
        case .propose(let change):
            let outcomes = try? await propose([.changeVolumes(change)], mayUseReservedDisk: true)
            return .proposed(change, isApplied: outcomes != nil)
        }
    }

    private func ask(
        _ node: NodeID,
        _ survey: VolumeSurveyor.Survey
    ) async throws -> [VolumeSighting] {
        let call = try await call(node, for: .volumeSurvey)
        try await call.writeMessage(survey)
        return try await call.readMessage()
    }
}
