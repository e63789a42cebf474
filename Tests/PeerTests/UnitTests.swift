import Foundation
import Glibc
import Harness
import Testing

/// The privileges that docs/reference/waggle.service leaves are enough for all features.
@Suite(
    "The systemd unit",
    Requirement.namespaces,
    Requirement.tools("setpriv", "dig", Tool.python),
    .timeLimit(.minutes(10))
)
struct UnitTests {
    private static let text = Folder.text(
        Repository.root.appending(path: "docs/reference/waggle.service").path
    )

    /// The value of a key that occurs once.
    static func value(_ key: String) -> String {
        let line = text.split(separator: "\n").first { $0.hasPrefix("\(key)=") }
        return line.map { String($0.dropFirst(key.count + 1)) } ?? ""
    }

    @Test("it restricts privileges and keeps the sockets")
    func keys() throws {
        #expect(Self.value("NoNewPrivileges") == "yes")
        #expect(Self.value("SystemCallFilter") == "@system-service @mount setns")
        // Both make systemd block openat2.
        #expect(Self.value("RestrictSUIDSGID") == "" && Self.value("DynamicUser") == "")
        #expect(Self.value("NotifyAccess") == "main")
        #expect(Self.value("Restart") == "on-failure")
        #expect(Self.value("StartLimitIntervalSec") == "0")
        #expect(try #require(Int(Self.value("LimitNOFILE"))) >= 65_536)
        let stored = try #require(Int(Self.value("FileDescriptorStoreMax")))
        #expect(stored >= 1024 && stored < 65_536)
        #expect(!Self.value("CapabilityBoundingSet").contains("~"))
        let capabilities = [
            "SYS_ADMIN", "NET_ADMIN", "NET_BIND_SERVICE", "SYS_PTRACE", "DAC_OVERRIDE", "CHOWN",
            "NET_RAW", "SYS_CHROOT", "SETFCAP", "FOWNER", "FSETID", "MKNOD",
        ]
        #expect(words(Self.value("CapabilityBoundingSet")) == capabilities.map { "CAP_\($0)" })
    }

    /// A command prefix that runs a program with the unit's capabilities and no way to gain
    /// others.
    static var confined: [String] {
        let names = value("CapabilityBoundingSet").split(separator: " ")
            .map { $0.lowercased().replacingOccurrences(of: "cap_", with: "+") }
        return [
            "setpriv", "--bounding-set", "-all,\(names.joined(separator: ","))",
            "--inh-caps=-all", "--no-new-privs",
        ]
    }

    @Test("its capabilities are sufficient")
    func capabilities() async throws {
        try await withNode(.init(prefix: Self.confined)) { node in
            let status = Folder.text("/proc/\(try node.pid)/status")
            #expect(status.contains("NoNewPrivs:\t1"))
            try await Self.everything(node)
        }
    }

