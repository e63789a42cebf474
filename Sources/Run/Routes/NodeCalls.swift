import DockerWire
import Agent
import ClusterPort
package import NodeRuntime
import NodeStore
import SwarmCore
import Transfers

extension NodeRuntime {
    /// Lets this node answer the calls of managers.
    package func serveCalls() {
        driver.calls.serve { [weak self] in try await self?.answer($0, $1) }
    }

    var deletedVolumes: DeletedVolumes { DeletedVolumes(in: settings.folder.path) }

    private func answer(_ call: IncomingCall, _ request: CallRequest) async throws {
        switch request {
        case .log(let task, let options):
            try await readLog(of: containers.assignment.tasks[task], options) {
                try await call.write(lines: $0)
            }
        case .container(let task):
            try await TaskCall(swarm: self, task: containers.assignment.tasks[task]).serve(call)
        case .node(_, .examination): try await NodeExaminer(swarm: self).serve(call)
        case .node(_, .questions): try await LocalResolvers(swarm: self).serve(call)
        case .node(_, .images):
            let (parts, engine) = try connectedParts()
            try await ImageCall.serve(call, parts.images, engine)
        case .node(_, .volumeSurvey):
            let (parts, engine) = try connectedParts()
            try await parts.volumes.serveSurvey(call, engine)
        case .node(_, .inspection):
            let (_, engine) = try connectedParts()
            try await call.accept()
            let question: DataInspection = try await call.readMessage()
            try await call.writeMessage(try await question.answer(by: engine))
        case .node(_, .sweep):
            let (_, engine) = try connectedParts()
            try await call.accept()
            let question: VolumeSweep.Question = try await call.readMessage()
            try await call.writeMessage(try await question.answer(by: engine))
        case .node(_, .reset):
            let (parts, engine) = try connectedParts()
            try await call.accept()
            let question: VolumeReset.Question = try await call.readMessage()
            try await call.writeMessage(
                try await question.answer(by: engine, parts.volumes, deletedVolumes)
            )
        case .node(_, .listeners):
            try await call.accept()
            try await call.writeMessage(await closedPorts(ofStack: try await call.readMessage()))
        case .node(_, .archive):
            let (parts, engine) = try connectedParts()
            try await ArchiveEnd.serve(call, engine, parts.volumes)

        case .node(_, .move):
            let (parts, engine) = try connectedParts()
            try await parts.volumes.serveMove(call, engine)
        }
    }

    private func connectedParts() throws(CallFailure) -> (NodeParts, EngineClient) {
        guard let parts, let engine = parts.agent?.engine else {
            throw .refused("its container engine does not answer")
        }
        return (parts, engine)
    }
}
