import Node
import Base
import JSONWire
import SwarmCore

/// What a spec asks for without an effect; `docker` prints these warnings.
///
/// Docker ignores the same, or an earlier version has accepted it, so it is not refused.
package enum SpecWarnings {
    private static let update = "Parallelism Delay FailureAction Monitor MaxFailureRatio Order"

    /// The members of each object in a service's spec, by the name under which it stands.
    package static let serviceMembers = [
        "": "Name Labels TaskTemplate Mode UpdateConfig RollbackConfig Networks EndpointSpec",
        "TaskTemplate": """
        ContainerSpec PluginSpec NetworkAttachmentSpec Resources RestartPolicy Placement \
        ForceUpdate Runtime Networks LogDriver
        """,
        "ContainerSpec": """
        Image Labels Command Args Hostname Env Dir User Groups Privileges TTY OpenStdin \
        ReadOnly Mounts StopSignal StopGracePeriod Healthcheck Hosts DNSConfig Secrets Configs \
        OomScoreAdj Isolation Init Sysctls CapabilityAdd CapabilityDrop Ulimits
        """,
        "Privileges": "CredentialSpec SELinuxContext Seccomp AppArmor NoNewPrivileges",
        "CredentialSpec": "Config File Registry",
        "SELinuxContext": "Disable User Role Type Level",
        "Seccomp": "Mode Profile",
        "AppArmor": "Mode",
        "Mounts": "Target Source Type ReadOnly Consistency BindOptions VolumeOptions TmpfsOptions",
        "BindOptions":
            "Propagation NonRecursive CreateMountpoint ReadOnlyNonRecursive ReadOnlyForceRecursive",
        "VolumeOptions": "NoCopy Labels DriverConfig Subpath",
        "DriverConfig": "Name Options",
        "TmpfsOptions": "SizeBytes Mode Options",
        "Healthcheck": "Test Interval Timeout Retries StartPeriod StartInterval",
        "DNSConfig": "Nameservers Search Options",
        "Secrets": "File SecretID SecretName",
        "Configs": "File Runtime ConfigID ConfigName",
        "File": "Name UID GID Mode",
        "Ulimits": "Name Soft Hard",
        "Resources": "Limits Reservations SwapBytes MemorySwappiness",
        "Limits": "NanoCPUs MemoryBytes Pids",
        "Reservations": "NanoCPUs MemoryBytes GenericResources",
        "GenericResources": "NamedResourceSpec DiscreteResourceSpec",
        "RestartPolicy": "Condition Delay MaxAttempts Window",
        "Placement": "Constraints Preferences MaxReplicas Platforms",
        "Preferences": "Spread",
        "Platforms": "Architecture OS",
        "Networks": "Target Aliases DriverOpts",
        "LogDriver": "Name Options",
        "Mode": "Replicated Global ReplicatedJob GlobalJob",
        "Replicated": "Replicas",
        "ReplicatedJob": "MaxConcurrent TotalCompletions",
        "UpdateConfig": update,
        "RollbackConfig": update,
        "EndpointSpec": "Mode Ports",
        "Ports": "Name Protocol TargetPort PublishedPort PublishMode",
    ]

    /// The same for a network.
    package static let networkMembers = [
        "": """
        Name CheckDuplicate Driver Scope Internal Attachable Ingress ConfigOnly ConfigFrom IPAM \
        EnableIPv4 EnableIPv6 Options Labels
        """,
        "IPAM": "Driver Config Options",
        "Config": "Subnet IPRange Gateway AuxiliaryAddresses",
    ]

    static func network(_ fields: Fields) -> [String] {
        let isLocal = ["local", "global"].contains((try? fields.text("Scope")) ?? "")
        return unknown(in: fields.object.members, of: "", networkMembers)
            + (isLocal ? ["--scope has no effect: an overlay network belongs to the swarm"] : [])
    }

    static func unknown(
        in members: [JSONMember],
        of name: String,
        _ known: [String: String]
    ) -> [String] {
        guard !members.isEmpty, let names = known[name]?.split(separator: " ") else { return [] }
        let keys = Dictionary(names.map { ($0.lowercased(), String($0)) }) { first, _ in first }
        return members.filter { Optional($0.value).isSet }.flatMap { member -> [String] in
            // Like Docker, the API takes names in any letter case.
            guard let key = keys[member.key.lowercased()] else {
                let path = (name == "" ? "" : "\(name).") + member.key.prefix(64)
                return ["\(path) is not known and was ignored"]
            }
            let inner = (member.value.arrayValue ?? [member.value]).flatMap { $0.objectValue ?? [] }
            return unknown(in: inner, of: key, known)
        }
    }
}

