import JSONWire
import SwarmCore

/// Every node runs the image that this one has under the name, as Compose would.
extension ServiceMapping {
    var imageName: String { shared.project.image(of: JSONMember(name, keys.json)) }
    var image: JSONValue? { around.images[imageName] }

    func mapImage() {
        keys.skip("image")
        let own = keys["pull_policy"].text
        let policy = around.options.pull ?? own
        summary.isBuilt = keys["build"] != .none && builds(keys.json)
        if keys["build"] != .none, !summary.isBuilt {
            keys.tell(
                .note,
                "build",
                "its Dockerfile is missing, so it runs the image \(imageName)"
            )
        }
        json["image"] = .string(imageName)
        if shared.project.services.contains(where: {
            builds($0.value)
                && ImageName(shared.project.image(of: $0)).key == ImageName(imageName).key
        }) {
            if own == "always" {
                keys.tell(
                    .note,
                    "pull_policy",
                    "it runs the project's build; remove the key build to pull the image"
                )
            }
            if image != .none || !around.options.isPlan {
                set(label: ServiceLabel.image, to: "local")
            }
        } else {
            choosePull(policy)
            pinImage(mayPull: policy != "never")
            noteAccess()
        }
        if around.options.dropsLogins, old != nil {
            set(label: ServiceLabel.dropsLogin, to: "true")
        }
        if json["entrypoint"] == [] {
            // A swarm takes an empty list for none, and this form also clears the image's command.
            json["entrypoint"] = [""]
            if !json["command"].isSet {
                json["command"] = .strings(
                    (image?["Config"]?["Cmd"] ?? old?.container["Args"]).texts
                )
            }
        }
    }

    /// Records whether nodes can pull the image without a login; each digest is asked for until that is known.
    private func noteAccess() {
        let image = json["image"].text
        guard ImageName(image).digest != nil else { return }
        let known = old.flatMap {
            $0.container["Image"].text == image ? $0.label(ServiceLabel.projectAccess) : nil
        }
        set(
            label: ServiceLabel.projectAccess,
            to: around.registries.access[image]?.rawValue ?? known
        )
        if known.flatMap(RegistryAccess.init) ?? .unknown == .unknown {
            summary.unaskedImage = image
        }
    }

    /// Only this node's own platform needs no emulator, which other nodes may lack.
    func mapPlatform() {
        guard let platform = keys["platform"]?.stringValue else { return }
        let own = around.engine.architecture
        let spellings =
            [["x86_64", "amd64"], ["aarch64", "arm64", "arm64/v8"]].first { $0.contains(own) } ?? [
                own
            ]
        if !spellings.contains(where: { platform == "linux/\($0)" }) {
            keys.tell(
                .refusal,
                "platform",
                "this node is not \(platform); remove the key, or deploy on a manager that is"
            )
        }
        json.add(.string("node.platform.arch==\(own)"), to: ["deploy", "placement", "constraints"])
    }

    /// People also get a project's Compose file without its sources, and Compose then pulls the image.
    private func builds(_ service: JSONValue) -> Bool {
        service["build"].isSet
            && (!service["image"].isSet || around.options.buildsAll
                || Project.dockerfile(of: service["build"]).flatMap { around.paths[$0] } != .missing)
    }

    private func choosePull(_ policy: String) {
        let isMissing = image == .none && old?.hasImage(named: imageName) != true
        switch policy {
        case "", "missing", "if_not_present": if isMissing { summary.pull = imageName }
        case "never", "build":
            if isMissing {
                keys.tell(
                    .obstacle,
                    "pull_policy",
                    "this node has no image \(imageName); pull, load or build it"
                )
            }
        case "always": summary.pull = imageName
        default:
            keys.skip("pull_refresh_after")
            keys.tell(.note, "pull_policy", "the image is pulled at each deploy")
            summary.pull = imageName
        }
    }

    private func pinImage(mayPull: Bool) {
        let (wanted, policy) = (ImageName(imageName), label(ServiceLabel.image))
        // A prune may have removed the image here while it runs elsewhere.
        if let old, image.map({ old.runs($0, named: imageName) }) ?? old.hasImage(named: imageName)
        {
            json["image"] = old.container["Image"]
            set(label: ServiceLabel.image, to: policy ?? old.label(ServiceLabel.image))
            return set(label: DeployedService.imageLabel, to: old.label(DeployedService.imageLabel))
        }
        guard let image else { return }
        set(label: DeployedService.imageLabel, to: image["Id"].text)
        if wanted.digest != nil || policy == "local" { return }
        let digest = image["RepoDigests"].texts.map(ImageName.init).first {
            $0.repository == wanted.repository
        }?.digest
        if let digest, mayPull && around.registries.pullable.contains(imageName) || policy == "pull"
        {
            json["image"] = .string("\(imageName)@\(digest)")
        } else {
            set(label: ServiceLabel.image, to: policy ?? "local")
        }
    }
}
