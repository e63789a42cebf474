import HTTPAPI
import JSONWire
import Names

/// The state of a container, which its runtime passes to a hook on stdin.
///
/// Source: OCI runtime specification, `runtime.md`, State. Runtimes add their own keys, so unknown
/// keys are ignored.
package struct OCIState: Hashable, Sendable {
    package enum Status: String, CaseIterable, Sendable {
        case creating, created, running, stopped
    }

    /// Runtimes write a few hundred bytes plus the annotations.
    package static let bytesMax = 1 << 20

    package let id: String
    package let status: Status
    /// The container's first process in the host's PID namespace; nil once it has stopped.
    package let pid: Int?
    /// Absolute path of the folder with `config.json`.
    package let bundle: String
    package let annotations: [String: String]

    /// Throws: `JSONError` or `FieldError` for an invalid document.
    package init(parsing bytes: [UInt8]) throws {
        let limits = JSONLimits(bytesMax: Self.bytesMax, depthMax: 16, valueCountMax: 65_536)
        var reader = try ObjectReader(try JSONValue(parsing: bytes, limits: limits))
        guard let id = try reader.string("id"), !id.isEmpty else {
            throw reader.missing("id", allowed: "the container's id")
        }
        let statuses = Status.allCases.map { $0.rawValue }
        guard let status = try reader.choice("status", of: statuses).flatMap(Status.init) else {
            throw reader.missing("status", allowed: "one of \(statuses.joined(separator: ", "))")
        }
        guard let bundle = try reader.absolutePath("bundle") else {
            throw reader.missing("bundle", allowed: "the absolute path of the bundle")
        }
        // Missing or 0 for a stopped container.
        let pid = try reader.int("pid", in: 0...SandboxRequest.pidMax)
        if status != .stopped, pid ?? 0 == 0 {
            throw reader.missing("pid", allowed: "the id of the container's first process")
        }
        self.id = id
        self.status = status
        self.pid = status == .stopped ? nil : pid
        self.bundle = bundle
        annotations = try Self.annotations(&reader)
    }

    /// Throws: `FieldError` unless all values are strings.
    static func annotations(_ reader: inout ObjectReader) throws(FieldError) -> [String: String] {
        guard var list = try reader.object("annotations") else { return [:] }
        var annotations: [String: String] = [:]
        for key in list.keys { annotations[key] = try list.string(key) }
        return annotations
    }
}
