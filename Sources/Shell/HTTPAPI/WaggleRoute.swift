package import Base
package import JSONWire
package import Names

/// A request to `/waggle/v1` with validated parameters and body.
///
/// docs/reference/api.md lists the routes; this type is their only definition in code.
package enum WaggleRoute: Sendable, Hashable {
    case status(watch: UInt64?)
    case top
    case sandboxes(watch: UInt64?)
    case endpoints(network: String?, watch: UInt64?)
    case networks(watch: UInt64?)
    case network(name: String, watch: UInt64?)
    case records(network: String?, name: String? = nil, watch: UInt64?)
    /// `type` is the mnemonic as given, "A" by default.
    case explain(name: String, type: String, sandbox: String)
    case addSandbox(SandboxRequest, mayReplace: Bool = false)
    case removeSandbox(name: String)
    /// `isList` is whether the body was an array, so that the response contains a list of ids.
    case addEndpoints([EndpointRequest], isList: Bool, mayReplace: Bool = false)
    case removeEndpoint(id: String)
    case drainEndpoint(id: String)
    case undrainEndpoint(id: String)
    case renewEndpoint(id: String)
    case attachNetwork(NetworkAttach)
    case detachNetwork(name: String)
    /// Flushes the cached replies for a name and its subdomains, or for all names if it is nil.
    case flush(name: DomainName?)
    /// Compares all names with the gossip cluster's tables at once.
    case audit
    case gossip(GossipRoute)

    /// The prefix of all paths.
    package static let prefix = ["waggle", "v1"]
    /// Maximum endpoints in one request.
    package static let endpointCountMax = 1_000_000

    /// Throws: `RouteError`, which contains the response.
    package init(_ request: APIRequest) throws(RouteError) {
        guard request.path.starts(with: Self.prefix) else { throw .notFound(request.path) }
        let path = Array(request.path.dropFirst(Self.prefix.count))
        switch path.count {
        case 1: self = try Self.collection(path[0], request)
        case 2: self = try Self.item(path[0], path[1], request)
        case 3: self = try Self.verb(path, request)
        default: throw .notFound(request.path)
        }
    }

    private static func collection(
        _ name: String,
        _ request: APIRequest
    ) throws(RouteError) -> WaggleRoute {
        switch (name, request.method) {
        case ("status", "GET"): return .status(watch: try Parameters(request, []).watch)
        case ("top", "GET"):
            _ = try Parameters(request, [], watchable: false)
            return .top
        case ("sandboxes", "GET"): return .sandboxes(watch: try Parameters(request, []).watch)
        case ("networks", "GET"): return .networks(watch: try Parameters(request, []).watch)
        case ("endpoints", "GET"):
            let parameters = try Parameters(request, ["network"])
            return .endpoints(network: parameters["network"], watch: parameters.watch)
        case ("records", "GET"):
            let parameters = try Parameters(request, ["network", "name"])
            return .records(
                network: parameters["network"],
                name: parameters["name"],
                watch: parameters.watch
            )
        case ("explain", "GET"):
            let parameters = try Parameters(request, ["name", "type", "sandbox"], watchable: false)
            return .explain(
                name: try parameters.required("name"),
                type: parameters["type"] ?? "A",
                sandbox: try parameters.required("sandbox")
            )
        case ("sandboxes", "POST"):
            let (body, mayReplace) = try addition(request)
            return .addSandbox(
                try checked { () throws(FieldError) in try SandboxRequest(body) },
                mayReplace: mayReplace
            )
        case ("networks", "POST"):
            let body = try body(request)
            return .attachNetwork(try checked { () throws(FieldError) in try NetworkAttach(body) })
        case ("endpoints", "POST"): return try addEndpoints(request)
        case ("flush", "POST"): return .flush(name: try flushedName(request))
        case ("members", "GET"):
            let parameters = try Parameters(request, ["all"])
            let isAll = try parameters.flag("all")
            return .gossip(.members(isAll: isAll, watch: parameters.watch))
        case ("keys", "GET"):
            _ = try Parameters(request, [], watchable: false)
            return .gossip(.keys)
        case ("join-token", "GET"):
            _ = try Parameters(request, [], watchable: false)
            return .gossip(.invitation)
        case ("keys", "POST"):
            let body = try body(request)
            return .gossip(
                .addKey(try checked { () throws(FieldError) in try GossipRoute.key(body) })
            )
        case ("join", "POST"):
            let body = try body(request)
            return .gossip(
                .join(try checked { () throws(FieldError) in try GossipRoute.Join(body) })
            )
        case ("leave", "POST"):
            let body = request.body.isEmpty ? [:] : try body(request)
            try checked { () throws(FieldError) in try GossipRoute.checkLeave(body) }
            return .gossip(.leave)
        case ("audit", "POST"):
            _ = try Parameters(request, [], watchable: false)
            return .audit
        case ("keys", _): throw .method(request.method, allowed: ["GET", "HEAD", "POST"])
        case ("members", _), ("join-token", _):
            throw .method(request.method, allowed: ["GET", "HEAD"])
        case ("join", _), ("leave", _), ("audit", _), ("flush", _):
            throw .method(request.method, allowed: ["POST"])
        case ("sandboxes", _), ("networks", _), ("endpoints", _):
            throw .method(request.method, allowed: ["GET", "HEAD", "POST"])
        case ("status", _), ("records", _), ("explain", _), ("top", _):
            throw .method(request.method, allowed: ["GET", "HEAD"])
        default: throw .notFound(request.path)
        }
    }

    /// The name in the body of `POST flush`; nil without a body or a name.
    private static func flushedName(_ request: APIRequest) throws(RouteError) -> DomainName? {
        if request.body.isEmpty {
            _ = try Parameters(request, [], watchable: false)
            return nil
        }
        let body = try body(request)
        return try checked { () throws(FieldError) in
            var reader = try ObjectReader(body)
            let name = try reader.parsed("name", as: "a domain name") { try? DomainName(typed: $0) }
            try reader.finish()
            return name
        }
    }

    private static func item(
        _ collection: String,
        _ name: String,
        _ request: APIRequest
    ) throws(RouteError) -> WaggleRoute {
        guard ["sandboxes", "networks", "endpoints", "members", "keys"].contains(collection) else {
            throw .notFound(request.path)
        }
        if collection == "networks", request.method == "GET" {
            return .network(name: name, watch: try Parameters(request, []).watch)
        }
        if collection == "networks", request.method != "DELETE" {
            throw .method(request.method, allowed: ["GET", "HEAD", "DELETE"])
        }
        guard request.method == "DELETE" else { throw .method(request.method, allowed: ["DELETE"]) }
        _ = try Parameters(request, [], watchable: false)
        return switch collection {
        case "sandboxes": .removeSandbox(name: name)
        case "networks": .detachNetwork(name: name)
        case "members": .gossip(.forget(name))
        case "keys": .gossip(.removeKey(name))
        default: .removeEndpoint(id: name)
        }
    }

    private static func verb(
        _ path: [String],
        _ request: APIRequest
    ) throws(RouteError) -> WaggleRoute {
        let route: WaggleRoute
        switch (path[0], path[2]) {
        case ("endpoints", "drain"): route = .drainEndpoint(id: path[1])
        case ("endpoints", "undrain"): route = .undrainEndpoint(id: path[1])
        case ("endpoints", "renew"): route = .renewEndpoint(id: path[1])
        case ("keys", "use"): route = .gossip(.useKey(path[1]))
        default: throw .notFound(request.path)
        }
        guard request.method == "POST" else { throw .method(request.method, allowed: ["POST"]) }
        _ = try Parameters(request, [], watchable: false)
        return route
    }

    private static func addEndpoints(_ request: APIRequest) throws(RouteError) -> WaggleRoute {
        let (body, mayReplace) = try addition(request)
        guard case .array(let elements) = body else {
            let one = try checked { () throws(FieldError) in try EndpointRequest(body) }
            return .addEndpoints([one], isList: false, mayReplace: mayReplace)
        }
        return .addEndpoints(
            try checked { () throws(FieldError) in try Self.endpoints(elements) },
            isList: true,
            mayReplace: mayReplace
        )
    }

    /// Reads an array of endpoints; errors have paths such as `[3].ip`.
    ///
    /// Throws: `FieldError` for the first invalid element, or if there are too many.
    package static func endpoints(
        _ elements: [JSONValue]
    ) throws(FieldError) -> [EndpointRequest] {
        guard elements.count <= endpointCountMax else {
            throw FieldError(
                path: "",
                .wrong(
                    found: "\(elements.count) endpoints",
                    allowed: "at most \(endpointCountMax)"
                )
            )
        }
        var endpoints: [EndpointRequest] = []
        endpoints.reserveCapacity(elements.count)
        for (index, element) in elements.enumerated() {
            endpoints.append(try EndpointRequest(element, path: "[\(index)]"))
        }
        return endpoints
    }

    /// The body of a request that adds something, and its parameter `replace`.
    private static func addition(
        _ request: APIRequest
    ) throws(RouteError) -> (JSONValue, mayReplace: Bool) {
        let mayReplace = try Parameters(request, ["replace"], watchable: false).flag("replace")
        return (try body(request, parameters: ["replace"]), mayReplace)
    }

    private static func body(
        _ request: APIRequest,
        parameters: [String] = []
    ) throws(RouteError) -> JSONValue {
        _ = try Parameters(request, parameters, watchable: false)
        do {
            return try JSONValue(
                parsing: request.body,
                limits: JSONLimits(bytesMax: APILimits.bodyBytesMaxDefault, depthMax: 8)
            )
        } catch {
            throw .body(error)
        }
    }

    private static func checked<Value>(
        _ read: () throws(FieldError) -> Value
    ) throws(RouteError) -> Value {
        do { return try read() } catch { throw .field(error) }
    }
}

