package import Base

/// An endpoint's addresses and ports, the value of an entry in `endpoint_table`.
///
/// Texts are the original bytes; readers of names validate them. Fields from 100 on are Waggle's
/// own; Docker's nodes skip and keep them.
package struct EndpointRecord: Hashable, Sendable {
    package struct Port: Hashable, Sendable {
        package enum Transport: UInt8, Hashable, Sendable, CaseIterable {
            case tcp = 0
            case udp = 1
            case sctp = 2
        }

        package var name: [UInt8]
        /// nil for an unknown transport.
        package var transport: Transport?
        /// The port at which the task listens.
        package var target: UInt32
        /// The port at which nodes publish it; 0: none.
        package var published: UInt32

        package init(
            name: [UInt8] = [],
            _ transport: Transport?,
            target: UInt32,
            published: UInt32 = 0
        ) {
            self.name = name
            self.transport = transport
            self.target = target
            self.published = published
        }
    }

    private struct Marks: Hashable, Sendable {
        var isDisabled = false
        var isStarting = false
        var isFailing = false
        var isContainer = false
        var yieldsToServices = false
        var checkOutput: [UInt8] = []
        var target: [UInt8] = []
    }

    /// Field 1, which every record has.
    package var name: [UInt8]
    /// Field 2.
    package var serviceName: [UInt8] = []
    /// Field 3; empty for a plain container.
    package var serviceID: [UInt8] = []
    /// Field 4; nil if the text is no address, such as Docker's `<nil>`.
    package var virtualAddress: IPv4Address?
    /// Field 5; nil if the text is no address: such a record is invalid unless it has others.
    package var address: IPv4Address?
    /// Field 6: ports on the ingress network.
    package var ingressPorts: [Port] = []
    /// Field 7: aliases of the service.
    package var aliases: [[UInt8]] = []
    /// Field 8: aliases of this task alone.
    package var taskAliases: [[UInt8]] = []
    private var marks = Marks()
    /// Field 100: addresses that do not fit into field 5, IPv6 as text.
    package var moreAddresses: [IPAddress] = []
    /// Field 101: the share of the load; 0: the same as others.
    package var weight: UInt32 = 0
    /// Field 102: the task's ports on this network, for SRV records.
    package var ports: [Port] = []
    /// Field 103: the zone in which the task runs.
    package var zone: [UInt8] = []
    /// Field 104: further VIPs of the service, IPv6 as text.
    package var moreVirtualAddresses: [IPAddress] = []
    /// Field 105: the container's id in lower-case hexadecimal; empty where there is none.
    package var containerID: [UInt8] = []

    package init(name: [UInt8]) {
        self.name = name
    }

    /// Field 9: the task is about to stop, or unhealthy.
    package var isDisabled: Bool {
        get { marks.isDisabled }
        set { marks.isDisabled = newValue }
    }

    /// Field 109: the task is not healthy yet.
    ///
    /// Fields 2, 3 and 7 are then written as 106, 107 and 108, so that nodes without this field see
    /// a container outside of services, and send it none of the service's connections.
    package var isStarting: Bool {
        get { marks.isStarting }
        set { marks.isStarting = newValue }
    }

    /// Field 110: the endpoint fails its check.
    package var isFailing: Bool {
        get { marks.isFailing }
        set { marks.isFailing = newValue }
    }

    /// Field 112: the address is that of a container on the owner's machine, outside of a swarm.
    package var isContainer: Bool {
        get { marks.isContainer }
        set { marks.isContainer = newValue }
    }

    /// Field 113: it was added by hand to a network of a swarm.
    package var yieldsToServices: Bool {
        get { marks.yieldsToServices }
        set { marks.yieldsToServices = newValue }
    }

    /// Field 114: the name that the endpoint is an alias of, in place of an address.
    ///
    /// Nodes without this field ignore a record that has no address.
    package var target: [UInt8] {
        get { marks.target }
        set { marks.target = newValue }
    }

    /// Field 111: the last result of its check; empty without one.
    package var checkOutput: [UInt8] {
        get { marks.checkOutput }
        set { marks.checkOutput = newValue }
    }
}

/// The node that hosts an address of an overlay network: the value of an entry in
/// `overlay_peer_table`.
package struct PeerRecord: Hashable, Sendable {
    /// Field 1, as text with the length of the network's prefix: `10.0.1.3/24`.
    package var address: IPv4Address
    package var prefixBits: UInt8
    /// Field 2, six bytes; as text `02:42:0a:00:01:03`.
    package var hardwareAddress: [UInt8]
    /// Field 3: the node's tunnel endpoint for the network's frames.
    package var tunnelAddress: IPAddress

    package init(
        address: IPv4Address,
        prefixBits: UInt8,
        hardwareAddress: [UInt8],
        tunnelAddress: IPAddress
    ) {
        precondition(hardwareAddress.count == 6, "\(hardwareAddress.count) bytes")
        self.address = address
        self.prefixBits = prefixBits
        self.hardwareAddress = hardwareAddress
        self.tunnelAddress = tunnelAddress
    }
}
