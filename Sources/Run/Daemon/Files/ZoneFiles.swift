import Base
package import Configuration
import HTTPAPI
import LDNS
import LinuxSystem
import Logging
import NameServer
import Names

/// Reads the master files of `dns.zoneFiles`.
enum ZoneFiles {
    /// Seconds, for records without a TTL in a file without a default.
    private static let defaultTTL: UInt32 = 3600

    private static let warningsMax = 20

    /// The records of all files.
    ///
    /// `warnings` gets valid lines that look like mistakes, up to `warningsMax`. `faults` gets
    /// what has no effect. Throws: `StartupError` for the first error, with its file and line.
    static func read(
        _ files: [Configuration.ZoneFile],
        warnings: inout [String],
        faults: inout [String]
    ) throws(StartupError) -> StaticZone {
        var doubts: [String] = []
        defer { warnings += doubts }
        var records: [StaticZone.Entry] = []
        for file in files {
            let text: [UInt8]
            do throws(SystemError) {
                text = try bytes(file.path)
            } catch {
                throw StartupError(
                    error.isTooLarge
                        ? "dns.zoneFiles: \(file.path) has more than \(ZoneText.fileBytesMax >> 20) MiB; serve so large a zone with another server, and name that in dns.domains"
                        : "dns.zoneFiles: \(error); specify readable files",
                    isConfiguration: true
                )
            }
            do throws(ZoneTextError) {
                let parsed = try ZoneText.records(
                    in: text,
                    origin: file.zone,
                    zone: file.zone,
                    defaultTTL: defaultTTL,
                    file: file.path,
                    readFile: bytes
                ) { doubt in
                    if doubts.count < warningsMax { doubts.append("dns.zoneFiles: \(doubt)") }
                }
                // An empty file is probably a failed export and would remove all names of the
                // zone.
                if let zone = file.zone, parsed.isEmpty {
                    throw ZoneTextError(file: file.path, line: 1, reason: .empty(zone: zone))
                }
                if text.allSatisfy({ $0 <= 0x20 }) { faults.append(emptiness(of: file)) }
                faults += parsed.lazy.compactMap { spelling(of: $0, in: file) }.prefix(warningsMax)
                records += parsed.map { record in
                    StaticZone.Entry(
                        owner: record.owner,
                        type: record.type,
                        ttl: record.ttl,
                        data: data(record)
                    )
                }
            } catch {
                throw StartupError("dns.zoneFiles: \(error)", isConfiguration: true)
            }
        }
        return StaticZone(records)
    }

    /// The fault of a file without any text, which a failed export leaves behind.
    static func emptiness(of file: Configuration.ZoneFile) -> String {
        "dns.zoneFiles: \(file.path) is empty; write it again, or put a comment into it to have no records"
    }

    /// Clients ask for a host's name in ASCII; the names of DNS-SD's instances may have any bytes.
    private static func spelling(of record: ZoneRecord, in file: Configuration.ZoneFile) -> String?
    {
        guard record.owner.bytes.contains(where: { $0 >= 0x80 }),
            [.a, .aaaa, .cname, .mx].contains(record.type)
        else { return nil }
        let bytes = record.owner.bytes
        let text = record.owner.labelStarts.map {
            String(decoding: bytes[($0 + 1)...].prefix(Int(bytes[$0])), as: UTF8.self)
        }.joined(separator: ".")
        return
            "dns.zoneFiles: \(file.path):\(record.line): no client asks for \(text.printable()); write \(Punycode.encode(name: text).printable())."
    }

    /// Reads the zone for a start or a reload, and adds its faults to `dns`.
    ///
    /// `running`: the faults so far, at a reload; a file that has become empty then removes no names.
    static func load(
        _ dns: inout Configuration.DNS,
        running: [String]? = nil,
        _ logger: Logger
    ) throws(StartupError) -> StaticZone {
        var warnings: [String] = []
        defer { for warning in warnings { logger.warning("\(warning)") } }
        let zone = try read(dns.zoneFiles, warnings: &warnings, faults: &dns.faults)
        for fault in dns.zoneFiles.map(emptiness)
        where dns.faults.contains(fault) && running?.contains(fault) == false {
            throw StartupError(fault, isConfiguration: true)
        }
        warnings += dns.faults
        return zone
    }

    private static func bytes(_ path: String) throws(SystemError) -> [UInt8] {
        try TextFile.bytes(path: path, bytesMax: ZoneText.fileBytesMax)
    }

    /// Converts record data to the form that the name server can follow or print.
    private static func data(_ record: ZoneRecord) -> RecordData {
        let data = record.data
        switch record.type {
        case .a where data.count == 4: return .a(IPv4Address(data[0], data[1], data[2], data[3]))
        case .aaaa: return IPv6Address(bytes: data).map { .aaaa($0) } ?? .wire(data)
        case .cname, .dname, .ns, .ptr:
            return (try? DomainName(wire: data.dropLast())).map { .name($0) } ?? .wire(data)
        default: return .wire(data)
        }
    }
}

extension Configuration {
    /// Validates the zone files, sandboxes and endpoints as a start would, without starting
    /// anything.
    ///
    /// `listsFaults`: accepts entries without effect, as a start does. Returns warnings about likely mistakes. Throws: `StartupError` for the first fault.
    package func check(listsFaults: Bool = false) throws -> [String] {
        var (warnings, faults) = (warnings, dns.faults)
        _ = try ZoneFiles.read(dns.zoneFiles, warnings: &warnings, faults: &faults)
        if !listsFaults, let fault = faults.first {
            throw StartupError(fault, isConfiguration: true)
        }
        _ = try FilePlan(
            self,
            registry: Registry(policy: NamePolicy(), seed: 0, compiler: .images)
        )
        return warnings
    }
}
