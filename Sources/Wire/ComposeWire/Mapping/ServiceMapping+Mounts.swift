import JSONWire
import SwarmCore

/// What a service mounts.
extension ServiceMapping {
    func mapMounts() {
        for mount in keys.list("volumes") { map(mount) }
        for text in keys["tmpfs"].texts { mapTmpfs(text) }
        if let size = Int(keys["shm_size"].text), !isMounted("/dev/shm") {
            add(["type": "tmpfs", "target": "/dev/shm", "tmpfs": ["size": .integer(size)]])
        }
        for section in ["secrets", "configs"] {
            for use in keys.list(section) { mapFile(use, in: section) }
        }
        let declared = image.map { ($0["Config"]?["Volumes"]).members.map(\.key.asPath) }
        let earlier = old?.mounts("volume").filter { $0.source == ownVolume(at: $0.target).name }
            .map(\.target)
        for target in (declared ?? earlier ?? []).sorted() where !isMounted(target) {
            add(["type": "volume", "target": .string(target), "source": declareVolume(at: target)])
        }
    }

    func pinVolumes(among all: [ServiceMapping]) {
        guard label(ServiceLabel.volumes) == nil,
            json["volumes"].elements.contains(where: {
                $0["type"] == "volume" && shared.volumes[$0["source"].text]?.place != .server
            })
        else { return }
        // Otherwise the swarm would take the second for a new name of the first.
        let hasTwin = all.contains {
            $0 !== self && $0.localVolumes.contains(where: localVolumes.contains)
                && ImageName($0.imageName).repository == ImageName(imageName).repository
                && $0.json["entrypoint"].texts + $0.json["command"].texts == json["entrypoint"]
                    .texts + json["command"].texts
        }
        set(label: ServiceLabel.volumes, to: hasTwin ? "shared" : "pinned")
    }

    private func add(_ mount: JSONValue) {
        json.add(mount.mappingTexts(\.asTemplate), to: ["volumes"])
    }

    private func isMounted(_ target: String) -> Bool {
        json["volumes"].elements.contains { $0["target"].text.asPath == target }
    }

    private func map(_ mount: Keys) {
        var new = mount.copy("type", "source", "target", "read_only")
        let (source, target, bind) = (
            mount["source"].text, mount["target"].text, mount.object("bind")
        )
        mount.skip("consistency")
        if target.first != "/" {
            mount.tell(.refusal, "target", "\(target) is not an absolute path; begin it with /")
        }
        if mount.object("volume")["nocopy"].isSet { new["volume"] = ["nocopy": true] }
        let (relabels, creates) = (bind["selinux"].isSet, bind["create_host_path"]?.boolValue)
        switch mount["type"].text {
        case "bind":
            new.set(["bind", "propagation"], to: bind["propagation"])
            bind.accept("recursive", as: "enabled")
            if relabels, around.engine.hasSELinux {
                bind.tell(
                    .note,
                    "selinux",
                    "a swarm does not relabel; run 'chcon -Rt container_file_t \(source)'"
                )
            }
            use(
                source,
                at: target,
                isWritten: !new["read_only"].isSet,
                creates: creates ?? (mount["bind"] != .none && around.createsPathsByDefault)
            )
        case "volume" where source == "": new["source"] = declareVolume(at: target.asPath)
        case "volume":
            guard let volume = shared.volumes[source], volume.place != .server else { break }
            localVolumes.append(volume.name)
            if volume.place == .here { tie("the volume \(volume.name) depends on this machine") }
            guard replicas > 1 else { break }
            tie("its replicas share the volume \(volume.name)")
            set(label: ServiceLabel.sharesVolumes, to: "true")
        case "tmpfs":
            let options = mount.object("tmpfs")
            options.accept("mode", as: 0o1777)
            new.set(["tmpfs", "size"], to: Int(options["size"].text).map { .integer($0) })
        case let other:
            mount.tell(.refusal, "type", "a swarm has no mounts of type \(other); use a volume")
        }
        add(new)
    }

