import FoundationEssentials
import JSONWire

/// Named volumes, which are real directories below `volumeFolder`.
extension EngineState {
    func volume(_ request: EngineRequest) -> EngineAnswer {
        let all = ((try? FileManager.default.contentsOfDirectory(atPath: volumeFolder)) ?? [])
            .sorted()
        let unused = all.filter { name in !containers.values.contains { $0.volumes.contains(name) }
        }
        switch (request.method, request.path.dropFirst().first) {
        case ("GET", nil):
            return .json(
                200,
                [
                    "Volumes": .array(
                        (request.filter("dangling").isEmpty ? all : unused).map(describe)
                    )
                ]
            )
        case ("GET", let name?) where all.contains(name): return .json(200, describe(name))
        case ("POST", "create"):
            let name = (try? JSONValue(parsing: request.body))?["Name"]?.stringValue ?? ""
            createVolume(name)
            return .json(201, describe(name))
        case ("POST", "prune"):
            unused.forEach(removeVolume)
            return .json(200, ["VolumesDeleted": .strings(unused)])
        case ("DELETE", let name?) where all.contains(name):
            guard unused.contains(name) else { return .failure(409, "volume is in use") }
            removeVolume(name)
            return .empty(204)
        default: return .failure(404, "no such volume")
        }
    }

    /// The directory that containers see.
    package func contents(ofVolume name: String) -> String { "\(volumeFolder)/\(name)/_data" }

    func createVolume(_ name: String) {
        guard volumeFolder != "", !name.contains("/") else { return }
        try? FileManager.default.createDirectory(
            atPath: contents(ofVolume: name),
            withIntermediateDirectories: true
        )
    }

    private func removeVolume(_ name: String) {
        try? FileManager.default.removeItem(atPath: "\(volumeFolder)/\(name)")
    }

    private func describe(_ name: String) -> JSONValue {
        ["Name": .string(name), "Driver": "local", "Mountpoint": .string(contents(ofVolume: name))]
    }
}

extension EngineState.Container {
    var volumes: [String] {
        (body["HostConfig"]?["Mounts"]?.arrayValue ?? []).filter { $0["Type"] == "volume" }
            .compactMap { $0["Source"]?.stringValue }
    }
}
