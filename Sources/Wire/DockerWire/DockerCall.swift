import JSONWire
import SwarmCore

/// One request with everything that its answer depends on.
///
/// Extensions answer the routes, a file for each kind of object.
struct DockerCall {
    let request: DockerRequest
    let state: ClusterState
    let node: DockerNode
    let seed: DockerSeed

    /// The segments after the first one.
    var rest: ArraySlice<String> { request.path.dropFirst() }

    /// The version of an object that an update names.
    func version(of kind: String) throws(DockerFault) -> Version {
        let text = request.parameter("version") ?? ""
        guard let raw = UInt64(text) else {
            throw DockerFault(
                400,
                "invalid \(kind) version '\(text)': strconv.ParseUint: parsing \"\(text)\": "
                    + "invalid syntax"
            )
        }
        return Version(raw)
    }

    /// Finds an object by its id, then by its name, then by the beginning of its id.
    ///
    /// Throws: `DockerFault` if there is none, or if there are several.
    func find<Object>(
        _ kind: String,
        _ text: String,
        id: (String) -> Object?,
        named: (String) -> [Object],
        prefix: (String) -> [Object]
    ) throws(DockerFault) -> Object {
        if let object = id(text) { return object }
        for found in [named(text), prefix(text)] {
            if found.count > 1 {
                throw DockerFault(
                    400,
                    "\(kind) \(text) is ambiguous (\(found.count) matches found)"
                )
            }
            if let object = found.first { return object }
        }
        throw .missing(kind, text)
    }

    func findService(_ text: String) throws(DockerFault) -> Service {
        try find(
            "service",
            text,
            id: { ServiceID($0).flatMap { state.service($0) }.flatMap { $0.isShown ? $0 : nil } },
            named: { state.service(named: $0).map { [$0] } ?? [] },
            prefix: { text in
                ServiceID(text).map { state.services(prefix: $0).filter(\.isShown) } ?? []
            }
        )
    }

    func findNode(_ text: String) throws(DockerFault) -> Node {
        try find(
            "node",
            text,
            id: { NodeID($0).flatMap { state.node($0) } },
            named: { state.nodes(named: $0) },
            prefix: { NodeID($0).map { state.nodes(prefix: $0) } ?? [] }
        )
    }

    func findTask(_ text: String) throws(DockerFault) -> SwarmTask {
        try find(
            "task",
            text,
            id: { TaskID($0).flatMap { state.task($0) }.flatMap { isShown($0) ? $0 : nil } },
            named: { text in
                guard let name = TaskName(text), case .place = name else { return [] }
                return name.task(in: state).map { [$0] } ?? []
            },
            prefix: { text in
                TaskID(text).map { state.tasks(prefix: $0).filter { isShown($0) } } ?? []
            }
        )
    }

    /// Hides the ended tasks of removed services.
    ///
    /// Docker removes them with their containers. A client that sees one waits for its end for
    /// ever.
    func isShown(_ task: SwarmTask) -> Bool {
        guard task.observed.isTerminal, let service = task.service else { return true }
        return state.find(service).map { $0.value.isShown } ?? false
    }

    /// The reply for the outcome of a single command.
    static func reply(
        _ outcomes: [Outcome],
        or success: DockerReply,
        _ fault: (Rejection) -> DockerFault = { DockerFault($0) }
    ) -> DockerReply {
        guard let rejection = outcomes.lazy.compactMap(\.rejection).first else { return success }
        return .failure(fault(rejection))
    }
}

extension Service {
    /// Whether the service is not being removed.
    var isShown: Bool { !isPendingDelete }
}
