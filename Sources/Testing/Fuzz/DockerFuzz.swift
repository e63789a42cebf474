import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore

/// A request to the Docker Engine API: a method, a space and a target on the first line, the body
/// behind it.
///
/// It meets a swarm with a network and a service, whose lists can be shown afterwards.
func fuzzDocker(_ bytes: [UInt8]) {
    let line = bytes.prefix { $0 != 0x0a }
    let words = String(decoding: line, as: UTF8.self).split(separator: " ")
    guard words.count == 2 else { return }
    let body = Array(bytes.dropFirst(line.count + 1))
    do {
        var swarm = try ModelSwarm(start: Timestamp(nanoseconds: 1_795_422_474_000_000_000))
        _ = try swarm.answer("POST", "networks/create", #"{"Name":"net","Driver":"overlay"}"#)
        let service = #"{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"a:1"}}}"#
        _ = try swarm.answer("POST", "services/create", service)
        let reply = try swarm.answer(String(words[0]), String(words[1]), body)
        if let reply, reply.status >= 400 {
            invariant(reply.json?["message"]?.stringValue?.isEmpty == false, "no reason is given")
        }
        for list in ["services", "networks", "tasks", "nodes", "secrets", "configs"] {
            let shown = try swarm.answer("GET", list, "")
            invariant(shown?.json?.arrayValue != nil, "\(list) cannot be shown")
        }
    } catch {
        fatalError("the swarm failed: \(error)")
    }
}

extension ModelSwarm {
    /// Nil if it is no request of the API.
    fileprivate mutating func answer(
        _ method: String,
        _ target: String,
        _ body: String
    ) throws -> DockerReply? {
        try answer(method, target, Array(body.utf8))
    }

    fileprivate mutating func answer(
        _ method: String,
        _ target: String,
        _ body: [UInt8]
    ) throws -> DockerReply? {
        let parts = target.split(separator: "?", maxSplits: 1)
        let query = parts.count > 1 ? parts[1].split(separator: "&") : []
        let request = try? DockerRequest(
            method: method,
            path: (parts.first ?? "").split(separator: "/").map { String($0) },
            query: query.map { pair in
                let words = pair.split(
                    separator: "=",
                    maxSplits: 1,
                    omittingEmptySubsequences: false
                )
                return (String(words[0]), words.count > 1 ? String(words[1]) : "")
            },
            contentType: body.isEmpty ? "" : "application/json",
            body: body
        )
        return try request.map { try reply(to: $0) }
    }
}
