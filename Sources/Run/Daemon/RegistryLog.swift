import Base
import HTTPAPI
import JSONWire
import LinuxSystem
import Logging
import Names

/// The log of changes by commands: one record per accepted change, replayed at startup.
///
/// docs/reference/files.md describes the file. Objects of the configuration file are not in it;
/// they are read from that file at every start.
struct RegistryLog: ~Copyable {
    static let fileName = "names.log"
    /// The log is rewritten once it exceeds twice its last rewritten size by this many bytes.
    private static let slackBytes = 1 << 20

    /// The time between attempts to rewrite a log that lacks changes.
    private static let retryMilliseconds: UInt64 = 2000

    /// How long changes that no user waits for are collected, so that they share one sync.
    private static let batchMilliseconds: UInt64 = 200

    /// Endpoints written per step of a rewrite.
    private static let stepEndpoints = 2000

    /// What it keeps although the registry does not have it.
    var displaced = DisplacedObjects()
    private var log: LineLog
    private var bytesAfterRewrite = 0
    /// Whether a rewrite could make the log shorter; not while it has only got new endpoints.
    private var hasOutdated = false
    private var rewrite: Rewrite?
    /// Why the log lacks changes that were applied; nil once a rewrite has added them.
    private(set) var problem: SystemError?
    private var lastAttempt = Moment.zero
    /// The records of changes that are applied and not written yet.
    private var pending: [[UInt8]] = []
    /// When to write them.
    private(set) var nextFlush: Moment?

    /// A rewrite in progress.
    private struct Rewrite: ~Copyable {
        var file: LineLog.Replacement
        /// Remaining endpoints, the next one last.
        var endpoints: [String]
        /// Whether a change since its beginning is in neither log.
        var isIncomplete = false
    }
    /// Size of an incomplete record after a crash, which was truncated.
    let tornBytes: Int
    /// Unreadable records; 0 for a log of this version.
    let unreadCount: Int

    /// Opens or creates the log in the state directory and replays it into `saved`.
    init(directory: String, at now: Moment, into saved: inout SavedObjects) throws(SystemError) {
        var replayed = SavedObjects()
        var unreadCount = 0
        let log = try LineLog(directory: directory, name: Self.fileName) { bytes in
            do {
                try Self.replay(bytes, into: &replayed, at: now)
            } catch {
                unreadCount += 1
            }
        }
        saved = replayed
        self.init(log, unreadCount: unreadCount)
    }

    private init(_ log: consuming LineLog, unreadCount: Int) {
        self.unreadCount = unreadCount
        tornBytes = log.tornBytes
        bytesAfterRewrite = log.size
        self.log = log
    }

    /// Gives up a rewrite, whose list of endpoints a reload has made wrong; it begins again when it is due.
    mutating func cancelRewrite() {
        guard rewrite.take() != nil else { return }
        log.discardReplacement()
    }

    /// Writes changes to disk.
    ///
    /// On failure none of them is stored.
    mutating func append(_ changes: [Change]) throws(SystemError) {
        let records = Self.records(changes)
        if records.isEmpty { return }
        try log.append(all: pending + records)
        (pending, nextFlush) = ([], nil)
        for change in changes {
            displaced.take(change)
            if case .addEndpoints = change { continue }
            hasOutdated = true
        }
    }

    /// Writes a change that removes one of `displaced`, and nothing of the registry.
    mutating func removeDisplaced(
        by change: Change,
        beside registry: borrowing Registry
    ) throws(SystemError) {
        guard case .removeSandbox(let name) = change else { return try append([change]) }
        // In the log, a sandbox takes along the endpoints of the file's sandbox with its name.
        try append([change, .addEndpoints(registry.endpoints(ofSandbox: name))])
    }

    /// Notes changes that are applied in any case, for the next `flush`.
    ///
    /// After a crash before that, the daemon derives them again from its containers.
    mutating func appendLater(_ changes: [Change]) {
        // A sandbox of the file that ends may have the name of a displaced one.
        let kept = changes.contains(where: displaced.isRemoved) ? displaced.changes : []
        for change in changes where kept.isEmpty { displaced.take(change) }
        hasOutdated = true
        pending += (changes + kept).compactMap { Self.record($0)?.bytes }
        if nextFlush == nil, !pending.isEmpty {
            nextFlush = Clock.now().advanced(milliseconds: Self.batchMilliseconds)
        }
    }

