import ComposeWire
import HTTPAPI
import JSONWire
import SwarmCore
import Terminal
import Waiting

/// Shows what has become of a project's services.
struct DeployReport {
    let project: Project
    let stack: Stack
    let daemon: LocalAPI
    let secrets: [String]
    /// The options that have chosen the project.
    let options: [String]
    /// When the deploy began, in seconds since 1970; earlier lines are those of other releases.
    let since: Int64

    /// Throws unless the deploy has succeeded.
    func show(_ outcome: Deploy.Outcome) async throws {
        switch outcome {
        case .planned: break
        case .deployed(let rollouts): try await summarize(rollouts)
        case .refused(let reasons): try Stack.refuse(reasons.map(withOptions))
        case .stopped(let why):
            Console.complain(withOptions(why))
            throw CommandFailure(
                .failed,
                what: "",
                why: "the deploy is not complete",
                advice: "see the reason above"
            )
        case .unknown(let why):
            throw CommandFailure(
                .unreachable,
                what: "",
                why:
                    "the stack is deployed, but its state is unknown, since the swarm does not answer: \(why)",
                advice: "see 'waggle status'"
            )
        case .failed(let causes):
            let failed = causes.sorted { $0.key.name < $1.key.name }
            for (service, cause) in failed { await explain(service, cause) }
            throw CommandFailure(
                .failed,
                what: "",
                why: "\(failed.map(\.key.name).joined(separator: ", ")) failed",
                advice: "the stack stays as it is, so correct the cause and deploy again"
                    + (await wayBack())
            )
        }
    }

    private func wayBack() async -> String {
        let all = try? await daemon.swarm("projects/history", .init("project", project.name))
        let last = all?.arrayValue?.last { $0["worked"] == true && $0["release"] != .null }
        return last?["release"]?.intValue.map {
            ", or go back to release \($0) with 'waggle project rollback -p \(project.name)'"
        } ?? ""
    }

    private func withOptions(_ text: String) -> String {
        let line = "\n    " + TakeOver.repeatCommand
        return text.replacingText(
            line,
            by: ([line] + options.map(\.quotedForShell)).joined(separator: " ")
        )
    }

    private func explain(_ service: Deploy.Service, _ cause: String) async {
        Console.complain("\(service.name): \(cause)")
        let lines = await withTimeout(.seconds(15)) { () -> [String]? in
            guard let output = try? await ServiceOutput(of: service.swarmName, at: daemon.client),
                let logs: [String] = try? await output.logs(since: since).document(in: []).fields()
            else { return nil }
            return logs.suffix(20)
                + [String](reading: try? await output.checks().document(in: [])).map {
                    "health check of \($0)"
                }
        }
        let hidden = secrets.sorted { $0.count > $1.count }
        for line in lines ?? ["its log cannot be read now"] {
            Console.complain("  " + hidden.reduce(line) { $0.replacingText($1, by: "(hidden)") })
        }
    }

    /// Prints the ports, and the services that stay on this node.
    private func summarize(_ rollouts: [String: Rollout]) async throws {
        async let closed =
            rollouts.isEmpty ? .none : try? daemon.swarm("listeners", .init("stack", project.name))
        let deployed = try await daemon.services()
        var table = Table(["SERVICE", "STATE", "NODES", "PORTS"])
        for name in stack.services.map({ project.swarmName(of: $0.name) }) {
            let rollout = rollouts[name]
            let lists = [
                rollout?.nodes ?? [], deployed.first { $0.spec.name == name }.map(Self.ports) ?? [],
            ]
            table.add(
                [name, rollout?.phase.rawValue ?? "deployed"]
                    + lists.map { $0.isEmpty ? "-" : $0.joined(separator: ", ") }
            )
        }
        Console.tell("\n" + table.text)
        let ties = stack.services.map(\.tie)
        if ties.count > 1, let reason = ties[0], ties.allSatisfy({ $0 == reason }) {
            Console.tell("each service stays on this node: \(reason)")
        } else {
            for case (let service, let reason?) in zip(stack.services, ties) {
                Console.tell("\(service.name) stays on this node: \(reason)")
            }
        }
        let needs = stack.services.map {
            (name: $0.name, nodes: rollouts[project.swarmName(of: $0.name)]?.neededNodes ?? [])
        }
        for node in Set(needs.flatMap(\.nodes)).sorted() {
            let names = needs.filter { $0.nodes.contains(node) }.map {
                $0.nodes.count > 1 ? "part of \($0.name)" : $0.name
            }
            Console.tell("the loss of \(node) would stop \(names.joined(separator: ", "))")
        }
        for line in [String](reading: await closed) { Console.complain("note: so far, \(line)") }
        for problem in Set(rollouts.values.flatMap(\.problems)).sorted() {
            Console.complain("problem: \(problem)")
        }
    }

    private static func ports(of service: Docker.Service) -> [String] {
        let all =
            service.endpoint.ports.isEmpty
            ? service.spec.endpointSpec.ports : service.endpoint.ports
        var runs: [(address: String, published: Int, target: Int, transport: String, count: Int)] =
            []
        for port in all.sorted(by: {
            ($0.protocol, $0.publishedPort) < ($1.protocol, $1.publishedPort)
        }) {
            let address =
                service.spec.labels[ServiceLabel.publishPrefix + "\(port.publishedPort)"] ?? "*"
            if let last = runs.last, last.address == address, last.transport == port.protocol,
                last.published + last.count == port.publishedPort,
                last.target + last.count == port.targetPort
            {
                runs[runs.count - 1].count += 1
            } else {
                runs.append((address, port.publishedPort, port.targetPort, port.protocol, 1))
            }
        }
        return runs.map { run in
            func range(_ first: Int) -> String {
                run.count == 1 ? "\(first)" : "\(first)-\(first + run.count - 1)"
            }
            return
                "\(run.address):\(run.published == 0 ? "?" : range(run.published))->\(range(run.target))/\(run.transport)"
        }
    }
}
