package import Base
package import Gossip

extension GossipLifecycle {
    /// Whose gossip the node wants.
    package enum Phase: Hashable, Sendable {
        /// A member of a swarm waits here for its keys.
        case starting
        /// That of the configuration and of `waggle join`.
        case outside
        case swarm(SwarmGossip)
    }

    /// An event for the engine.
    package enum Input: Sendable {
        /// The number comes back with the answer.
        case command(UInt64, Command)
        case ended(StepResult)
    }

    /// What the daemon or a user asks for.
    package enum Command: Sendable {
        /// Start the gossip of a node that is in no swarm.
        case begin
        /// Repeat a start that has failed, and follow the machine's addresses.
        case review
        /// The configuration names more seeds.
        case reload
        case join(JoinRequest)
        /// The members that the last join has asked have other keys.
        case undoJoin
        case leave
        /// Tell how another node joins this one.
        case invite
        case keys(KeyChange)
        /// A member of a serf cluster asks all nodes for this.
        case serfKeys(SerfKeyRequest)
        /// Replace the gossip by that of a swarm, or change its keys, seeds and networks.
        case enter(SwarmGossip)
        case leaveSwarm
        /// Another machine has this node's id.
        case replaceIdentity
    }

    /// What `waggle join` was given.
    package struct JoinRequest: Sendable {
        /// The seeds, each with the addresses that it has now.
        package var seeds: [(seed: SeedAddress, peers: [SocketEndpoint])]
        /// The address from which this machine reaches them; nil without a route.
        package var source: IPAddress?
        /// The keys of `--token`.
        package var token: KeyRing?
        package var isInsecure = false
        let newKey: SecretKey

        /// `newKey`: a random one, in case the node begins a cluster.
        package init(_ seeds: [(seed: SeedAddress, peers: [SocketEndpoint])], newKey: SecretKey) {
            self.seeds = seeds
            self.newKey = newKey
        }
    }

    /// An action that the engine requests, in order.
    package enum Output: Sendable {
        /// Answered by `ended`.
        case step(Step)
        case answer(UInt64, Answer)
    }

    /// One piece of work, which may take a while.
    package enum Step: Hashable, Sendable {
        /// Ends with `facts`.
        case look
        /// Nil removes the file.
        case storeJoin(StoredJoin?)
        case storeKeys(KeyRing?)
        case replaceID
        /// Ends with `started`.
        case start(GossipRun)
        /// Tell the members that the node leaves, or that it will be back; then close the port.
        case stop(isLeaving: Bool)
        /// Leave the cluster, and run alone until the next `seek`.
        case leave
        case rekey(GossipRun.Keys)
        case seek([SeedAddress])
        /// Give the swarm's networks their ids, and attach to those that the node needs.
        case follow(SwarmGossip)
        case forgetSwarm
        case show(Status)
        case log(NodeLog)
    }

    /// How a step has ended.
    package enum StepResult: Sendable {
        case done
        case facts(GossipFacts)
        case started(advertised: IPAddress)
        case failed(Fault)
    }

    /// Why a step has failed, or a command is refused.
    package enum Fault: Error, Hashable, Sendable {
        /// The kernel's reason why the port cannot be opened.
        case unbound(String, isInUse: Bool)
        case configuration(Complaint)
        /// The node's state does not allow it.
        case conflict(Complaint)
        case keys(KeyRingFault)
        /// A later attempt may succeed.
        case unavailable(Complaint)

        /// What a person reads.
        package var complaint: Complaint {
            switch self {
            case .unbound(let why, _): "\(why)"
            case .keys(let fault): fault.complaint
            case .configuration(let why), .conflict(let why), .unavailable(let why): why
            }
        }
    }

    /// How a command has ended.
    package enum Answer: Hashable, Sendable {
        case done
        /// The node seeks these other nodes; none if it has joined its own address.
        case seeking([SeedAddress])
        /// The keys that another node needs; empty in a cluster without keys.
        case invitation(KeyRing)
        case serf(SerfKeyOutcome)
        case refused(Fault)
    }

    /// What `waggle status` and the resolver have to know.
    package struct Status: Hashable, Sendable {
        package var problems: [Complaint] = []
        /// Whether gossip should run, and does not.
        package var hasFailed = false
        /// Whether the node lacks the key to a cluster whose names it should have.
        package var isLockedOut = false

        /// Nothing is wrong.
        package init() {}
    }
}
