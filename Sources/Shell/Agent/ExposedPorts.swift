import JSONWire
import SwarmCore
import Synchronization

/// The ports that the images of tasks expose, from the inspections of their containers.
package final class ExposedPorts: Sendable {
    private let ports = Mutex<[String: [String]]>([:])

    /// Begins without containers.
    package init() {}

    /// Such as `80/tcp`, in a fixed order.
    package func of(container: String) -> [String] { ports.withLock { $0[container] ?? [] } }

    func note(_ container: JSONValue, id: String) {
        guard let config = container["Config"], let exposed = config["ExposedPorts"]?.objectValue,
            config["Labels"]?[ContainerLabel.task] != nil
        else { return }
        ports.withLock { $0[id] = Array(exposed.map(\.key).sorted().prefix(NamedPort.countMax)) }
    }

    func forget(_ container: String) { ports.withLock { $0[container] = nil } }
}
