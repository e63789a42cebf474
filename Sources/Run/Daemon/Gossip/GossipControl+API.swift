import Base
import Configuration
import DockerWire
import Gossip
import GossipNode
import HTTPAPI
import JSONWire
import LinuxSystem
import Node
import NodeRuntime
import SwarmCore
import Waiting

/// The API's requests that concern gossip's life: joining, leaving and keys.
extension GossipControl {
    func answer(_ route: GossipRoute, index: UInt64) async throws(DockerFault) -> APIResponse {
        switch route {
        case .join(let request): return .json(try await join(request), index: index)
        case .invitation: return .json(try await invitation())
        case .leave: try await order(.leave)
        case .keys: return .json(.array(try listedKeys().map(\.json)), index: index)
        case .addKey(let text):
            guard let key = try? SecretKey(base64: text) else {
                throw DockerFault(
                    400,
                    "key: found a string of \(text.count) characters; expected base64 of 16, 24 or 32 bytes"
                )
            }
            try await order(.keys(.add(key)))
            return .json(listing(key).json, status: 201, index: index)
        case .useKey(let fingerprint): try await order(.keys(.use(try key(fingerprint))))
        case .removeKey(let fingerprint): try await order(.keys(.remove(try key(fingerprint))))
        case .members, .forget: return await (try current()).answer(route, index: index)
        }
        return .done
    }

    @discardableResult
    private func order(
        _ command: GossipLifecycle.Command
    ) async throws(DockerFault) -> GossipLifecycle.Answer {
        let answer = await ask(command)
        guard case .refused(let fault) = answer else { return answer }
        throw Self.refusal(fault)
    }

    private static func refusal(_ fault: GossipLifecycle.Fault) -> DockerFault {
        let status =
            switch fault {
            case .keys(.unknown): 404
            case .keys(.length): 400
            case .keys, .conflict: 409
            case .unbound, .configuration, .unavailable: 503
            }
        return DockerFault(status, "\(fault.complaint)")
    }

    func current() throws(DockerFault) -> GossipService {
        guard let service else { throw Self.refusal(GossipLifecycle.isOff) }
        return service
    }

    // MARK: Keys

    private func listedKeys() throws(DockerFault) -> [KeyListing] {
        _ = try current()
        return (engine.run?.keys.ring.keys ?? []).map { listing($0) }
    }

    private func listing(_ key: SecretKey) -> KeyListing {
        KeyListing(
            fingerprint: KeyCipher.fingerprint(of: key),
            bits: 8 * key.bytes.count,
            isPrimary: key == engine.run?.keys.ring.primary
        )
    }

    private func key(_ fingerprint: String) throws(DockerFault) -> SecretKey {
        _ = try current()
        let keys = engine.run?.keys.ring.keys ?? []
        guard let key = keys.first(where: { KeyCipher.fingerprint(of: $0) == fingerprint }) else {
            throw Self.refusal(.keys(.unknown))
        }
        return key
    }

    // MARK: Joining

    /// What the next node gives to `waggle join`.
    private func invitation() async throws(DockerFault) -> JSONValue {
        guard case .invitation(let keys) = try await order(.invite) else { return .null }
        let own = try current().endpoint
        return [
            "token": keys.isEmpty ? .null : .string(keys.token),
            "address": .string(own.port == GossipRoute.port ? "\(own.address)" : "\(own)"),
        ]
    }

