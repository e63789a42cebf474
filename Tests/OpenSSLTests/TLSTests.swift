import OpenSSL
import Testing

/// One side of a connection, with the data it received and its error.
struct End: ~Copyable {
    var session: TLSSession
    var read: [UInt8] = []
    var fault: TLSFault?

    /// Passes bytes to the session, `step` at a time.
    mutating func receive(_ bytes: [UInt8], step: Int = .max) {
        var rest = bytes[...]
        while !rest.isEmpty {
            do throws(TLSFault) {
                try session.receive(Array(rest.prefix(step)).span, into: &read)
            } catch { fault = error }
            rest = rest.dropFirst(step)
        }
    }

    /// The state as a value that can be compared.
    var seen: Seen {
        Seen(
            isOpen: session.isOpen,
            isEnded: session.isEnded,
            peer: session.peer?.subject,
            read: read,
            fault: fault
        )
    }

    struct Seen: Equatable {
        var isOpen = true
        var isEnded = false
        var peer: CertificateSubject?
        var read: [UInt8] = []
        var fault: TLSFault?
    }
}

/// Both sides of a connection.
struct Pair: ~Copyable {
    var client: End
    var server: End

    init(
        _ client: borrowing TLSContext,
        _ server: borrowing TLSContext,
        expecting name: String = Issued.name
    ) {
        self.client = End(session: TLSSession(connecting: client, expecting: name))
        self.server = End(session: TLSSession(accepting: server))
    }

    /// Passes bytes in both directions until neither side has any.
    mutating func run(step: Int = .max) -> (client: End.Seen, server: End.Seen) {
        while true {
            let up = client.session.takeOutgoing()
            let down = server.session.takeOutgoing()
            if up.isEmpty, down.isEmpty { return (client.seen, server.seen) }
            server.receive(up, step: step)
            client.receive(down, step: step)
        }
    }
}

@Suite("OpenSSL: TLS without sockets")
struct TLSTests {
    private static let speaks: StaticString = "waggle-test"

    private static func context(
        _ authority: CertificateAuthority,
        _ identity: TLSContext.Identity?,
        speaking name: StaticString = speaks
    ) throws -> TLSContext {
        try TLSContext(trusting: authority.certificate, as: identity, speaking: name)
    }

    @Test(
        "Both sides authenticate each other and exchange data, in pieces of any size",
        arguments: [1, 100, .max]
    )
    func mutual(step: Int) throws {
        let authority = try Issued.authority()
        let server = try Self.context(authority, Issued.identity(authority))
        let client = try Self.context(authority, Issued.identity(authority, commonName: "node-2"))
        var pair = Pair(client, server)
        var seen = pair.run(step: step)
        let (first, second) = (Issued.subject("node-1"), Issued.subject("node-2"))
        #expect(seen == (End.Seen(peer: first), End.Seen(peer: second)))
        let text = (0..<40_000).map { UInt8(truncatingIfNeeded: $0 * 7) }
        try pair.client.session.send(text.span)
        try pair.server.session.send([1, 2, 3].span)
        pair.client.session.end()
        seen = pair.run(step: step)
        #expect(seen.client == End.Seen(peer: first, read: [1, 2, 3]))
        #expect(seen.server == End.Seen(isEnded: true, peer: second, read: text))
    }

    @Test(
        "Data that is encrypted into a buffer follows what it holds",
        arguments: [0, 1, 16_384, 16_385, 300_000]
    )
    func appending(count: Int) throws {
        let authority = try Issued.authority()
        let server = try Self.context(authority, Issued.identity(authority))
        var pair = Pair(try Self.context(authority, nil), server)
        _ = pair.run()
        let text = (0..<count).map { UInt8(truncatingIfNeeded: $0 % 251) }
        var cipher: [UInt8] = []
        for _ in 1...2 { try pair.client.session.send(text.span, into: &cipher) }
        pair.server.receive(cipher)
        #expect(pair.server.seen == End.Seen(read: text + text))
    }

    @Test("A client without a certificate is accepted, and has no name")
    func anonymous() throws {
        let authority = try Issued.authority()
        let server = try Self.context(authority, Issued.identity(authority))
        var pair = Pair(try Self.context(authority, nil), server)
        let seen = pair.run()
        #expect(seen.client == End.Seen(peer: Issued.subject("node-1")))
        #expect(seen.server == End.Seen())
    }

    @Test("A client with an expired certificate or another root is refused, and gets an alert")
    func refusedClients() throws {
        let (authority, other) = (try Issued.authority(), try Issued.authority())
        let server = try Self.context(authority, Issued.identity(authority))
        for (identity, number) in [
            (try Issued.identity(other), 20), (try Issued.identity(authority, endingIn: -60), 10),
        ] {
            var pair = Pair(try Self.context(authority, identity), server)
            let seen = pair.run()
            #expect(seen.server == End.Seen(isOpen: false, fault: .certificate(number)))
            #expect(seen.client.fault != nil)
        }
    }