extension SpecReview {
    /// The member `Warnings` of the reply to a service's creation or update.
    func warnings(_ spec: ServiceSpec, _ fields: Fields) -> JSONValue {
        let container = spec.task.container ?? ContainerSpec()
        let directories = container.mounts.filter { $0.kind == .bind }.map(\.source).filter {
            node.socketDirectories.contains($0.hasSuffix("/") ? String($0.dropLast()) : $0)
        }
        var all = SpecWarnings.unknown(
            in: fields.object.members,
            of: "",
            SpecWarnings.serviceMembers
        )
        all += (ignored(in: spec) + container.ignored).filter(\.isAsked).map {
            "\($0.name) has no effect: \($0.why)"
        }
        all += directories.map(SocketMounts.warning) + ignoredOptions(in: spec)
        all +=
            unknownLabels(in: spec) + sharedVolumes(in: spec) + zonePorts(in: spec)
            + aliases(in: spec) + unknownConstraints(in: spec)
        var seen: Set<String> = []
        return all.isEmpty ? .null : .strings(all.filter { seen.insert($0).inserted }.prefix(20))
    }

    private func aliases(in spec: ServiceSpec) -> [String] {
        let named = spec.attachments.filter { network(of: $0)?.spec.driverName != "host" }
        // A task's record in gossip has 8,192 bytes.
        // Unordered: only the sum counts.
        let isLong = named.contains { Set($0.aliases).reduce(0) { $0 + $1.utf8.count + 2 } > 7_000 }
        return named.flatMap(\.aliases).compactMap(TaskPlan.warning)
            + (isLong
                ? [
                    "aliases: with more than 7,000 bytes on one network, other nodes may not reach the tasks"
                ] : [])
    }

    private func sharedVolumes(in spec: ServiceSpec) -> [String] {
        let name = spec.annotations.name
        var open =
            state.volumes.slots(of: name).isEmpty
            ? [] : state.volumeProblems.filter { $0.service == name }.prefix(3).map(\.text)
        if let path = state.defaultFolder(of: spec) {
            open.append(
                "if \(path.prefix(64)) is on a node's own disk, each task waits for its node; for logs or a cache, add the label \(ServiceLabel.volumes)=anywhere"
            )
        }
        guard spec.update?.order == .startFirst else { return open }
        return open
            + LocalMounts(spec).kept.map {
                "with start-first, the old and the new task both use \($0.prefix(64)); a database needs stop-first"
            }
    }

    private func ignored(in spec: ServiceSpec) -> [Ignored] {
        let networks = spec.attachments.compactMap { network(of: $0)?.spec }
        let isClosed = !networks.isEmpty && networks.allSatisfy(\.isInternal)
        let preferences = (spec.task.placement?.spreadOver ?? []).map { $0.lowercased() }
        let sysctls = spec.task.container?.sysctls ?? Labels()
        let socket = [spec.annotations.labels, spec.task.container?.labels]
            .compactMap { $0?[ContainerLabel.socket] }
        return [
            (
                "Networks", !spec.networks.isEmpty && !spec.task.networks.isEmpty,
                "TaskTemplate.Networks replaces it"
            ),
            (
                "ports: mode host", isClosed && spec.ports.contains { $0.mode == .host },
                "all networks of the service are internal"
            ),
            ("ports: name", spec.ports.contains { $0.name != "" }, "it is only stored"),
            (
                "placement: preferences",
                preferences.contains {
                    !$0.hasPrefix("node.labels.") && !$0.hasPrefix("engine.labels.")
                },
                "tasks are spread only over node.labels.NAME and engine.labels.NAME"
            ),
            (
                "sysctls: net.ipv4.conf.all.rp_filter",
                spec.hasIngressPort && sysctls["net.ipv4.conf.all.rp_filter"] ?? "0" != "0",
                "published ports need 0"
            ),
            (
                "the label \(ContainerLabel.socket)", socket.contains { $0 != "engine" },
                "its only value is \"engine\""
            ),
        ]
    }
}

/// An option by its name in a compose file, and why it has no effect.
private typealias Ignored = (name: String, isAsked: Bool, why: String)

extension ContainerSpec {
    fileprivate var ignored: [Ignored] {
        let seccomp = privileges?.seccomp
        let hasOtherOptions = mounts.contains { mount in
            (mount.bind != nil && mount.kind != .bind)
                || (mount.tmpfs != nil && mount.kind != .tmpfs)
                || (mount.volume != nil && mount.kind != .volume)
        }
        return [
            ("volumes: consistency", mounts.contains { $0.consistency != 0 }, "it is for macOS"),
            ("an option in volumes", hasOtherOptions, "it is for another type of mount"),
            ("Configs.Runtime", configs.contains(where: \.isForRuntime), "it is for Windows"),
            (
                "dns", (dns?.nameservers ?? []).contains { IPAddress($0) == nil },
                "one of its entries is not an IP address"
            ),
            (
                "extra_hosts",
                hosts.contains { $0.split(whereSeparator: \.isWhitespace).count < 2 },
                "one of its entries lacks an address or a name"
            ),
            (
                "Seccomp.Profile", seccomp?.mode != 2 && seccomp?.profile.isEmpty == false,
                "it needs the mode \"custom\""
            ),
        ]
    }
}
