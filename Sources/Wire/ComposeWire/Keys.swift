import JSONWire

/// One object of a project, which remembers the keys that were read, so that all others are refused.
final class Keys {
    /// Advice for keys that people use, by their last part.
    private static let advice = [
        "ipv4_address": "remove it, and reach the service by its name",
        "ipv6_address": "remove it, and reach the service by its name",
        "enable_ipv4": "remove it, since containers on overlay networks reach each other by IPv4",
        "volumes_from": "list the volumes themselves",
        "external_links": "put both on one external overlay network",
        "group_add": "name the group in user: \"USER:GROUP\"",
        "runtime": "set default-runtime in daemon.json",
        "gpus": "use generic_resources, or list the GPU's files under devices",
        "devices": "use generic_resources, or list the GPU's files under the service's devices",
        "subpath": "use a volume of its own",
        "post_start": "run the command in the entrypoint, or as a service of its own",
        "use_api_socket": "mount /var/run/docker.sock",
    ]

    static let externalNetwork =
        "an external network from 'docker network create -d overlay --attachable'"

    /// Whether the object is a service on the host's network, which can join no other.
    var isOnHost = false
    let json: JSONValue
    private let subject: String
    private let path: String
    private var read: Set<String> = []
    private var inner: [Keys] = []
    private var own: [Remark] = []

    init(_ json: JSONValue?, of subject: String, at path: String = "") {
        (self.json, self.subject, self.path) = (json ?? .null, subject, path)
    }

    /// How to keep a key that a swarm does not support.
    var ownProject: String {
        "give the service a project of its own for 'docker compose'"
            + (isOnHost
                ? "; other services reach it at this node's address"
                : ", and put both on \(Self.externalNetwork)")
    }

    /// Reads a key; nil if it is missing or null.
    subscript(key: String) -> JSONValue? {
        read.insert(key)
        return json[key] == .some(.null) ? .none : json[key]
    }

    func object(_ key: String) -> Keys { enter(Keys(self[key], of: subject, at: path + key + ".")) }

    func list(_ key: String) -> [Keys] {
        self[key].elements.map { enter(Keys($0, of: subject, at: path + key + ".")) }
    }

    /// The objects below a key, by the user's names; with `kind`, each is a subject of its own.
    func named(_ key: String, kind: String? = nil) -> [(name: String, keys: Keys)] {
        self[key].members.map { member in
            let keys = kind.map { Keys(member.value, of: "\($0) \(member.key)") }
            return (
                member.key,
                enter(keys ?? Keys(member.value, of: subject, at: "\(path)\(key).\(member.key)."))
            )
        }
    }

    private func enter(_ keys: Keys) -> Keys {
        inner.append(keys)
        return keys
    }

    /// The object with only these keys, which mean the same in a stack.
    func copy(_ keys: String...) -> JSONValue {
        .object(keys.compactMap { key in self[key].map { JSONMember(key, $0) } })
    }

    /// Accepts keys that change nothing for a container of `docker compose up -d`.
    func skip(_ keys: String...) { read.formUnion(keys) }

    /// Accepts a key with one of the values that a task has anyway.
    func accept(_ key: String, as values: JSONValue...) {
        if let value = json[key], values.contains(value) { skip(key) }
    }

    /// Leaves keys out, with a note for each that is set.
    func drop(_ keys: String..., because text: String) {
        for key in keys where self[key].isSet { tell(.note, key, "has no effect; \(text)") }
    }

    func tell(_ kind: Remark.Kind, _ key: String, _ text: String) {
        read.insert(key)
        own.append(
            Remark(
                kind: kind,
                subject: subject,
                key: key == "" ? String(path.dropLast()) : path + key,
                text: text
            )
        )
    }

    /// All that was told here and below, and a refusal for each key that was not read.
    var remarks: [Remark] {
        let unread = Optional(json).members.filter {
            !read.contains($0.key) && !$0.key.hasPrefix("x-") && $0.value != .null
        }
        let refusals = unread.map { member in
            let advice =
                Self.advice[member.key] ?? "remove it, or \(ownProject)"
            return Remark(
                kind: .refusal,
                subject: subject,
                key: path + member.key,
                text: "a swarm does not support this; \(advice)"
            )
        }
        return own + refusals + inner.flatMap(\.remarks)
    }
}
