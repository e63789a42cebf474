import Foundation
import Gossip
import GossipNode
import GossipWire
import OpenSSL

/// The cost of encrypting and decrypting one datagram, and the library's share of it.
///
/// The library gets prepared input, so its share is only the cipher and the memory for the output.
struct EncryptionCost {
    private static let rounds = 5
    private static let datagramsPerRound = 20_000

    private let key: SecretKey
    private let datagrams: [[UInt8]]

    init() throws {
        key = try SecretKey(Array(0..<16))
        datagrams = try GossipRow.recorded("memberlist-aes128")
    }

    /// Prints one line, like the rows of datagrams.
    func report() throws {
        var library = AESGCM(key: key.bytes)
        // Version, nonce, then ciphertext and tag.
        let nonces = datagrams.map { Array($0[1...AESGCM.nonceBytes]) }
        let boxes = datagrams.map { Array($0[(1 + AESGCM.nonceBytes)...]) }
        let none: [UInt8] = []
        func decrypted(_ place: Int) -> [UInt8] {
            let (box, nonce) = (boxes[place], nonces[place])
            let plain = library.open(box.span, nonce: nonce.span, additional: none.span)
            guard let plain else { preconditionFailure("datagram \(place) does not open") }
            return plain
        }
        let plain = datagrams.indices.map(decrypted)
        var cipher = KeyCipher(try KeyRing([key]))
        let requests = zip(plain, nonces).map {
            EncryptionRequest(plain: $0, nonce: $1, additional: none)
        }
        var reader = PacketReader(PacketRules(encryption: .required))
        let libraryOpens = try least { decrypted($0).count }
        let librarySeals = try least { place in
            let (plain, nonce) = (plain[place], nonces[place])
            var box: [UInt8] = []
            library.seal(plain.span, nonce: nonce.span, additional: none.span, onto: &box)
            return box.count
        }
        let opens = try least { index in
            let datagram = datagrams[index]
            var bytes = 0
            // Returning nil means that no key decrypted the frame, so the reader does not parse
            // it.
            _ = reader.read(datagram.span) { (frame: borrowing EncryptedFrame) -> [UInt8]? in
                bytes = cipher.open(frame)?.count ?? 0
                return nil
            } each: { _, _ in
            }
            return bytes
        }
        let seals = try least { cipher.seal(requests[$0]).count }
        let bytes = datagrams.reduce(0) { $0 + $1.count } / datagrams.count
        let columns = [opens, libraryOpens, seals, librarySeals].map { String(format: "%.2f", $0) }
        print(
            "AES-GCM, \(bytes) bytes: opened in \(columns[0]) us, by the library \(columns[1]); "
                + "sealed in \(columns[2]) us, by the library \(columns[3])"
        )
    }

    /// Microseconds per datagram in the fastest round; `work` returns a number greater than zero.
    private func least(_ work: (Int) throws -> Int) throws -> Double {
        var least = Double.infinity
        for _ in 0..<Self.rounds {
            let start = ContinuousClock.now
            var sum = 0
            for number in 0..<Self.datagramsPerRound { sum += try work(number % datagrams.count) }
            let took = start.duration(to: .now) / .microseconds(1)
            precondition(sum > 0, "nothing was done")
            least = min(least, took / Double(Self.datagramsPerRound))
        }
        return least
    }
}