    /// Writes the changes of `appendLater`; if that fails, a later rewrite adds them.
    mutating func flush(_ logger: Logger) {
        if pending.isEmpty { return }
        defer { (pending, nextFlush) = ([], nil) }
        do throws(SystemError) {
            try log.append(all: pending)
        } catch {
            if problem == nil {
                lastAttempt = Clock.now()
                logger.error(
                    "cannot store a change in the state directory; trying again",
                    metadata: ["error": "\(error)"]
                )
            }
            problem = error
            rewrite?.isIncomplete = true
        }
    }

    /// When to rewrite a log that lacks changes.
    var nextCatchUp: Moment? {
        guard problem != nil, rewrite == nil else { return nil }
        return lastAttempt.advanced(milliseconds: Self.retryMilliseconds)
    }

    /// Whether the log has grown enough to be rewritten.
    var needsRewrite: Bool {
        rewrite == nil && hasOutdated && log.size > 2 * bytesAfterRewrite + Self.slackBytes
    }

    var isBeingRewritten: Bool { rewrite != nil }

    /// Starts a rewrite if the log has grown, or lacks changes.
    mutating func beginRewriteIfDue(_ registry: borrowing Registry, _ logger: Logger) {
        guard needsRewrite || nextCatchUp ?? .distantFuture <= Clock.now() else { return }
        flush(logger)
        do throws(SystemError) {
            try beginRewrite(registry)
        } catch {
            warn(of: error, logger)
        }
    }

    /// Writes the next part of a rewrite, if one has begun.
    mutating func continueRewrite(_ registry: borrowing Registry, _ logger: Logger) {
        do throws(SystemError) {
            try continueRewrite(registry)
        } catch {
            warn(of: error, logger)
        }
    }

    /// Only a warning: the old log stays valid, just longer than necessary.
    private func warn(of error: SystemError, _ logger: Logger) {
        // A log that lacks changes is on the list of problems, and is tried every few seconds.
        if problem != nil { return }
        logger.warning("cannot compact names.log", metadata: ["error": "\(error)"])
    }

    /// Starts to rewrite the log from the current state; `continueRewrite` continues.
    ///
    /// Changes made meanwhile are appended to the old log and then copied to the end of the new
    /// one. Replaying them after the new records gives the same state.
    mutating func beginRewrite(_ registry: borrowing Registry) throws(SystemError) {
        lastAttempt = Clock.now()
        let networks = registry.networks.keys.sorted().compactMap { name -> Change? in
            guard let state = registry.networks[name], state.explicit == .command else {
                return nil
            }
            return .attach(name, subnets: state.declaredSubnets, origin: .command)
        }
        let sandboxes = registry.sandboxes.values.sorted { $0.name < $1.name }
            .map { Change.addSandbox($0) }
        var file = try log.beginReplacement()
        let overlays = registry.discovery.overlays.sorted { $0.key < $1.key }.map {
            Change.setOverlay($0.key, id: $0.value)
        }
        let records = (overlays + networks + sandboxes + displaced.changes).compactMap {
            Self.record($0)?.bytes
        }
        do throws(SystemError) {
            try log.append(records, to: &file)
        } catch {
            log.discardReplacement()
            throw error
        }
        rewrite = Rewrite(file: file, endpoints: registry.endpoints.ids.reversed())
    }

    /// Writes the next part of the new log; on failure the old one stays.
    mutating func continueRewrite(_ registry: borrowing Registry) throws(SystemError) {
        guard var rewrite = rewrite.take() else { return }
        do throws(SystemError) {
            let step = rewrite.endpoints.suffix(Self.stepEndpoints)
            // Skip endpoints removed meanwhile; the old log contains their removal too.
            let endpoints = step.reversed().compactMap { id in
                registry.endpoints[id].flatMap { Self.record(.addEndpoints([$0]))?.bytes }
            }
            rewrite.endpoints.removeLast(step.count)
            try log.append(endpoints, to: &rewrite.file)
            if !rewrite.endpoints.isEmpty {
                self.rewrite = consume rewrite
                return
            }
            try log.append(Self.services(registry), to: &rewrite.file)
            let isIncomplete = rewrite.isIncomplete
            try log.adopt(rewrite.file)
            if !isIncomplete { problem = nil }
            bytesAfterRewrite = log.size
        } catch {
            log.discardReplacement()
            throw error
        }
    }

