import Base
import SwarmCore

extension SpecReview {
    /// Finds mistakes in a service's templates, and in those of its secrets and configs.
    ///
    /// Like limits, they are checked before a command is proposed. What an earlier version has
    /// accepted may stay, so that such a service can still be scaled and updated.
    func checkTemplates(_ spec: ServiceSpec, after old: ServiceSpec?) throws(DockerFault) {
        guard let problem = templateProblem(spec), problem != old.flatMap(templateProblem) else {
            return
        }
        throw DockerFault(400, problem)
    }

    private func templateProblem(_ spec: ServiceSpec) -> String? {
        guard let container = spec.task.container else { return nil }
        do {
            _ = try TemplateContext(checking: spec).expand(container)
        } catch {
            return "\(error)"
        }
        let hidden: [(String, [UInt8])] = Set(container.secrets.map(\.id)).sorted()
            .compactMap { SecretID($0).flatMap { state.secret($0) }?.spec }
            .filter { $0.templating != nil }.map { ("secret \($0.annotations.name)", $0.data) }
        let configs = Set(container.configs.map(\.id)).sorted()
            .compactMap { ConfigID($0).flatMap { state.config($0) }?.spec }
            .filter { $0.templating != nil }.map { ("config \($0.annotations.name)", $0.data) }
        for (name, text) in hidden + configs {
            do {
                _ = try Template(text, readsFiles: true)
            } catch {
                return "invalid template in \(name): \(error)"
            }
        }
        return nil
    }
}
