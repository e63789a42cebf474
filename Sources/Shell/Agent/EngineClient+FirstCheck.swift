package import JSONWire

extension EngineClient {
    /// Nanoseconds, as the engine counts.
    private static let startInterval = 2_000_000_000
    private static let defaultInterval = 30_000_000_000

    /// The body of a container whose health is checked within seconds of its start, whatever its interval.
    ///
    /// Engines before Docker 25 ignore that. A check that never passes is unhealthy as early as before.
    package func checkingEarly(_ body: JSONValue) async throws -> JSONValue {
        let inherited = try await configuration(of: body["Image"]?.stringValue ?? "")["Healthcheck"]
        let checks = [body["Healthcheck"], inherited]
        func time(_ key: String) -> Int? {
            checks.compactMap { $0?[key]?.intValue }.first { $0 > 0 }
        }
        let interval = time("Interval") ?? Self.defaultInterval
        guard checks.contains(where: { $0?["Test"]?.arrayValue?.isEmpty == false }),
            time("StartInterval") == nil, interval > Self.startInterval
        else { return body }
        var check = body["Healthcheck"] ?? [:]
        check["StartInterval"] = .integer(Self.startInterval)
        check["StartPeriod"] = .integer(time("StartPeriod") ?? interval)
        var new = body
        new["Healthcheck"] = check
        return new
    }
}