    /// Records of known services without tasks.
    private static func services(_ registry: borrowing Registry) -> [[UInt8]] {
        registry.networks.keys.sorted().flatMap { name in
            (registry.networks[name]?.emptyServices.keys.sorted() ?? []).map { service -> [UInt8] in
                let record: JSONValue = [
                    "op": "service", "network": .string("\(name)"),
                    "service": .string("\(service)"),
                ]
                return record.bytes
            }
        }
    }

    /// Leaves out the removal of an endpoint that is added again, so that a write that is cut short cannot lose it.
    private static func records(_ changes: [Change]) -> [[UInt8]] {
        var added: Set<String> = []
        for case .addEndpoints(let list) in changes.dropFirst() { added.formUnion(list.map(\.id)) }
        return changes.compactMap { change in
            if case .removeEndpoint(let id) = change, added.contains(id) { return nil }
            return record(change)?.bytes
        }
    }

    /// The record of a change; nil for an object of the configuration file.
    private static func record(_ change: Change) -> JSONValue? {
        switch change {
        case .addSandbox(let sandbox), .replaceSandbox(let sandbox):
            guard sandbox.origin == .command else { return nil }
            var record: JSONValue = [
                "op": "sandbox", "value": RequestMapping.request(sandbox).json,
            ]
            if case .process(_, let startTime, let inode) = sandbox.place {
                record["startTime"] = .integer(startTime)
                record["inode"] = .integer(inode)
            }
            record["service"] = sandbox.owner.map { .string($0.service) }
            record["stack"] = sandbox.owner.map { .string($0.stack) }
            if let text = sandbox.owner?.hosts.text, text != "" {
                record["extraHosts"] = .string(text)
            }
            if sandbox.owner?.hasOwnRoutes == true { record["ownRoutes"] = true }
            if let names = sandbox.owner?.search, !names.isEmpty {
                record["search"] = .strings(names.map { "\($0)" })
            }
            if let names = sandbox.owner?.projectNames, !names.isEmpty {
                record["projectNames"] = .strings(names.map { "\($0)" })
            }
            return record
        case .removeSandbox(let name):
            return ["op": "removeSandbox", "name": .string(name)]
        case .addEndpoints(let list):
            let kept = list.filter { $0.origin == .command }
            guard !kept.isEmpty else { return nil }
            return ["op": "endpoints", "value": .array(kept.map(item))]
        case .removeEndpoint(let id):
            return ["op": "removeEndpoint", "id": .string(id)]
        case .drainEndpoint(let id):
            return ["op": "drain", "id": .string(id)]
        case .undrainEndpoint(let id):
            return ["op": "undrain", "id": .string(id)]
        case .setHealth: return nil
        case .renewEndpoint:
            // Not stored: after a restart every endpoint gets its full TTL again.
            return nil
        case .attach(let name, let subnets, let origin):
            guard origin == .command else { return nil }
            return [
                "op": "attach",
                "value": NetworkAttach(name: "\(name)", subnets: subnets).json,
            ]
        case .setOverlay(let name, let id):
            return ["op": "overlay", "name": .string("\(name)"), "id": .optional(id)]
        case .detach(let name):
            return ["op": "detach", "name": .string("\(name)")]
        }
    }

    private static func item(_ endpoint: Endpoint) -> JSONValue {
        // A request cannot have wildcards, and earlier versions would skip the whole record.
        var request = RequestMapping.request(endpoint)
        request.aliases.removeAll { !NameRule.isName($0) }
        request.taskAliases.removeAll { !NameRule.isName($0) }
        request.check = nil
        var item: JSONValue = ["endpoint": request.json]
        item["check"] = endpoint.check.map { .string("\($0)") }
        item["checkInterval"] = endpoint.check.map { .integer($0.intervalSeconds) }
        item["checkHost"] = endpoint.check?.host.map { .string($0) }
        for (key, names) in [("aliases", endpoint.aliases), ("taskAliases", endpoint.taskAliases)]
        where names.contains(where: \.isWildcard) {
            item[key] = .strings(names.map { "\($0)" })
        }
        if endpoint.drained { item["drained"] = true }
        if endpoint.yieldsToServices { item["yields"] = true }
        if endpoint.isContainer { item["container"] = true }
        if endpoint.isStarting { item["starting"] = true }
        if case .process(_, let startTime) = endpoint.tie {
            item["startTime"] = .integer(startTime)
        }
        return item
    }