/// Reason why a request matches no route, with its response.
package enum RouteError: Error, Hashable, Sendable {
    case notFound([String])
    case method(String, allowed: [String])
    case body(JSONError)
    case field(FieldError)
    case parameterUnknown(String, allowed: [String])
    case parameterTwice(String)
    case parameterMissing(String)
    /// The invalid value of `watch`.
    case watch(String)

    /// 400, 404 or 405 with `{"message": ...}`.
    package var response: APIResponse {
        switch self {
        case .notFound(let path):
            return .failure(
                404,
                "no route /\(path.joined(separator: "/")); see docs/reference/api.md"
            )
        case .method(let method, let allowed):
            var response = APIResponse.failure(
                405,
                "method \(method) is not allowed; use \(allowed.joined(separator: ", "))"
            )
            response.headers.append(.init("Allow", allowed.joined(separator: ", ")))
            return response
        case .body(let error): return .failure(400, "the body is not valid JSON: \(error)")
        case .field(let error): return .failure(400, error.description)
        case .parameterUnknown(let name, let allowed):
            let list = allowed.isEmpty ? "none" : allowed.joined(separator: ", ")
            return .failure(400, "query: unknown parameter \(name); expected one of \(list)")
        case .parameterTwice(let name):
            return .failure(400, "query: \(name) is given more than once")
        case .parameterMissing(let name):
            return .failure(400, "query: \(name) is missing; add \(name)=VALUE")
        case .watch(let text):
            return .failure(
                400,
                "query: watch is \"\(text)\"; expected an integer of 0 or more"
            )
        }
    }
}

