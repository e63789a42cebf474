import JSONWire

/// The project's volumes, secrets and configs.
extension ProjectMapping {
    struct Volume {
        enum Place {
            /// The swarm knows its node, and can move it.
            case home
            /// It stands for a folder, a disk or a plugin of this node.
            case here
            case server
        }

        let name: String
        let place: Place
    }

    enum File {
        /// The managers keep it; with the owner and mode that it has by default.
        case stored(JSONValue)
        /// A swarm cannot store it, so it is a bind mount, as in Compose.
        case mounted(path: String)
    }

    /// A swarm stores only smaller secrets, and no empty ones.
    private static let storedSizes = 1..<512_000

    func mapVolume(_ key: String, _ keys: Keys) {
        let name = keys["name"].text
        var volume = keys.copy("name", "driver", "driver_opts", "labels").mappingTexts(\.asTemplate)
        var (driver, options) = (keys["driver"].text, keys["driver_opts"])
        var isRemote = ["nfs", "nfs4", "cifs", "smb3", "ceph"].contains((options?["type"]).text)
        if keys["external"].isSet {
            let existing = around.volumes[name]
            // A node would create an empty one.
            if existing == .none,
                !around.services.contains(where: {
                    $0.mounts("volume").contains { $0.source == name }
                })
            {
                keys.tell(
                    .obstacle,
                    "external",
                    "this node has no volume \(name); correct the name, or run 'docker volume create \(name)'"
                )
            }
            (driver, options, isRemote) = ((existing?["Driver"]).text, existing?["Options"], false)
            volume = ["name": .string(name), "external": true]
        } else if driver == "", options.isSet {
            // Without a driver, `docker stack deploy` may drop the options.
            volume["driver"] = "local"
        }
        let isPlain = ["", "local"].contains(driver) && !options.isSet
        volumes[key] = Volume(name: name, place: isRemote ? .server : isPlain ? .home : .here)
        stack.set(["volumes", key], to: volume)
    }

    func mapFile(_ key: String, _ keys: Keys, in section: String) {
        var file = keys.copy("labels")
        let name = keys["name"]
        files[[section, key]] = .stored([:])
        if keys["external"].isSet {
            return stack.set([section, key], to: ["name": name ?? .string(key), "external": true])
        }
        if let path = keys["file"]?.stringValue {
            file["file"] = .string(path)
            switch around.paths[path] ?? .missing {
            case .missing: keys.tell(.obstacle, "file", "\(path) does not exist; create it")
            case .file(Self.storedSizes, let user, let group, let mode):
                files[[section, key]] = .stored([
                    "uid": .string("\(user)"), "gid": .string("\(group)"), "mode": .integer(mode),
                ])
            case .file, .other:
                files[[section, key]] = .mounted(path: path)
                return
            }
        } else {
            let (variable, content) = (keys["environment"]?.stringValue, keys["content"].text)
            let text = variable.map { around.variables?[$0] ?? "" } ?? content
            if !Self.storedSizes.contains(text.utf8.count),
                variable == nil || around.variables != nil
            {
                keys.tell(
                    .refusal,
                    variable == nil ? "content" : "environment",
                    "a swarm stores from 1 byte to 500 KB; set \(variable.map { "\($0) in the project's own .env or by --env-file" } ?? "a value"), or use a file"
                )
            }
            let path = "\(around.options.scratch)/\(section).\(key.replacingText("/", by: "-"))"
            contents.append((path, text))
            file["file"] = .string(path)
        }
        if let fault = "\(project.name)_\(key)".nameFault { keys.tell(.refusal, "", fault) }
        file.set(["labels", "waggle.update"], to: "rolling")
        stack.set([section, key], to: file)
    }
}
