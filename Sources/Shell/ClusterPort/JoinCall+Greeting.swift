import Base
import ClusterWire
import LinuxSystem
import OpenSSL
package import SwarmCore

extension JoinCall {
    /// What listens at the address of a manager.
    package enum Listener: Hashable, Sendable {
        /// A manager of the token's swarm.
        case manager
        case otherSwarm
        /// Such as dockerd.
        case otherProgram
        /// The machine refuses the connection.
        case nothing
        case unknown(String)
    }

    /// Finds out without joining; blocks for up to six seconds.
    package static func listener(at manager: String, for token: JoinToken) -> Listener {
        do {
            let deadline = Clock.now().advanced(milliseconds: 6_000)
            let call = try ManagerCall(
                manager,
                until: deadline,
                port: defaultPort,
                JoinCancellation()
            )
            let context = try TLSContext(
                trusting: nil,
                as: nil,
                speaking: PortIdentity.protocolName
            )
            let answer = try JoinTalk(call.endpoint, context, until: deadline).ask(.askRoot)
            guard case .root(let root) = answer else { return .unknown("it is starting") }
            return SHA256.hash(root.span) == token.digest ? .manager : .otherSwarm
        } catch StreamFault.tls, StreamFault.frame {
            return .otherProgram
        } catch StreamFault.system(let error) where error.isRefused {
            return .nothing
        } catch {
            return .unknown("\(error)")
        }
    }
}
