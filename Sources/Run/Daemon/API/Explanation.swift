import Base
import HTTPAPI
import NameServer
import Names

/// Explains an answer; it runs the same search as a query and records its steps, so that
/// explanation and answer cannot differ.
enum Explanation {
    static func report(
        of name: DomainName,
        _ type: RecordType,
        in view: View,
        _ state: borrowing ControlState
    ) -> ExplainReport {
        var key = NameKey(seed: state.registry.seed)
        key.load(name)
        let (verdict, found) = view.explanation(key, type: type, in: state.registry.tables)
        var steps: [ExplainReport.Step] = [
            .init(
                "networks",
                view.networks.isEmpty
                    ? "none" : view.networks.map { "\($0.name)" }.joined(separator: ", then ")
            )
        ]
        let isShared = found.contains(.shared(type: type))
        steps += found.filter { $0 != .notOurs || !isShared }.map(step)
        let set = records(found, type, verdict, view, state.registry)
        let outcome = self.outcome(verdict, of: name, view, set)
        steps += outcome.steps
        steps += further(verdict, type, name, view, state)
        steps += recordsBehind(name, view, state)
        steps += Reports.failedNodes(with: name, in: view, state)
        if case .answer = verdict { steps += connections(to: set, view, state) }
        return ExplainReport(
            name: "\(name)",
            type: "\(type)",
            sandbox: view.sandbox,
            steps: steps,
            verdict: outcome.verdict,
            rcode: outcome.rcode,
            answers: outcome.answers
        )
    }

    /// Follows aliases, and shows the cached replies of a forwarded name.
    private static func further(
        _ verdict: Verdict,
        _ type: RecordType,
        _ name: DomainName,
        _ view: View,
        _ state: borrowing ControlState
    ) -> [ExplainReport.Step] {
        var steps: [ExplainReport.Step] = []
        var (verdict, name) = (verdict, name)
        var key = NameKey(seed: state.registry.seed)
        for _ in 0..<aliasesShownMax {
            guard case .alias(_, let target) = verdict else { break }
            name = target
            key.load(target)
            let next = view.explanation(key, type: type, in: state.registry.tables)
            steps += next.steps.map(step)
            steps += outcome(next.verdict, of: target, view, nil).steps
            verdict = next.verdict
        }
        if let group = verdict.upstreams, let slot = state.keeper.sandboxes[view.sandbox]?.slot {
            let cached = state.server.cached(of: name, type, from: group, slot: slot)
            steps += cached.map { .init("cache", text($0, name)) }
            if cached.isEmpty { steps.append(.init("cache", "no reply for \(name) is cached")) }
        }
        return steps
    }

    private static func text(_ cached: CachedReply, _ name: DomainName) -> String {
        let what =
            switch cached.code {
            case 0 where cached.records.isEmpty: "\(name) has no records of this type"
            case 0: cached.records.joined(separator: ", ")
            case 3: "\(name) does not exist"
            default: "the upstreams failed"
            }
        let age = "\(cached.ageSeconds) s old"
        if cached.isStale { return "\(what): \(age), used only while no upstream answers" }
        return "\(what): \(age), used for another \(cached.secondsLeft) s"
    }

    private static func step(_ step: SearchStep) -> ExplainReport.Step {
        switch step {
        case .special(let why): .init("special name", why)
        case .lookedUp(let name, let network, let found):
            .init("network \(network)", "\(name): \(found ? "found" : "no such name")")
        case .apex(let network):
            .init("network \(network)", "the query is for the network itself")
        case .zone(let name, let found):
            .init("zone files", "\(name): \(found ? "found" : "no such name")")
        case .extraHost(let name, _): .init("extra hosts", "\(name): found")
        case .delegated(let domain):
            .init("zone files", "\(domain) is delegated to other servers")
        case .chose(let type, let count):
            .init("records", "\(count) of type \(type), in random order")
        case .lacks(let type): .init("records", "the name exists and has none of type \(type)")
        case .ours(let why):
            .init("authority", "this resolver is authoritative for the name: \(why)")
        case .reverse(let block, let why): .init("reverse", "\(block) is ours: \(why)")
        case .shared(let type):
            .init("records", "the name exists and has none of type \(type) here; other servers may")
        case .notOurs: .init("authority", "nothing local knows the name or owns it")
        case .blocked:
            .init("forwarding", "the sandbox is internal: queries are not forwarded")
        }
    }

    private struct Outcome {
        var verdict: ExplainReport.Verdict
        var rcode: String
        var answers: [String] = []
        var steps: [ExplainReport.Step] = []
    }

