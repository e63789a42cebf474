package import DataPlane
import NameServer

extension MachineFeatures {
    /// The whole trial, with the name server's rules.
    package static func missing(isRemapped: Bool) throws -> Missing? {
        try missing(isRemapped: isRemapped) { NameServer.tryRedirect() }
    }
}
