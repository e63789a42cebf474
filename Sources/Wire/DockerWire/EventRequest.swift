import JSONWire
package import SwarmCore

/// Which events a client of `docker events` wants.
package struct EventRequest: Sendable {
    /// Earlier events are sent first; nil for new ones only.
    package let since: Timestamp?
    /// The reply ends then; nil for never.
    package let until: Timestamp?
    private let filters: Filters

    init(_ request: DockerRequest) throws(DockerFault) {
        since = try request.time("since")
        until = try request.time("until")
        if let since, let until, since > until {
            throw DockerFault(
                400,
                "`since` time (\(since.text)) cannot be after `until` time (\(until.text))"
            )
        }
        // Engines ignore unknown keys here, and clients rely on that.
        filters = try Filters(request, allowed: nil)
    }

    /// The values of the filter `container`.
    package var containers: [String] { filters.values("container") }

    /// The line of the reply; nil if the client does not want the event.
    package func line(for event: SwarmEvent) -> [UInt8]? {
        if let since, event.time < since { return nil }
        if let until, event.time > until { return nil }
        guard filters.admits("scope", { $0 == event.scope }),
            filters.admits("type", { $0 == event.kind }),
            filters.admits("event", { $0 == event.action.rawValue })
        else { return nil }
        // An event of another kind of object has no such name.
        for kind in Self.kinds {
            let isWanted = filters.admits(kind) { text in
                kind == event.kind && (event.id.hasPrefix(text) || event.name.hasPrefix(text))
            }
            if !isWanted { return nil }
        }
        var labels = Labels()
        for (name, value) in event.attributes { labels[name] = value }
        guard filters.admits(labels: labels) else { return nil }
        return event.json.bytes + [0x0a]
    }

    private static let kinds = [
        "config", "container", "daemon", "image", "network", "node", "plugin", "secret", "service",
        "volume",
    ]
}

/// The content type of a stream of events; clients choose it since API 1.52.
package enum EventFormat: String, Sendable {
    case json = "application/json"
    case lines = "application/jsonl"
    case delimited = "application/x-ndjson"
    case sequence = "application/json-seq"

    /// The first known type in the header `Accept`.
    package init(accept: String?, _ version: DockerVersion) {
        let wanted = (accept ?? "").split { ",; ".contains($0) }.compactMap {
            Self(rawValue: String($0))
        }
        self = version < DockerVersion(major: 1, minor: 52) ? .json : wanted.first ?? .json
    }

    /// What precedes each event (RFC 7464).
    package var separator: [UInt8] { self == .sequence ? [0x1e] : [] }
}

extension Timestamp {
    fileprivate var text: String { RFC3339.text(nanoseconds: nanoseconds, isFixed: true) }
}