/// The query parameters of a request; unknown and duplicate ones are errors.
private struct Parameters {
    let watch: UInt64?
    private let given: [APIRequest.Parameter]

    init(
        _ request: APIRequest,
        _ names: [String],
        watchable: Bool = true
    ) throws(RouteError) {
        let allowed = watchable ? names + ["watch"] : names
        given = request.query
        for (index, parameter) in given.enumerated() {
            guard allowed.contains(parameter.name) else {
                throw .parameterUnknown(parameter.name, allowed: allowed)
            }
            if given[..<index].contains(where: { $0.name == parameter.name }) {
                throw .parameterTwice(parameter.name)
            }
        }
        guard let text = given.first(where: { $0.name == "watch" })?.value else {
            watch = nil
            return
        }
        guard let index = UInt64(text) else { throw .watch(text) }
        watch = index
    }

    /// The value; nil if it is missing or empty.
    subscript(name: String) -> String? {
        guard let value = given.first(where: { $0.name == name })?.value, !value.isEmpty else {
            return nil
        }
        return value
    }

    /// Reads `true` or `false`; false if it is missing.
    func flag(_ name: String) throws(RouteError) -> Bool {
        switch self[name] {
        case nil, "false": return false
        case "true": return true
        case let text?:
            let found = JSONValue.string(text).shown
            throw .field(FieldError(path: name, .wrong(found: found, allowed: "true or false")))
        }
    }

    func required(_ name: String) throws(RouteError) -> String {
        guard let value = self[name] else { throw .parameterMissing(name) }
        return value
    }
}
