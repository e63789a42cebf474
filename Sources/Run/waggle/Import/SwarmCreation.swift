import HTTPAPI
import JSONWire
import LinuxSystem

/// Creates the objects of saved specs, and says what became of each.
struct SwarmCreation {
    private static let secretBytesMax = 500 << 10

    private let here: LocalAPI
    private let secretFolder: String?

    init(_ here: LocalAPI, secretFolder: String?) {
        self.here = here
        self.secretFolder = secretFolder
    }

    /// Throws: `CommandFailure` at the end if an object was refused, or at once if the daemon does
    /// not answer.
    func create(_ specs: SwarmSpecs) async throws {
        var ids: [SwarmSpecs.Kind: [String: String]] = [:]
        var refusals = 0
        for kind in SwarmSpecs.Kind.allCases {
            ids[kind] = try await existing(kind)
            for spec in specs[kind] {
                let name = SwarmSpecs.name(of: spec) ?? ""
                if ids[kind]?[name] != nil {
                    Console.write("\(kind.noun) \(name): exists")
                    continue
                }
                do {
                    let body = try complete(spec, kind, ids)
                    let made = try await here.docker("POST", [kind.rawValue, "create"], body)
                    ids[kind]?[name] = made["ID"]?.stringValue ?? made["Id"]?.stringValue
                    Console.write("\(kind.noun) \(name): created")
                } catch let failure as CommandFailure {
                    refusals += 1
                    Console.complain("\(kind.noun) \(name): \(failure.why)")
                }
            }
        }
        if refusals == 0 { return }
        throw CommandFailure(
            .failed,
            what: "import create",
            why: "\(refusals) of them could not be created",
            advice: "change the file or the swarm and run the command again"
        )
    }

    /// The ids by name of what the swarm has.
    private func existing(_ kind: SwarmSpecs.Kind) async throws -> [String: String] {
        var ids: [String: String] = [:]
        for object in try await here.docker("GET", [kind.rawValue]).arrayValue ?? [] {
            // The machine's own networks are no obstacle.
            if object["Scope"] == "local" { continue }
            let name = object["Name"]?.stringValue ?? object["Spec"]?["Name"]?.stringValue
            if let name { ids[name] = object["ID"]?.stringValue ?? object["Id"]?.stringValue }
        }
        return ids
    }

    private func complete(
        _ spec: JSONValue,
        _ kind: SwarmSpecs.Kind,
        _ ids: [SwarmSpecs.Kind: [String: String]]
    ) throws -> JSONValue {
        switch kind {
        case .networks, .configs: return spec
        case .services: return SwarmSpecs.service(spec, ids)
        case .secrets:
            // An external driver has the value itself.
            if spec["Driver"]?["Name"]?.stringValue ?? "" != "" { return spec }
            var spec = spec
            spec["Data"] = .string(Base64.encode(try value(of: SwarmSpecs.name(of: spec) ?? "")))
            return spec
        }
    }

    private func value(of secret: String) throws -> [UInt8] {
        if let secretFolder {
            do throws(SystemError) {
                return try TextFile.bytes(
                    path: "\(secretFolder)/\(secret)",
                    bytesMax: Self.secretBytesMax
                )
            } catch {
                throw CommandFailure(.failed, what: "", why: "\(error)")
            }
        }
        guard let line = StandardStream.hiddenLine(after: "Value of the secret \(secret): ") else {
            throw CommandFailure(
                .failed,
                what: "",
                why: "no value; specify a directory with --secrets"
            )
        }
        return Array(line.utf8)
    }
}
