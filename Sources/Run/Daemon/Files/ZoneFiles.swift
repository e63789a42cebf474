import Base
package import Configuration
import HTTPAPI
import LDNS
import LinuxSystem
import Logging
import NameServer
import Names

/// The master files of `dns.zoneFiles`, as they were last read.
struct ZoneFiles: Sendable {
    /// One file with those that it includes.
    private struct File: Sendable {
        let setting: Configuration.ZoneFile
        /// The texts by path, since times and sizes of files would miss some changes.
        var texts: [String: [UInt8]] = [:]
        var records: [StaticZone.Entry] = []
        var doubts: [String] = []
        var faults: [String] = []

        var isUnchanged: Bool { texts.allSatisfy { (try? bytes($0.key)) == $0.value } }
    }

    /// Seconds, for records without a TTL in a file without a default.
    private static let defaultTTL: UInt32 = 3600

    private static let warningsMax = 20

    private var files: [File] = []
    /// Whether the records may differ from those of the earlier reading.
    private(set) var hasChanged = false

    /// Valid lines that look like mistakes.
    var doubts: [String] { Array(files.flatMap(\.doubts).prefix(Self.warningsMax)) }
    /// What has no effect.
    var faults: [String] { files.flatMap(\.faults) }
    /// The records of all files.
    var zone: StaticZone { StaticZone(files.flatMap(\.records)) }

    init() {}

    /// Parses only the files that differ from those of `earlier`.
    ///
    /// Throws: `StartupError` for the first error, with its file and line.
    init(
        _ settings: [Configuration.ZoneFile],
        after earlier: ZoneFiles = ZoneFiles()
    ) throws(StartupError) {
        hasChanged = settings != earlier.files.map(\.setting)
        for setting in settings {
            if let known = earlier.files.first(where: { $0.setting == setting }), known.isUnchanged
            {
                files.append(known)
            } else {
                files.append(try Self.read(setting))
                hasChanged = true
            }
        }
    }

    private static func read(_ setting: Configuration.ZoneFile) throws(StartupError) -> File {
        var (texts, doubts) = ([String: [UInt8]](), [String]())
        func keep(_ path: String) throws(SystemError) -> [UInt8] {
            if let known = texts[path] { return known }
            let text = try bytes(path)
            texts[path] = text
            return text
        }
        let text: [UInt8]
        do throws(SystemError) {
            text = try keep(setting.path)
        } catch {
            throw StartupError(
                error.isTooLarge
                    ? "dns.zoneFiles: \(setting.path) has more than \(ZoneText.fileBytesMax >> 20) MiB; serve so large a zone with another server, and name that in dns.domains"
                    : "dns.zoneFiles: \(error); specify readable files",
                isConfiguration: true
            )
        }
        do throws(ZoneTextError) {
            let parsed = try ZoneText.records(
                in: text,
                origin: setting.zone,
                zone: setting.zone,
                defaultTTL: defaultTTL,
                file: setting.path,
                readFile: keep
            ) { doubt in
                if doubts.count < warningsMax { doubts.append("dns.zoneFiles: \(doubt)") }
            }
            // An empty file is probably a failed export and would remove all names of the
            // zone.
            if let zone = setting.zone, parsed.isEmpty {
                throw ZoneTextError(file: setting.path, line: 1, reason: .empty(zone: zone))
            }
            var file = File(setting: setting, texts: texts, doubts: doubts)
            if text.allSatisfy({ $0 <= 0x20 }) { file.faults.append(emptiness(of: setting)) }
            file.faults += parsed.compactMap { spelling(of: $0, in: setting) }.prefix(warningsMax)
            file.records = parsed.map {
                StaticZone.Entry(owner: $0.owner, type: $0.type, ttl: $0.ttl, data: data($0))
            }
            return file
        } catch {
            throw StartupError("dns.zoneFiles: \(error)", isConfiguration: true)
        }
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

    /// Reads the files again for a start or a reload, and adds their faults to `dns`.
    ///
    /// `isReload`: a file that has become empty then removes no names.
    func loading(
        _ dns: inout Configuration.DNS,
        isReload: Bool,
        _ logger: Logger
    ) throws(StartupError) -> ZoneFiles {
        let new = try ZoneFiles(dns.zoneFiles, after: self)
        for fault in dns.zoneFiles.map(Self.emptiness)
        where isReload && new.faults.contains(fault) && !faults.contains(fault) {
            throw StartupError(fault, isConfiguration: true)
        }
        dns.faults += new.faults
        for warning in new.doubts + dns.faults { logger.warning("\(warning)") }
        return new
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
        let files = try ZoneFiles(dns.zoneFiles)
        if !listsFaults, let fault = (dns.faults + files.faults).first {
            throw StartupError(fault, isConfiguration: true)
        }
        _ = try FilePlan(
            self,
            registry: Registry(policy: NamePolicy(), seed: 0, compiler: .images)
        )
        return warnings + files.doubts
    }
}
