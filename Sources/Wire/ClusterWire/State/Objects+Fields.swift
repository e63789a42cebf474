import Base
package import SwarmCore

// Messages of objects.proto. Fields that SwarmKit lacks have numbers from 1000 on.

extension TaskAttachment: WireMessage {
    package static var empty: TaskAttachment { TaskAttachment(network: .none, addresses: []) }

    /// `NetworkAttachment`; only the id of its network is stored.
    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        var network = NetworkRecord(id: network)
        coder.message(1, &network)
        self.network = network.id
        coder.address(2, &addresses)
    }

    struct NetworkRecord: WireMessage {
        var id = NetworkID.none

        static var empty: NetworkRecord { NetworkRecord() }

        mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) { coder.id(1, &id) }
    }
}

extension ContainerStatus: WireMessage {
    package static var empty: ContainerStatus { ContainerStatus() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &id)
        coder.number(2, &pid)
        coder.number(3, &exitCode)
        coder.flag(1000, &hasOwnVolumes)
    }
}

extension TaskStatus: WireMessage {
    package static var empty: TaskStatus { TaskStatus() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.time(1, &time)
        coder.state(2, &state)
        coder.text(3, &message)
        coder.text(4, &error)
        coder.message(5, &container)
        var status: PortsRecord? = ports.isEmpty ? nil : PortsRecord(ports: ports)
        coder.message(6, &status)
        ports = status?.ports ?? []
        coder.id(7, &appliedBy)
        coder.time(8, &appliedAt)
    }

    struct PortsRecord: WireMessage {
        var ports: [PortConfig] = []

        static var empty: PortsRecord { PortsRecord() }

        mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) { coder.messages(1, &ports) }
    }
}

extension Endpoint: WireMessage {
    package static var empty: Endpoint { Endpoint() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.message(1, &spec)
        coder.messages(2, &ports)
        coder.messages(3, &virtualIPs)
    }
}

extension Endpoint.VirtualIP: WireMessage {
    package static var empty: Self {
        Self(network: .none, address: InterfaceAddress(.v4(IPv4Address(0)), prefixBits: 0))
    }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &network)
        var addresses = [address]
        coder.address(2, &addresses)
        if let last = addresses.last { address = last }
    }
}

extension UpdateStatus: WireMessage {
    package static var empty: UpdateStatus { UpdateStatus() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.kind(1, &state)
        coder.time(2, &startedAt)
        coder.time(3, &completedAt)
        coder.text(4, &message)
    }
}

extension JobStatus: WireMessage {
    package static var empty: JobStatus { JobStatus() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.version(1, &iteration)
        coder.time(2, &lastExecution)
    }
}

extension Service: WireMessage {
    package static var empty: Service { Service(id: .none, meta: Meta(), spec: ServiceSpec()) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.message(2, &meta)
        coder.message(3, &spec)
        coder.message(4, &endpoint)
        coder.message(5, &updateStatus)
        coder.message(6, &previousSpec)
        coder.flag(7, &isPendingDelete)
        coder.version(10, &specVersion)
        coder.version(11, &previousSpecVersion)
        coder.message(12, &jobStatus)
        coder.message(1002, &reason)
        coder.time(1003, &rebalancesSince)
        coder.message(1004, &history)
        coder.message(1005, &memory)
    }
}

extension Network: WireMessage {
    package static var empty: Network { Network(id: .none, meta: Meta(), spec: NetworkSpec()) }

    /// Allocated subnets are encoded as in SwarmKit: VXLAN ids in the driver's state, blocks in a
    /// separate field.
    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.message(2, &meta)
        coder.message(3, &spec)
        var state = subnets.map { DriverState($0, name: spec.driverName) }
        coder.message(4, &state)
        if subnets == nil, let state { subnets = state.subnets }
        var ipam = IPAMOptions()
        ipam.configs = (subnets ?? []).map { IPAMConfig($0) }
        var allocated = ipam.configs.isEmpty ? nil : ipam
        coder.message(5, &allocated)
        if let allocated, allocated != ipam, !merge(allocated) { coder.refuse(5) }
        coder.flag(6, &isPendingDelete)
        coder.message(1002, &reason)
    }

    /// Combines the blocks with the VXLAN ids that were decoded before.
    ///
    /// Returns false if one is missing.
    private mutating func merge(_ ipam: IPAMOptions) -> Bool {
        let numbers = (subnets ?? []).map(\.number)
        subnets = zip(ipam.configs, numbers).compactMap { config, number in
            guard let block = CIDR(config.subnet), let gateway = IPAddress(config.gateway) else {
                return nil
            }
            return Subnet(block: block, range: CIDR(config.range), gateway: gateway, number: number)
        }
        return subnets?.count == max(ipam.configs.count, numbers.count)
    }

    struct DriverState: WireMessage {
        var driver = Driver()

        static let listKey = "com.docker.network.driver.overlay.vxlanid_list"
        static var empty: DriverState { DriverState() }

        init() {}

        init(_ subnets: [Subnet], name: String) {
            driver.name = name
            if subnets.isEmpty { return }
            driver.options[Self.listKey] = subnets.map { String($0.number) }.joined(separator: ",")
        }

        /// VXLAN ids without blocks; the blocks are in the next field.
        var subnets: [Subnet] {
            let list = driver.options[Self.listKey] ?? ""
            return list.split(separator: ",").compactMap { UInt32($0) }.compactMap { number in
                CIDR("0.0.0.0/32").map {
                    Subnet(block: $0, gateway: $0.network, number: number)
                }
            }
        }

        mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) { driver.fields(&coder) }
    }
}

extension IPAMConfig {
    init(_ subnet: Subnet) {
        self.init(
            subnet: subnet.block.description,
            range: subnet.range?.description ?? "",
            gateway: subnet.gateway.description
        )
        if case .v4 = subnet.block.network { family = 4 } else { family = 6 }
    }
}

extension Secret: WireMessage {
    package static var empty: Secret { Secret(id: .none, meta: Meta(), spec: SecretSpec()) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.message(2, &meta)
        coder.message(3, &spec)
        coder.flag(4, &isInternal)
    }
}

extension Config: WireMessage {
    package static var empty: Config { Config(id: .none, meta: Meta(), spec: ConfigSpec()) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.message(2, &meta)
        coder.message(3, &spec)
    }
}

extension StateTime: WireMessage {
    package static var empty: StateTime { StateTime(state: .new, time: .zero) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.state(1, &state)
        coder.time(2, &time)
    }
}
