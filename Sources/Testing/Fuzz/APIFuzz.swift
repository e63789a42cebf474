import HTTPAPI
import JSONWire
import Names

/// One request to the local API: the method and target on the first line, then the body.
func fuzzAPI(_ bytes: [UInt8]) {
    let halves = bytes.split(separator: 10, maxSplits: 1, omittingEmptySubsequences: false)
    let words = halves[0].split(separator: 32, maxSplits: 1, omittingEmptySubsequences: false)
    guard words.count == 2 else { return }
    let method = String(decoding: words[0], as: UTF8.self)
    let target = String(decoding: words[1], as: UTF8.self)
    let body = halves.count == 2 ? Array(halves[1]) : []
    guard let request = APIRequest(method: method, target: target, body: body) else { return }
    invariant(
        APIRequest(method: method, target: request.target, body: body) == request,
        "a target is read back: \(request.target)"
    )
    do throws(RouteError) {
        check(try WaggleRoute(request))
    } catch {
        let response = error.response
        invariant([400, 404, 405].contains(response.status), "\(response.status)")
        let document = try? JSONValue(parsing: response.body)
        invariant(document?["message"]?.stringValue != nil, "a failure has a message")
    }
}

/// The values of a request are the same after encoding and decoding.
private func check(_ route: WaggleRoute) {
    switch route {
    case .addSandbox(let sandbox, _):
        invariant((try? SandboxRequest(sandbox.json)) == sandbox, "\(sandbox)")
    case .addEndpoints(let endpoints, _, _):
        for endpoint in endpoints {
            invariant((try? EndpointRequest(endpoint.json)) == endpoint, "\(endpoint)")
        }
    case .attachNetwork(let network):
        invariant((try? NetworkAttach(network.json)) == network, "\(network)")
    default:
        break
    }
}
