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
            guard case .v4(let own) = address else {
                let all = try NetworkInterfaces.addresses()
                if all.contains(where: { $0.address == address }) { present.append(address) }
                continue
            }
            guard let mtu = try NetworkInterfaces.mtu(of: own) else { continue }
            present.append(address)
            if address == member.tunnel { tunnelMTU = mtu }
        }
        let managers = member.managers.compactMap { SocketEndpoint($0) }
        if !member.isAddressChosen {
            towardManagers =
                managers.lazy.filter { !$0.address.isV6 }
                .compactMap { Sockets.source(toward: $0) }.first
        }
        if present.count < member.addresses.count {
            replacement = OwnAddress.find(isV4Only: true, seeds: managers.map { .address($0) })
        }
    }
}
