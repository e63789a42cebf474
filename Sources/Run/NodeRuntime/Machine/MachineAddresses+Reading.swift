import Base
import LinuxSystem
import Node

extension MachineAddresses {
    /// Reads them with a few system calls, however many interfaces containers have.
    ///
    /// Throws: `SystemError` if it is not known whether the machine has an address.
    init(of member: Member) throws(SystemError) {
        self.init()
        for address in member.addresses {
            guard let mtu = try NetworkInterfaces.mtu(of: address) else { continue }
            present.append(address)
            if address == member.tunnel { tunnelMTU = mtu }
        }
        let managers = member.managers.compactMap { SocketEndpoint($0) }
        if !member.isAddressChosen {
            towardManagers =
                managers.lazy.filter { $0.address.isV6 == (member.host?.isV6 == true) }
                .compactMap { Sockets.source(toward: $0) }.first.map {
                    OwnAddress.lasting(for: $0, preferring: member.host)
                }
        }
        if present.count < member.addresses.count {
            replacement = OwnAddress.find(like: member.host, toward: managers)
        }
    }
}