    private static func replay(
        _ bytes: [UInt8],
        into saved: inout SavedObjects,
        at now: Moment
    ) throws {
        let record = try JSONValue(parsing: bytes, limits: JSONLimits(bytesMax: 256 << 20))
        let name = record["name"]?.stringValue ?? ""
        let id = record["id"]?.stringValue ?? ""
        switch record["op"]?.stringValue {
        case "sandbox": saved.take(.addSandbox(try sandbox(record)))
        case "removeSandbox": saved.take(.removeSandbox(name))
        case "endpoints":
            guard case .array(let items)? = record["value"] else { throw ReplayError.shape }
            for item in items { saved.take(.addEndpoints([try endpoint(item, at: now)])) }
        case "removeEndpoint": saved.take(.removeEndpoint(id))
        case "drain": saved.take(.drainEndpoint(id))
        case "undrain": saved.take(.undrainEndpoint(id))
        case "attach":
            let attach = try NetworkAttach(record["value"] ?? .null)
            saved.take(RequestMapping.change(attach, origin: .command))
        case "overlay": saved.take(.setOverlay(try DomainName(name), id: record["id"]?.stringValue))
        case "detach": saved.take(.detach(try DomainName(name)))
        case "service":
            guard let network = record["network"]?.stringValue,
                let service = record["service"]?.stringValue
            else { throw ReplayError.shape }
            saved.remember(
                Registry.ServiceKey(
                    network: try DomainName(network),
                    name: try DomainName(service)
                )
            )
        default: throw ReplayError.shape
        }
    }

    private enum ReplayError: Error {
        case shape
    }

    private static func sandbox(_ record: JSONValue) throws -> Sandbox {
        var request = try SandboxRequest(record["value"] ?? .null, isStored: true)
        request.owner = record["service"]?.stringValue.map {
            Sandbox.Owner(service: $0, stack: record["stack"]?.stringValue ?? "")
        }
        func names(_ key: String) -> [DomainName] {
            (record[key]?.arrayValue ?? []).compactMap { try? DomainName($0.stringValue ?? "") }
        }
        request.owner?.projectNames = names("projectNames")
        request.owner?.search = names("search")
        request.owner?.hasOwnRoutes = record["ownRoutes"] == true
        request.owner?.hosts = ExtraHosts(record["extraHosts"]?.stringValue ?? "")
        let place: Sandbox.Place
        switch request.place {
        case .netns(let path): place = .namespace(path: path)
        case .listen(let endpoint): place = .address(endpoint)
        case .pid(let pid):
            guard let startTime = record["startTime"]?.intValue,
                let inode = record["inode"]?.intValue
            else { throw ReplayError.shape }
            place = .process(
                pid: Int32(pid),
                startTime: UInt64(startTime),
                inode: UInt64(inode)
            )
        }
        return RequestMapping.sandbox(request, at: place, origin: .command)
    }

    private static func endpoint(_ item: JSONValue, at now: Moment) throws -> Endpoint {
        let request = try EndpointRequest(item["endpoint"] ?? .null, isStored: true)
        guard let id = request.id else { throw ReplayError.shape }
        let startTime = item["startTime"]?.intValue.map { UInt64($0) }
        var endpoint = try RequestMapping.endpoint(
            request,
            id: id,
            origin: .command,
            startTime: startTime,
            at: now
        )
        func names(_ key: String) throws -> [DomainName]? {
            try item[key]?.arrayValue?.map { try DomainName($0.stringValue ?? "") }
        }
        if let all = try names("aliases") { endpoint.aliases = all }
        if let all = try names("taskAliases") { endpoint.taskAliases = all }
        endpoint.drained = item["drained"] == .bool(true)
        endpoint.yieldsToServices = item["yields"] == .bool(true)
        endpoint.isContainer = item["container"] == .bool(true)
        if let text = item["check"]?.stringValue, let seconds = item["checkInterval"]?.intValue {
            guard EndpointCheck.intervals.contains(seconds) else { throw ReplayError.shape }
            endpoint.check = EndpointCheck(text)
            endpoint.check?.intervalSeconds = seconds
            endpoint.check?.host = item["checkHost"]?.stringValue.flatMap {
                NameRule.isName($0) ? $0 : nil
            }
        }
        endpoint.isStarting = item["starting"] == .bool(true)
        return endpoint
    }
}
