import JSONWire

extension EngineSettings {
    /// The only driver of dockerd that lets a log grow without limit.
    private static let unlimitedDriver = "json-file"

    /// A container's body with a log of 5 files of 20 MB, unless its service or the engine sets a limit.
    func rotatingLogs(of body: JSONValue) -> JSONValue {
        let own = body["HostConfig"]?["LogConfig"]
        var options = own?["Config"] ?? [:]
        // The engine's options count only for its default driver.
        let isLimited =
            options["max-size"] != nil || limitsLogs && logDriver == Self.unlimitedDriver
        guard own?["Type"]?.stringValue ?? logDriver == Self.unlimitedDriver, !isLimited else {
            return body
        }
        options["max-size"] = "20m"
        options["max-file"] = options["max-file"] ?? "5"
        var body = body
        body["HostConfig"]?["LogConfig"] = [
            "Type": .string(Self.unlimitedDriver), "Config": options,
        ]
        return body
    }
}
