import Foundation

/// Other name servers, each with one thread, without logs and with the same names, in the field's
/// folder.
extension Field {
    private static let zoneText =
        """
        $ORIGIN bench.
        $TTL 5
        @ SOA ns hostmaster 1 60 30 3600 5
        @ NS ns
        ns A 127.0.0.1
        one A \(oneAddress)

        """ + threeAddresses.map { "web A \($0)\n" }.joined()

    /// Starts the installed ones and prints a line for each missing one.
    func startRivals() throws -> [Peer] {
        try start([
            ("knotd", startKnot), ("nsd", startNSD), ("dnsmasq", { try self.startDnsmasq($0) }),
            ("unbound", { try self.startUnbound($0) }),
            ("coredns", { try self.startCoreDNS($0) }),
        ]) + startEarlier()
    }

    /// Starts those that can forward, with their default of a random port for each query.
    func startForwarders(upstream: UInt16) throws -> [Peer] {
        let zone = """
              do-not-query-localhost: no
            forward-zone:
              name: "."
              forward-addr: 127.0.0.1@\(upstream)

            """
        return try start([
            ("dnsmasq", { try self.startDnsmasq($0, ["--server=127.0.0.1#\(upstream)"]) }),
            ("unbound", { try self.startUnbound($0, zone) }),
            ("coredns", { try self.startCoreDNS($0, "forward . 127.0.0.1:\(upstream)") }),
        ]) + startEarlier(upstream: upstream)
    }

    /// The build of Waggle that `WAGGLE_EARLIER` names.
    private func startEarlier(upstream: UInt16? = nil) throws -> [Peer] {
        guard let program = ProcessInfo.processInfo.environment["WAGGLE_EARLIER"] else { return [] }
        return try startWaggle("earlier", Wishes(program: program, upstream: upstream)).map { [$0] }
            ?? []
    }

    private func start(_ rivals: [(String, (String) throws -> Peer?)]) throws -> [Peer] {
        try rivals.compactMap { name, start in
            guard let program = Peer.path(of: name) else {
                print("\(name) is not here: left out (`make bench` as root installs it)")
                return nil
            }
            let peer = try start(program)
            if peer == nil { print("\(name) does not answer: left out") }
            return peer
        }
    }

    private func startKnot(_ program: String) throws -> Peer? {
        let place = Peer.Place(port: takePort())
        let zone = try write("knot.zone", Self.zoneText)
        let configuration = try write(
            "knot.conf",
            """
            server:
              rundir: "\(folder.path)"
              listen: 127.0.0.1@\(place.port)
              udp-workers: 1
              tcp-workers: 1
              background-workers: 1
            database:
              storage: "\(folder.path)"
            zone:
              - domain: bench
                file: "\(zone)"
            """
        )
        return try start("knotd", [program, "-c", configuration], place)
    }

    private func startCoreDNS(_ program: String, _ more: String = "") throws -> Peer? {
        let place = Peer.Place(port: takePort())
        let zone = try write("coredns.zone", Self.zoneText)
        let configuration = try write(
            "Corefile",
            ".:\(place.port) {\nbind 127.0.0.1\nfile \(zone) bench\n\(more)\n}\n"
        )
        return try start(
            "coredns",
            ["/usr/bin/env", "GOMAXPROCS=1", program, "-quiet", "-conf", configuration],
            place
        )
    }

    private func startNSD(_ program: String) throws -> Peer? {
        let place = Peer.Place(port: takePort())
        let zone = try write("nsd.zone", Self.zoneText)
        let configuration = try write(
            "nsd.conf",
            """
            server:
              ip-address: 127.0.0.1@\(place.port)
              server-count: 1
              username: ""
              chroot: ""
              database: ""
              zonesdir: "\(folder.path)"
              pidfile: "\(folder.path)/nsd.pid"
              xfrdfile: "\(folder.path)/nsd.xfrd"
              xfrdir: "\(folder.path)"
              zonelistfile: "\(folder.path)/nsd.zones"
              logfile: "/dev/null"
              verbosity: 0
              minimal-responses: yes
              rrl-ratelimit: 0
              rrl-whitelist-ratelimit: 0
            remote-control:
              control-enable: no
            zone:
              name: bench
              zonefile: "\(zone)"
            """
        )
        return try start("nsd", [program, "-d", "-c", configuration], place)
    }

    private func startDnsmasq(_ program: String, _ flags: [String] = []) throws -> Peer? {
        let place = Peer.Place(port: takePort())
        let lines = ["\(Self.oneAddress) one.bench"] + Self.threeAddresses.map { "\($0) web.bench" }
        let hosts = try write("dnsmasq.hosts", lines.joined(separator: "\n") + "\n")
        // dnsmasq closes all inherited descriptors. Foundation uses one of them to see whether a
        // process has ended, so a shell keeps it open.
        let script = "trap 'kill $child; wait; exit' TERM; \"$@\" & child=$!; wait"
        return try start(
            "dnsmasq",
            [
                "/bin/sh", "-c", script, "sh", program, "--keep-in-foreground",
                "--conf-file=/dev/null", "--no-hosts",
                "--addn-hosts=\(hosts)", "--no-resolv", "--port=\(place.port)",
                "--listen-address=127.0.0.1", "--bind-interfaces", "--local-ttl=5", "--user=root",
                "--pid-file=\(folder.path)/dnsmasq.pid", "--log-facility=/dev/null",
            ] + flags,
            place
        )
    }

    private func startUnbound(_ program: String, _ more: String = "") throws -> Peer? {
        let place = Peer.Place(port: takePort())
        let records =
            ["one.bench. 5 IN A \(Self.oneAddress)"]
            + Self.threeAddresses.map { "web.bench. 5 IN A \($0)" }
        let configuration = try write(
            "unbound.conf",
            """
            server:
              interface: 127.0.0.1@\(place.port)
              num-threads: 1
              do-daemonize: no
              chroot: ""
              username: ""
              directory: "\(folder.path)"
              pidfile: "\(folder.path)/unbound.pid"
              logfile: "/dev/null"
              use-syslog: no
              verbosity: 0
              module-config: "iterator"
              local-zone: "bench." static

            """ + records.map { "  local-data: \"\($0)\"\n" }.joined()
                + more + "remote-control:\n  control-enable: no\n"
        )
        return try start("unbound", [program, "-d", "-c", configuration], place)
    }
}