    @Test("A server that allows it accepts an expired certificate, but no other root's")
    func expiredClients() throws {
        let (authority, other) = (try Issued.authority(), try Issued.authority())
        let server = try TLSContext(
            trusting: authority.certificate,
            as: Issued.identity(authority),
            speaking: Self.speaks,
            allowsExpired: true
        )
        let expired = try Issued.identity(authority, commonName: "node-2", endingIn: -60)
        var pair = Pair(try Self.context(authority, expired), server)
        #expect(pair.run().server == End.Seen(peer: Issued.subject("node-2")))
        let peer = pair.server.session.peer
        let end = try #require(peer).validity.upperBound
        #expect((Issued.now() - 120...Issued.now()).contains(end))
        let foreign = try Issued.identity(other, endingIn: -60)
        pair = Pair(try Self.context(authority, foreign), server)
        #expect(pair.run().server == End.Seen(isOpen: false, fault: .certificate(20)))
        guard case .library(let fault)? = pair.client.fault else {
            Issue.record("no alert")
            return
        }
        // unknown_ca (RFC 8446 §6).
        #expect(fault.alert == 48)
    }

    @Test("A client without a root accepts any server")
    func unknownServer() throws {
        let authority = try Issued.authority()
        let server = try Self.context(authority, Issued.identity(authority))
        let client = try TLSContext(trusting: nil, as: nil, speaking: Self.speaks)
        var pair = Pair(client, server, expecting: "another")
        #expect(pair.run().client == End.Seen(peer: Issued.subject("node-1")))
    }

    @Test("A server with another root, another name or an expired certificate is refused")
    func refusedServers() throws {
        let (authority, other) = (try Issued.authority(), try Issued.authority())
        let client = try Self.context(authority, nil)
        for (signer, names, seconds, number) in [
            (other, [Issued.name], 60, 20), (authority, [Issued.name], -60, 10),
            (authority, ["swarm-worker", "*", Issued.name + ".example"], 60, 62),
            (authority, [], 60, 62),
        ] {
            let identity = try Issued.identity(
                signer,
                commonName: Issued.name,
                names: names,
                endingIn: Int64(seconds)
            )
            var pair = Pair(client, try Self.context(signer, identity))
            let seen = pair.run()
            #expect(seen.client == End.Seen(isOpen: false, fault: .certificate(number)))
        }
    }

    @Test("While a new root replaces the old one, all certificates of both are accepted")
    func rotation() throws {
        let (old, new) = (try Issued.authority(), try Issued.authority())
        let link = try Certificate(pem: old.crossSign(new.certificate).pem())
        func context(
            _ root: CertificateAuthority,
            _ issuer: CertificateAuthority
        ) throws -> TLSContext {
            let own = try Issued.identity(issuer)
            let chain = root.certificate === issuer.certificate ? [] : [link]
            let identity = TLSContext.Identity(own.certificate, key: own.key, chain: chain)
            return try Self.context(root, identity)
        }
        // What a node trusts and has: before its renewal, after it, and after the end.
        let stages = [(old, old), (old, new), (new, new)]
        for (client, ours) in stages.enumerated() {
            for (server, theirs) in stages.enumerated() {
                var pair = Pair(try context(ours.0, ours.1), try context(theirs.0, theirs.1))
                let seen = pair.run()
                let isAccepted = seen.client.fault == nil && seen.server.fault == nil
                // The rotation ends once each node has renewed its certificate.
                #expect(isAccepted == (abs(client - server) < 2), "\(client) \(server)")
            }
        }
    }

    @Test("A node that has missed the end of one rotation is accepted during the next one")
    func twoRotations() throws {
        let roots = try (0..<3).map { _ in try Issued.authority() }
        func context(_ rotation: Int) throws -> TLSContext {
            let (old, new) = (roots[rotation], roots[rotation + 1])
            let own = try Issued.identity(new)
            let link = try Certificate(pem: old.crossSign(new.certificate).pem())
            return try Self.context(
                old,
                TLSContext.Identity(own.certificate, key: own.key, chain: [link])
            )
        }
        for (client, server) in [(0, 1), (1, 0)] {
            var pair = Pair(try context(client), try context(server))
            let seen = pair.run()
            #expect(seen.client.isOpen && seen.client.fault == nil && seen.server.fault == nil)
        }
    }

    @Test("A client with another ALPN protocol is refused")
    func protocols() throws {
        let authority = try Issued.authority()
        let server = try Self.context(authority, Issued.identity(authority))
        var pair = Pair(try Self.context(authority, nil, speaking: "waggle-tests"), server)
        let seen = pair.run()
        #expect(seen.server.fault != nil)
        #expect(!seen.client.isOpen)
    }

    @Test("Bytes that are not TLS, or were changed in transit, end a session for good")
    func damaged() throws {
        let authority = try Issued.authority()
        let server = try Self.context(authority, Issued.identity(authority))
        var stranger = End(session: TLSSession(accepting: server))
        stranger.receive(Array("GET / HTTP/1.1\r\n\r\n".utf8))
        let strange = stranger.seen
        #expect(strange.fault != nil)
        var pair = Pair(try Self.context(authority, nil), server)
        #expect(pair.run().server == End.Seen())
        try pair.client.session.send([1].span)
        let bytes = pair.client.session.takeOutgoing()
        pair.server.receive(bytes.dropLast() + [bytes[bytes.count - 1] ^ 1])
        let refused = pair.server.seen
        pair.server.receive(bytes)
        let later = pair.server.seen
        #expect(refused.fault != nil)
        #expect(refused == later)
        #expect(refused.read == [])
    }

    @Test("A key that does not match the certificate is refused")
    func mismatch() throws {
        let authority = try Issued.authority()
        let certificate = try Issued.identity(authority).certificate
        let identity = TLSContext.Identity(certificate, key: try PrivateKey())
        #expect(throws: LibraryFault.self) { _ = try Self.context(authority, identity) }
    }
}
