import Base
import Configuration
import Daemon
import HTTPAPI
import JSONWire
import Names

/// One JSON document, parsed first as any document, then as a daemon's configuration file.
func fuzzJSON(_ bytes: [UInt8]) {
    checkDocument(bytes)
    checkConfiguration(bytes)
}

private func checkDocument(_ bytes: [UInt8]) {
    let value: JSONValue
    do throws(JSONError) {
        value = try JSONValue(parsing: bytes)
    } catch {
        invariant(error.line >= 1 && error.column >= 1, "a place: \(error)")
        // Columns count bytes of UTF-8, also in a document that came as UTF-16.
        invariant(error.line + error.column <= bytes.count + 2, "inside: \(error)")
        return
    }
    let written = value.bytes
    guard let again = try? JSONValue(parsing: written) else {
        fatalError("what is written can be read: \(value)")
    }
    invariant(again == value && again.bytes == written, "\(value)")
    invariant(written.allSatisfy { $0 >= 0x20 && $0 != 0x7f }, "no control byte: \(value)")
}

private func checkConfiguration(_ bytes: [UInt8]) {
    let surroundings = Configuration.Surroundings(
        environment: [:],
        isRoot: true,
        hostName: "node-1"
    )
    let configuration: Configuration
    do throws(ConfigurationError) {
        configuration = try Configuration.load(
            file: "conf/waggle.json",
            flags: Configuration.Flags(),
            surroundings: surroundings,
            readFile: { _ in bytes }
        )
    } catch {
        // The error is printed on one line of a terminal.
        invariant(!error.description.utf8.contains { $0 < 0x20 }, "\(error)")
        return
    }
    invariant(configuration.stateDirectory.hasPrefix("/"), "\(configuration)")
    invariant((1...64).contains(configuration.dns.threads), "\(configuration)")
    invariant(configuration.dns.ttl.task <= 86_400, "\(configuration)")
    for sandbox in configuration.sandboxes {
        invariant((try? SandboxRequest(sandbox.json)) == sandbox, "\(sandbox)")
    }
    for endpoint in configuration.endpoints {
        invariant((try? EndpointRequest(endpoint.json)) == endpoint, "\(endpoint)")
    }
    for network in configuration.networks {
        invariant((try? NetworkAttach(network.json)) == network, "\(network)")
    }
}