    private static func outcome(
        _ verdict: Verdict,
        of name: DomainName,
        _ view: View,
        _ set: RecordSet?
    ) -> Outcome {
        switch verdict {
        case .answer:
            return Outcome(
                verdict: .answer,
                rcode: "NOERROR",
                answers: answers(set, of: name)
            )
        case .alias(_, let target):
            return Outcome(
                verdict: .alias,
                rcode: "NOERROR",
                answers: answers(set, of: name),
                steps: [.init("alias", "the search continues at \(target)")]
            )
        case .synthetic(let synthetic):
            return Outcome(
                verdict: .answer,
                rcode: "NOERROR",
                answers: ["\(owner(name)) \(text(synthetic, view))"]
            )
        case .noData:
            return Outcome(verdict: .noData, rcode: "NOERROR")
        case .nxDomain:
            return Outcome(verdict: .nxDomain, rcode: "NXDOMAIN")
        case .refuse(.internalSandbox), .refuse(.unknown):
            return Outcome(verdict: .refused, rcode: "SERVFAIL")
        case .refuse(.transfer), .refuse(.otherZone):
            return Outcome(verdict: .refused, rcode: "REFUSED")
        case .refuse(.obsoleteType):
            return Outcome(verdict: .refused, rcode: "NOTIMP")
        case .forward(let group) where group.upstreams.isEmpty:
            return Outcome(
                verdict: .noUpstream,
                rcode: "SERVFAIL",
                steps: [.init("forwarding", "no upstream is configured")]
            )
        case .forward(let group), .supplement(let group):
            let exception = if case .supplement = verdict { ", but never NXDOMAIN" } else { "" }
            let list = group.upstreams.map(text).joined(separator: ", then ")
            return Outcome(
                verdict: .forward,
                rcode: "as the upstream says" + exception,
                steps: [.init("forwarding", "asked: \(list)")]
            )
        }
    }

    private static func text(_ upstream: Upstream) -> String {
        let server = upstream.address.text(scope: upstream.scope, omitting: nil)
        return switch upstream.source {
        case .host: server
        case .sandbox(let name):
            upstream.stub.map {
                "\($0.address.text(scope: $0.scope, omitting: nil)) while the traffic of \(name) leaves by the host"
                    + ($0.address == upstream.address ? "" : ", else \(server) from inside")
            } ?? "\(server) from inside \(name)"
        }
    }

    /// The record set that these search steps found.
    private static func records(
        _ steps: [SearchStep],
        _ type: RecordType,
        _ verdict: Verdict,
        _ view: View,
        _ registry: borrowing Registry
    ) -> RecordSet? {
        // The search goes on after a network that has the name, for one of the client's own stack.
        var source: DomainName?
        if case .answer(let handle) = verdict, case .network(let index) = handle.table {
            source = view.networks[index].name
        }
        var records: NameRecords?
        var chosen = type
        for step in steps {
            switch step {
            case .lookedUp(let name, let network, found: true) where source ?? network == network:
                records = registry.records(of: name, in: network)
            case .zone(let name, found: true), .apex(let name):
                records = registry.zone.names[name]
            case .extraHost(let name, let hosts):
                records = hosts.records(of: name, ttl: registry.policy.taskTTL)
            case .chose(let type, _): chosen = type
            default: break
            }
        }
        if case .answer(let handle) = verdict { chosen = RecordType(handle.set.type) }
        return records?.sets(for: view).first { $0.storedType == chosen }
    }

    private static func answers(_ set: RecordSet?, of name: DomainName) -> [String] {
        guard let set else { return [] }
        return set.data.map { "\(owner(name)) \(set.ttl) IN \(set.type) \($0.text(as: set.type))" }
    }

    private static func owner(_ name: DomainName) -> String {
        name.isRoot ? "." : "\(name)."
    }

    /// The text of a generated record, without its owner name.
    private static func text(_ synthetic: Synthetic, _ view: View) -> String {
        let negative = view.negativeTTL
        switch synthetic {
        case .loopback(let type): return "3600 IN \(type) \(type == .a ? "127.0.0.1" : "::1")"
        case .loopbackPointer: return "3600 IN PTR localhost."
        case .networkSOA(let index):
            let zone = view.networks[index].name
            return "\(negative) IN SOA ns.\(zone). hostmaster.\(zone). 1 60 30 3600 \(negative)"
        case .networkNS(let index):
            return "\(negative) IN NS ns.\(view.networks[index].name)."
        case .resolverAddress:
            let type = if case .v4 = view.resolverAddress { "A" } else { "AAAA" }
            return "\(negative) IN \(type) \(view.resolverAddress)"
        case .minimalAny: return "3600 IN HINFO \"RFC8482\" \"\""
        }
    }

    /// The endpoints that provide the name's records, with owner and age.
    private static func recordsBehind(
        _ name: DomainName,
        _ view: View,
        _ state: borrowing ControlState
    ) -> [ExplainReport.Step] {
        for network in view.networks.map({ $0.name }) {
            let relative = name.relative(to: network) ?? name
            let own = Set([relative, name]).sorted().flatMap {
                Reports.records(of: $0, in: network, state)
            }
            if own.isEmpty { continue }
            return own.prefix(recordsShownMax).map { record in
                let marks =
                    (record.path == .own ? "" : ", by \(record.path.rawValue)")
                    + (record.isDrained ? ", drained" : "")
                    + (record.isOverruled
                        ? ", not answered: the service has other addresses" : "")
                let health = record.health.map {
                    ($0.isFailing ? ", failing" : "") + ", last check: \($0.output)"
                }
                let source = record.endpoint.map { "endpoint \($0)" } ?? "a zone file"
                return .init(
                    "record",
                    "\(record.type) \(record.value) from \(source) of node \(record.owner), "
                        + "\(record.ageSeconds) s old\(marks)\(health ?? "")"
                )
            }
        }
        return []
    }

    private static let aliasesShownMax = 8
    /// Maximum records, to keep an explanation readable.
    static let recordsShownMax = 50
}
