package import Base
package import LinuxSystem
package import Logging
package import Names

/// The files of sandboxes' containers: rewritten when a sandbox is served, put back when it goes.
///
/// A file that cannot be put back keeps its record, so that the next attempt finds it.
package struct SandboxFiles: ~Copyable {
    private var files: RewrittenFiles
    private let logger: Logger

    package init(_ files: consuming RewrittenFiles, logger: Logger) {
        self.files = files
        self.logger = logger
    }

    /// The files that were rewritten and not put back.
    package var paths: [String] { files.places.map { $0.path } }

    /// Makes the files of a sandbox's container fit it.
    ///
    /// `defaults`: upstreams of a sandbox that has none of its own. Returns the settings of its
    /// resolv.conf, if that was read, and the first failure; the files before that one stay rewritten.
    package mutating func fit(
        _ sandbox: Sandbox,
        defaults: [UpstreamChoice]
    ) -> (found: FoundSettings?, problem: SandboxKeeper.Problem?) {
        let wanted = sandbox.files
        var found: FoundSettings?
        do throws(FileProblem) {
            if let path = wanted.resolvConf {
                found = try fitResolvConf(path, of: sandbox, defaults)
            }
            if let path = wanted.hosts, !isTooLarge(path, of: sandbox) {
                _ = try Self.text(path, of: sandbox)
                try fit(path, as: "hosts", usual: "/etc/hosts", of: sandbox) { original in
                    HostsFile.text(
                        original,
                        hostname: wanted.hostname,
                        addresses: wanted.addresses
                    )
                }
                found = found ?? FoundSettings()
                found?.hosts = ExtraHosts(
                    try Self.text(path, of: sandbox) ?? "",
                    besides: wanted.addresses
                )
                if found?.hosts.isCut == true {
                    logger.warning(
                        "DNS has only the first \(ExtraHosts.namesMax) names of a container's hosts file",
                        metadata: ["sandbox": "\(sandbox.name)", "file": "\(path)"]
                    )
                }
            }
            if let path = wanted.hostnameFile, let hostname = wanted.hostname {
                try fit(path, as: "hostname", usual: "/etc/hostname", of: sandbox) { _ in
                    hostname + "\n"
                }
            }
            return (found, nil)
        } catch {
            return (found, error.problem)
        }
    }

    /// A container that has got the machine's block list still has to start.
    private func isTooLarge(_ path: String, of sandbox: Sandbox) -> Bool {
        do throws(SystemError) {
            _ = try ForeignFile.read(.init(path: path, root: sandbox.files.root))
        } catch  where error.isTooLarge {
            logger.warning(
                "a hosts file of over 1 MiB stays as it is, and DNS lacks its names",
                metadata: ["sandbox": "\(sandbox.name)", "file": "\(path)"]
            )
            return true
        } catch {}
        return false
    }

    /// Puts back a file; returns the error when that fails.
    package mutating func restore(_ path: String) -> SystemError? {
        do throws(SystemError) {
            if try files.restore(path) == .edited { warnOfEdit(["file": "\(path)"]) }
            return nil
        } catch {
            return error
        }
    }

    private struct FileProblem: Error {
        let problem: SandboxKeeper.Problem

        init(_ file: String, _ why: String, _ advice: String) {
            problem = .init(.file, error: "\(file): \(why)", advice: advice)
        }
    }

    private mutating func fitResolvConf(
        _ path: String,
        of sandbox: Sandbox,
        _ defaults: [UpstreamChoice]
    ) throws(FileProblem) -> FoundSettings {
        let host = Self.hostServers()
        var circumstances = ResolvConfRewrite.Circumstances(
            path: path,
            resolver: resolverAddress(of: sandbox),
            named: sandbox.upstreams,
            defaults: defaults,
            hostServers: Set(host)
        )
        let current = try Self.text(path, of: sandbox) ?? ""
        let first =
            files.has(path) ? files.original(of: path).flatMap { try? SavedText.text($0) } : current
        circumstances.history = ServerHistory(
            original: first ?? "",
            written: files.written(to: path).flatMap { try? SavedText.text($0) },
            current: current,
            host: host
        )
        if !ServerHistory.serversBeforeOwn(in: current).isEmpty {
            do throws(SystemError) {
                try files.replaceEdit(
                    .init(path: path, root: sandbox.files.root),
                    by: Array(ResolvConfRewrite(first, circumstances).text.utf8)
                )
            } catch {
                throw FileProblem("resolv.conf \(path)", "\(error)", Self.advice(error))
            }
        }
        try fit(path, as: "resolv.conf", usual: "/etc/resolv.conf", of: sandbox) { original in
            ResolvConfRewrite(original, circumstances).text
        }
        let original = files.original(of: path).flatMap { try? SavedText.text($0) }
        let rewrite = ResolvConfRewrite(original, circumstances)
        for warning in rewrite.warnings {
            logger.warning(
                "resolv.conf",
                metadata: ["sandbox": "\(sandbox.name)", "what": "\(warning)"]
            )
        }
        var found = rewrite.found
        found.upstreams = circumstances.history.upstreams(of: found.upstreams, host: host)
        return found
    }

    /// Nil if the file cannot be read, which its rewrite reports.
    private static func text(_ path: String, of sandbox: Sandbox) throws(FileProblem) -> String? {
        guard let bytes = try? ForeignFile.read(.init(path: path, root: sandbox.files.root)) else {
            return nil
        }
        do {
            return try SavedText.text(bytes)
        } catch {
            throw FileProblem(path, "it has zero bytes, as UTF-16 has", "save it as UTF-8")
        }
    }

    /// A number that changes with the files that `fit` reads; nil if one cannot be read now.
    package static func digest(of sandbox: Sandbox) -> Int? {
        var hasher = Hasher()
        hasher.combine(hostServers())
        for path in sandbox.files.paths {
            guard let text = try? text(path, of: sandbox) else {
                if path == sandbox.files.hosts { continue }
                return nil
            }
            hasher.combine(text)
        }
        return hasher.finalize()
    }

    /// `usual` is the host's own file of this kind, which a container may have mounted.
    private mutating func fit(
        _ path: String,
        as kind: String,
        usual: String,
        of sandbox: Sandbox,
        _ text: (String?) -> String
    ) throws(FileProblem) {
        let place = ForeignFile.Place(path: path, root: sandbox.files.root)
        // A path inside a root cannot lead to the host's own file.
        let own = place.root == nil ? try? FileIdentity(path: usual) : nil
        if own != nil, (try? FileIdentity(path: path)) == own {
            throw FileProblem(
                "\(kind) \(path)",
                "it is the host's own file",
                "give the container a copy"
            )
        }
        do throws(SystemError) {
            let outcome = try files.rewrite(place) { original in
                Array(text(original.flatMap { try? SavedText.text($0) }).utf8)
            }
            if outcome == .edited {
                warnOfEdit(["sandbox": "\(sandbox.name)", "file": "\(path)"])
            }
        } catch {
            throw FileProblem("\(kind) \(path)", "\(error)", Self.advice(error))
        }
    }

    private func warnOfEdit(_ metadata: Logger.Metadata) {
        logger.warning(
            "a container's file was changed by another program and is not restored",
            metadata: metadata
        )
    }

    private static func advice(_ error: SystemError) -> String {
        if error.isDiskFull { return "free space there or in the state directory" }
        if error.isNoSuchFile { return "create its directory, or omit the file" }
        return "specify a writable file, or omit it"
    }

    /// The address for a resolv.conf, which has no room for a port.
    private func resolverAddress(of sandbox: Sandbox) -> IPAddress {
        guard case .address(let endpoint) = sandbox.place else { return ResolvConf.ownAddress }
        if endpoint.port == 53, !endpoint.address.isUnspecified { return endpoint.address }
        logger.warning(
            "a resolv.conf names \(ResolvConf.ownAddress) port 53, where no resolver listens yet",
            metadata: ["sandbox": "\(sandbox.name)", "listens": "\(endpoint)"]
        )
        return ResolvConf.ownAddress
    }

    /// The host's servers, including those behind the stub of systemd-resolved, which engines
    /// copy.
    package static func hostServers() -> [IPAddress] {
        var servers: [IPAddress] = []
        for path in ["/etc/resolv.conf", ResolvConf.systemdPath] {
            // `HostUpstreams` reports a file that cannot be read.
            guard let text = try? TextFile.text(ifAny: path, bytesMax: 1 << 20) else { continue }
            servers.append(
                contentsOf:
                    ResolvConf(text).nameServers.map { $0.endpoint.address }
            )
        }
        return servers
    }
}