    /// Uses all features that need privileges: namespaces of other users, port 53, nftables, files
    /// of other users.
    fileprivate static func everything(_ node: Node) async throws {
        try await withNamespace { space in
            let stranger = ["unshare", "--net", "setpriv", "--reuid", "65534", "sleep", "60"]
            try await withBackground(stranger) { sleeper in
                let own = try FileManager.default.destinationOfSymbolicLink(
                    atPath: "/proc/self/ns/net"
                )
                let isThere = await eventually {
                    let path = "/proc/\(sleeper.pid)/ns/net"
                    let link = try? FileManager.default.destinationOfSymbolicLink(atPath: path)
                    let status = Folder.text("/proc/\(sleeper.pid)/status")
                    return link != nil && link != own && status.contains("Uid:\t65534")
                }
                #expect(isThere)
                let file = try node.folder.write("resolv.conf", "nameserver 192.0.2.1\n")
                try FileManager.default.setAttributes(
                    [
                        .ownerAccountID: 65534, .groupOwnerAccountID: 65534,
                        .posixPermissions: 0o600,
                    ],
                    ofItemAtPath: file
                )
                for words in [
                    ["process", "--pid", "\(sleeper.pid)", "--resolv-conf", file],
                    ["redirected", "--netns", space.path, "--redirect"],
                ] {
                    let added = try await node.waggle(
                        ["sandbox", "add", words[0], "--network", "n"] + words.dropFirst()
                    )
                    #expect(added.status == 0, "\(added)")
                }
                let words = ["endpoint", "add", "--network", "n", "--name", "web"]
                _ = try await node.waggle(words + ["--ip", "10.0.1.5"])
                for path in [space.path, "/proc/\(sleeper.pid)/ns/net"] {
                    let reply = try await run([
                        "nsenter", "--net=\(path)", "dig", "+short", "@127.0.0.11", "web",
                    ])
                    #expect(reply.lines == ["10.0.1.5"], "\(path): \(reply)")
                }
                #expect(Folder.text(file).hasPrefix("nameserver 127.0.0.11\n"))
                try await node.restart(SIGTERM)
                try await node.reload("{}")
                try await node.require("sandbox rm process")
                try await node.require("sandbox rm redirected")
                #expect(Folder.text(file) == "nameserver 192.0.2.1\n")
            }
        }
    }
}

/// Compares the unit's system call filter, which only systemd can install, with the calls that the
/// daemon makes.
@Suite(
    "The systemd unit's system call filter",
    Requirement.namespaces,
    Requirement.tools("strace", "systemd-analyze", "setpriv", "dig"),
    .timeLimit(.minutes(10))
)
struct UnitSystemCallTests {
    @Test(
        "it allows all system calls of the daemon",
        .enabled("tracing is forbidden here") { try await tracer(to: "/dev/null") != nil }
    )
    func calls() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let trace = folder.file("trace")
        let strace = try #require(try await Self.tracer(to: trace))
        try await withNode(.init(configuration: "{}", prefix: strace)) { node in
            try await UnitTests.everything(node)
            try await node.end()
        }
        let called = try await Self.check(trace)
        #expect(called.count > 30)
        #expect(called.contains("setns"))
    }

    /// Words before a daemon that write its system calls to a file; nil where tracing is forbidden.
    static func tracer(to path: String) async throws -> [String]? {
        // With -D the daemon stays the direct child and receives the signals.
        let strace = ["strace", "-D", "-f", "-qq", "-e", "signal=none", "-o", path]
        return try await run(strace + ["true"]).status == 0 ? strace : nil
    }

    /// Checks that the unit's filter has all calls of a daemon that has ended, and returns them.
    @discardableResult
    static func check(_ trace: String) async throws -> Set<String> {
        // With -D strace writes its last lines after the daemon has exited.
        _ = await eventually { Folder.text(trace).contains("exit_group(") }
        let filter = UnitTests.value("SystemCallFilter").split(separator: " ").map { String($0) }
        let allowed = try await Self.allowed(filter)
        let called = Set(
            Folder.text(trace).split(separator: "\n").compactMap { line -> String? in
                // The pid is padded to five digits.
                let call = line.drop { $0.isNumber }.drop { $0 == " " }
                guard let end = call.firstIndex(of: "(") else { return nil }
                let name = call[..<end]
                return name.allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" }
                    ? String(name) : nil
            }
        )
        #expect(called.subtracting(allowed) == [])
        return called
    }

    /// Expands systemd's groups of system calls, which may contain other groups.
    private static func allowed(_ names: [String]) async throws -> Set<String> {
        var allowed: Set<String> = []
        var groups = names
        var seen: Set<String> = []
        while let name = groups.popLast() {
            guard name.hasPrefix("@") else {
                allowed.insert(name)
                continue
            }
            if !seen.insert(name).inserted { continue }
            let listed = try await require("systemd-analyze", "syscall-filter", name)
            groups += listed.lines.dropFirst().map { $0.trimmingCharacters(in: .whitespaces) }
                .filter { !$0.hasPrefix("#") }
        }
        return allowed
    }
}
