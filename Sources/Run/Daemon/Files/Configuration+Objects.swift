import Base
import Configuration
import HTTPAPI
import LinuxSystem
import Names

extension FilePlan {
    /// The changes that a configuration asks for.
    ///
    /// Throws: `StartupError` for an object that cannot be there; then nothing may be changed.
    init(_ configuration: Configuration, registry: borrowing Registry) throws(StartupError) {
        let objects = try configuration.objects()
        do throws(Clash) {
            self = try FilePlan(objects, registry: registry)
        } catch {
            throw StartupError("configuration: \(error)", isConfiguration: true)
        }
    }
}

extension Configuration {
    fileprivate func objects() throws(StartupError) -> FileObjects {
        let now = Clock.now()
        var objects = FileObjects()
        for (index, request) in sandboxes.enumerated() {
            do throws(SystemError) {
                objects.sandboxes.append(try RequestMapping.sandbox(request, origin: .file))
            } catch {
                throw Self.noProcess("sandboxes[\(index)]", error)
            }
        }
        for (index, request) in endpoints.enumerated() {
            do throws(SystemError) {
                objects.endpoints.append(
                    try RequestMapping.endpoint(
                        request,
                        id: Self.id(of: request),
                        origin: .file,
                        startTime: nil,
                        at: now
                    )
                )
            } catch {
                throw Self.noProcess("endpoints[\(index)]", error)
            }
        }
        objects.networks = networks.map { (RequestMapping.name($0.name), $0.subnets) }
        if let listen = metrics.listen, metrics.isExplicit {
            objects.listeners.append(("metrics.listen", listen))
        }
        if let gossip, gossip.isExplicit { objects.listeners.append(("gossip.bind", gossip.bind)) }
        return objects
    }

    private static func noProcess(_ key: String, _ error: SystemError) -> StartupError {
        StartupError(
            "configuration: \(key).pid: \(error); specify the id of a running process",
            isConfiguration: true
        )
    }

    /// An id that stays the same for an entry of the file at every start.
    private static func id(of request: EndpointRequest) -> String {
        let addresses = [request.ip.map { "\($0)" }, request.ip6.map { "\($0)" }, request.target]
        let text = ([request.network, request.name] + addresses.compactMap { $0 })
            .joined(separator: " ")
        return "file-" + (NameHash.of(Array(text.utf8), seed: 0) >> 16).hexadecimal(digits: 12)
    }
}