    private func join(_ given: GossipRoute.Join) async throws(DockerFault) -> JSONValue {
        let request = try await request(for: given)
        let peers = request.seeds.flatMap(\.peers)
        let start = Clock.now()
        guard case .seeking(let others) = try await order(.join(request)) else { return .null }
        let service = try current()
        // The first node of a cluster has no other member to wait for.
        switch others.isEmpty ? .joined(given.seeds[0]) : await service.join(others) {
        case .joined(let seed):
            let members = (try? await service.members()) ?? []
            let isOpen = engine.run?.keys == .shared(KeyRing())
            let warning =
                "\(service.node.endpoint) is open without keys, so anyone who reaches it can read and plant names"
            return [
                "joined": .string("\(seed)"),
                "members": .integer(members.count { $0.state == .alive }),
                "warning": .optional(isOpen ? warning : nil),
                "next": others.isEmpty ? (try? await invitation()) ?? .null : .null,
            ]
        case .silent:
            let retrying = "retrying until one answers, or until 'waggle leave'"
            if let peer = peers.first(where: { service.hasOtherKeys($0.address, since: start) }) {
                let isUndone = await ask(.undoJoin) == .done
                throw DockerFault(
                    isUndone ? 409 : 503,
                    "\(peer) answers, but most likely has another key than this node, or only one of them has a key; "
                        + (isUndone ? "" : "\(retrying), which has to come before another token; ")
                        + "run 'waggle join-token' there, and the command that it prints here"
                )
            }
            let list = others.map { "\($0)" }.joined(separator: ", ")
            throw DockerFault(
                503,
                "no answer from \(list); \(retrying); check that a node runs there "
                    + "and has joined its own address, and that port 7946 is open for TCP and UDP"
            )
        case .refused:
            throw DockerFault(
                409,
                "this node is already trying \(GossipRoute.addressesMax) addresses, which is the limit; leave to forget them"
            )
        }
    }

    private func request(
        for given: GossipRoute.Join
    ) async throws(DockerFault) -> GossipLifecycle.JoinRequest {
        var request = GossipLifecycle.JoinRequest([], newKey: .random())
        request.isInsecure = given.isInsecure
        if let text = given.token {
            request.token = KeyRing(token: text)
            guard request.token != nil else {
                throw DockerFault(
                    400,
                    JoinToken(text) != nil
                        ? "this is the token of a swarm; did you mean 'docker swarm join'?"
                        : "the token is incomplete or mistyped; run 'waggle join-token' on a member"
                )
            }
        }
        for seed in given.seeds {
            let peers = try await Self.resolve(seed)
            if let settings = configuration.gossip, !settings.isExplicit {
                try Self.refuseLoopback(seed, peers, ownPort: settings.bind.port)
            }
            request.seeds.append((seed, peers))
        }
        request.source = OwnAddress.source(toward: request.seeds.flatMap(\.peers))
        return request
    }

    /// Debian and Ubuntu give a machine's own name the address 127.0.1.1.
    private static func refuseLoopback(
        _ seed: SeedAddress,
        _ addresses: [SocketEndpoint],
        ownPort: UInt16
    ) throws(DockerFault) {
        guard case .host(let name, ownPort) = seed, addresses.allSatisfy(\.address.isLoopback)
        else { return }
        let own = OwnAddress.outer(
            (try? NetworkInterfaces.addresses()) ?? [],
            first: OwnAddress.find(isV4Only: true, seeds: [])
        )
        let list = own.prefix(5).map { "\($0)" }.joined(separator: ", ")
        throw DockerFault(
            400,
            "\(name) is \(addresses[0].address) here, a loopback address that other machines cannot reach; specify an address"
                + (own.isEmpty ? "" : ", such as this machine's own: \(list)")
        )
    }

    /// A seed's addresses, IPv4 first; a name that does not resolve now is probably mistyped.
    private static func resolve(_ seed: SeedAddress) async throws(DockerFault) -> [SocketEndpoint] {
        switch seed {
        case .address(let peer): return [peer]
        case .host(let name, let port):
            let outcome = Watched<[IPAddress]?>(nil)
            HostNames.resolve(name, isV4Only: false) { outcome.publish($0) }
            // A cancellation ends the stream, so a stopping daemon does not wait for DNS.
            guard case let found?? = await outcome.values().first(where: { $0 != nil }),
                !found.isEmpty
            else {
                throw DockerFault(
                    400,
                    "\(name) is neither an IP address nor a known host; specify a host that resolves, or an address"
                )
            }
            return (found.filter { !$0.isV6 } + found.filter(\.isV6)).map {
                SocketEndpoint(address: $0, port: port)
            }
        }
    }
}
