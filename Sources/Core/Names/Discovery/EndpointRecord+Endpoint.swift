package import Base
package import Gossip

/// Converts entries of NetworkDB's endpoint table to endpoints, and own endpoints to entries.
///
/// An endpoint is a task when it has a service id, as with Docker. A service without an id is
/// published with its name as the id.
extension Endpoint {
    /// The endpoint of a record.
    ///
    /// nil when the record has no name, neither an address nor a target, or when a required name is invalid. Invalid
    /// optional fields are left out.
    package init?(_ record: EndpointRecord, id: String, network: DomainName) {
        guard !id.isEmpty, let name = Self.name(record.name) else { return nil }
        self.init(id: id, network: network, name: name)
        let further = record.moreAddresses
        ipv4 = record.address ?? further.lazy.compactMap(\.v4).first
        ipv6 = further.lazy.compactMap(\.v6).first
        if ipv4 == nil, ipv6 == nil {
            guard let target = Self.name(record.target), record.serviceID.isEmpty else {
                return nil
            }
            self.target = target
        }
        if !record.serviceID.isEmpty {
            guard let service = Self.name(record.serviceName) else { return nil }
            let id = String(decoding: record.serviceID, as: UTF8.self)
            let virtual = record.moreVirtualAddresses
            self.service = ServiceMembership(
                name: service,
                id: id == "\(service)" ? nil : id,
                vip4: record.virtualAddress ?? virtual.lazy.compactMap(\.v4).first,
                vip6: virtual.lazy.compactMap(\.v6).first
            )
        }
        aliases = Self.names(record.aliases)
        taskAliases = Self.names(record.taskAliases)
        if Self.isContainerID(record.containerID) {
            containerID = String(decoding: record.containerID, as: UTF8.self)
        }
        ports = record.ports.compactMap { Self.port($0) }
        drained = record.isDisabled
        isStarting = record.isStarting
        isContainer = record.isContainer
        yieldsToServices = record.yieldsToServices
        if record.isFailing || !record.checkOutput.isEmpty {
            health = CheckResult(
                isFailing: record.isFailing,
                output: String(decoding: record.checkOutput, as: UTF8.self)
            )
        }
    }

    private static func name(_ bytes: [UInt8]) -> DomainName? {
        // One label of plain ASCII needs no parser.
        if NameRule.isLabel(bytes) {
            let wire = [UInt8](capacity: bytes.count + 1) { out in
                out.append(UInt8(bytes.count))
                for byte in bytes { out.append(byte) }
            }
            return try? DomainName(labels: wire.span)
        }
        guard !bytes.isEmpty, let text = String(validating: bytes, as: UTF8.self),
            let name = try? DomainName(text), !name.isRoot
        else { return nil }
        return name
    }

    /// Valid names without duplicates, in order.
    private static func names(_ list: [[UInt8]]) -> [DomainName] {
        if list.isEmpty { return [] }
        var names: [DomainName] = []
        var seen: Set<DomainName> = []
        for case let name? in list.lazy.map({ name($0) }) where seen.insert(name).inserted {
            names.append(name)
        }
        return names
    }

    private static func isContainerID(_ bytes: [UInt8]) -> Bool {
        (12...64).contains(bytes.count)
            && bytes.allSatisfy { (48...57).contains($0) || (97...102).contains($0) }
    }

    private static func port(_ port: EndpointRecord.Port) -> ServicePort? {
        guard let transport = port.transport, let number = UInt16(exactly: port.target), number > 0
        else { return nil }
        let name = String(decoding: port.name, as: UTF8.self)
        return ServicePort(
            transport: ServicePort.Transport(transport),
            name: name.isEmpty ? "\(number)" : name,
            port: number
        )
    }

    /// The key of an own endpoint's entry: its id, or a hash when the id cannot be a key.
    package static func entryKey(_ id: String) -> (key: [UInt8], isID: Bool) {
        let bytes = Array(id.utf8)
        if !bytes.isEmpty, bytes.count <= EntryKey.bytesMax, !bytes.contains(UInt8(ascii: "/")) {
            return (bytes, true)
        }
        let halves = [UInt64(1), 2].map { half in
            SipHash(key: half, half).value(bytes, 0..<bytes.count, and: half)
        }
        let digits = halves.map { $0.hexadecimal(digits: 16) }
        return (Array(digits.joined().utf8), false)
    }
}

extension EndpointRecord {
    /// Converts an own endpoint to the record that is published.
    package init(_ endpoint: Endpoint) {
        self.init(name: Array("\(endpoint.name)".utf8))
        address = endpoint.ipv4
        if let ipv6 = endpoint.ipv6 { moreAddresses = [.v6(ipv6)] }
        if let service = endpoint.service {
            serviceName = Array("\(service.name)".utf8)
            serviceID = service.id.map { Array($0.utf8) } ?? serviceName
            virtualAddress = service.vip4
            if let vip6 = service.vip6 { moreVirtualAddresses = [.v6(vip6)] }
        }
        aliases = endpoint.aliases.map { Array("\($0)".utf8) }
        taskAliases = endpoint.taskAliases.map { Array("\($0)".utf8) }
        containerID = endpoint.containerID.map { Array($0.utf8) } ?? []
        ports = endpoint.ports.map {
            Port(name: Array($0.name.utf8), Port.Transport($0.transport), target: UInt32($0.port))
        }
        if let target = endpoint.target { self.target = Array("\(target)".utf8) }
        isDisabled = endpoint.drained
        isStarting = endpoint.isStarting
        isContainer = endpoint.isContainer
        yieldsToServices = endpoint.yieldsToServices
        isFailing = endpoint.health?.isFailing ?? false
        checkOutput = Array((endpoint.health?.output ?? "").utf8)
    }
}

extension NetworkID {
    /// The id of the network with that name; nil when the name is not a valid id.
    package init?(_ network: DomainName) {
        let id = NetworkID("\(network)")
        guard id.bytes.count <= Self.bytesMax, !id.bytes.contains(UInt8(ascii: "/")) else {
            return nil
        }
        self = id
    }
}

extension ServicePort.Transport {
    fileprivate init(_ transport: EndpointRecord.Port.Transport) {
        switch transport {
        case .tcp: self = .tcp
        case .udp: self = .udp
        case .sctp: self = .sctp
        }
    }
}

extension EndpointRecord.Port.Transport {
    fileprivate init(_ transport: ServicePort.Transport) {
        switch transport {
        case .tcp: self = .tcp
        case .udp: self = .udp
        case .sctp: self = .sctp
        }
    }
}

extension IPAddress {
    fileprivate var v4: IPv4Address? {
        if case .v4(let address) = self { address } else { nil }
    }

    fileprivate var v6: IPv6Address? {
        if case .v6(let address) = self { address } else { nil }
    }
}
