import Base
import LinuxSystem
import SwarmCore

/// Where a node reaches managers.
struct LinkRoutes {
    /// The port of managers whose address has none.
    private static let defaultPort: UInt16 = 2377
    /// The time in milliseconds in which a log has to be opened; managers wait no longer.
    private static let callMilliseconds: UInt64 = 20_000

    /// The manager of the session.
    var current: SocketEndpoint?
    /// The manager through which the session reaches it, if any.
    var relay: SocketEndpoint?
    /// The addresses of all managers.
    var managers: [String] = []
    /// This node's own manager, and where it is reached from here.
    var own: (address: String, endpoint: SocketEndpoint)?
    /// The managers whose calls are not open yet.
    private var readers: [CallID: (endpoint: SocketEndpoint, limit: Moment)] = [:]

    /// Reads an address; nil if it is none.
    func find(_ address: String) -> SeedAddress? {
        if let own, own.address == address { return .address(own.endpoint) }
        return SeedAddress(address, defaultPort: Self.defaultPort)
    }

    /// Notes which manager has called; the address is empty for that of the session.
    mutating func note(_ id: CallID, to address: String) {
        let now = Clock.now()
        readers = readers.filter { now < $0.value.limit }
        var endpoint = current
        if !address.isEmpty, case .address(let other)? = find(address) { endpoint = other }
        let limit = now.advanced(milliseconds: Self.callMilliseconds)
        if let endpoint { readers[id] = (endpoint, limit) }
    }

    /// Another manager that may reach one which this node does not.
    func relay(to target: SocketEndpoint) -> SocketEndpoint? {
        let others = managers.filter { $0 != own?.address }.compactMap { SocketEndpoint($0) }
        return ([relay ?? current].compactMap(\.self) + others).first {
            $0 != target && $0 != own?.endpoint
        }
    }

    /// The manager that has called.
    mutating func take(_ id: CallID) -> SocketEndpoint? {
        readers.removeValue(forKey: id)?.endpoint
    }
}