    /// Notes what follows from a bind mount.
    private func use(_ path: String, at target: String, isWritten: Bool, creates: Bool) {
        let found = around.paths[path] ?? .missing
        if path.isOfTimeZone, found != .missing, found != .other || path.hasPrefix("/usr") {
            return
        }
        tie("it mounts \(path)")
        if path.isEngineSocket {
            hasDockerSocket = true
            return keys.tell(
                .note,
                "volumes",
                "Docker's socket controls the whole swarm, and shows tasks, whose names are not Compose's"
            )
        }
        // A reboot empties temporary folders. A folder in place of a missing file would help nobody.
        if creates, found == .missing || found == .other {
            let earlier = label(ServiceLabel.projectCreates).map { $0 + ":" } ?? ""
            set(label: ServiceLabel.projectCreates, to: earlier + target)
        }
        guard found == .missing else { return }
        // The managers compare the written folders of a project whose node is still a member.
        let isCompared =
            isWritten
            && old?.label(DeployedService.nodeLabel).flatMap { around.hostnames[$0] } != nil
        if let earlier = old?.mounts("bind").first(where: { $0.target == target }),
            around.options.takesOver, !around.options.acceptsDifference, !isCompared
        {
            keys.tell(
                .obstacle,
                "volumes",
                "its data is in \(earlier.source) where it runs now, and \(path) does not exist here; copy it, or create an empty folder"
            )
        } else if creates {
            summary.folders.append(path)
        } else {
            keys.tell(.obstacle, "volumes", "\(path) does not exist; create it")
        }
    }

    /// The volume in place of an anonymous one, which a new task would lose; each replica has its own.
    private func ownVolume(at target: String) -> (key: String, name: String) {
        let key =
            "\(name.asSwarmName)\(target.asSwarmName.prefix(60))-\("\(name) \(target)".fingerprint)"
        return (key, "\(shared.project.name)_\(key).{{.Task.Slot}}")
    }

    private func declareVolume(at target: String) -> JSONValue {
        let (key, name) = ownVolume(at: target)
        shared.stack.set(["volumes", key, "name"], to: .string(name))
        return .string(key)
    }

    private func mapTmpfs(_ text: String) {
        let target = text.prefix { $0 != ":" }
        var new: JSONValue = ["type": "tmpfs", "target": .string(String(target))]
        let defaults: [Substring] = ["rw", "noexec", "nosuid", "nodev", "mode=1777", "mode=01777"]
        let units: [String: Int] = ["": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30]
        for option in text.dropFirst(target.count + 1).split(separator: ",")
        where !defaults.contains(option) {
            let digits = option.dropFirst(5).prefix(while: \.isNumber)
            if option.hasPrefix("size="), let count = Int(digits),
                let unit = units[option.dropFirst(5 + digits.count).lowercased()],
                count <= .max / unit
            {
                new["tmpfs"] = ["size": .integer(count * unit)]
            } else if option == "ro" {
                new["read_only"] = true
            } else {
                keys.tell(
                    .refusal,
                    "tmpfs",
                    "a stack cannot set \(option) for \(target); remove that option, or use a volume"
                )
            }
        }
        add(new)
    }

    private func mapFile(_ use: Keys, in section: String) {
        let source = use["source"].text
        var target = use["target"]?.stringValue ?? source
        if target.first != "/" { target = (section == "secrets" ? "/run/secrets/" : "/") + target }
        var new = use.copy("source", "uid", "gid")
        new["mode"] = (use["mode"]?.intValue ?? Int(use["mode"].text, radix: 8)).map {
            .integer($0)
        }
        switch shared.files[[section, source]] ?? .stored([:]) {
        case .mounted(let path):
            tie("it mounts \(path)")
            add([
                "type": "bind", "source": .string(path), "target": .string(target),
                "read_only": true,
            ])
        case .stored(let owner):
            for member in Optional(owner).members {
                if new[member.key] ?? member.value != member.value {
                    use.tell(
                        .note,
                        member.key,
                        "it takes effect, while Compose ignores it for a file"
                    )
                }
                new[member.key] = new[member.key] ?? member.value
            }
            // Compose gives a copy with any owner to the container's user.
            if new["uid"].isSet || new["gid"].isSet {
                for (key, id) in zip(["uid", "gid"], json["user"].text.split(separator: ":"))
                where Int(id) != nil && new[key] == .none { new[key] = .string(String(id)) }
            }
            new["target"] = .string(target)
            json.add(new, to: [section])
        }
    }
}
