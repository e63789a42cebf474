import LinuxSystem
import OpenSSL
import SwarmCore
import Waiting

/// The checksum of a directory, which both ends of a move compute from their disks.
struct TreeDigest {
    private(set) var value: [UInt8] = []
    /// Nil without a key; SHA-256 needs none.
    private var gmac: AESGCM?

    /// Each move has another key, so that no content can be made to hide a difference.
    init(key: UInt64?) {
        guard let key else { return }
        let id = Array("\(key)".utf8)
        gmac = AESGCM(key: Array(SHA256.hash(id.span).prefix(16)))
        value = Array(repeating: 0, count: AESGCM.tagBytes)
    }

    mutating func add(_ part: Span<UInt8>) {
        guard gmac != nil else {
            let both = value + SHA256.hash(part)
            value = SHA256.hash(both.span)
            return
        }
        // Each tag is the next nonce, so the last one depends on all parts and their order.
        let (last, nothing) = (value, [UInt8]())
        value = []
        gmac?.seal(
            nothing.span,
            nonce: last.span.extracting(0..<AESGCM.nonceBytes),
            additional: part,
            onto: &value
        )
    }
}

extension LocalVolume {
    /// Reads a directory again, without `tar`; equal trees have equal digests.
    static func digest(of path: String, for order: MoveEnd.Order? = nil) async throws -> [UInt8] {
        try await digest(for: order) { try FileTree(path).describe(to: $0) }
    }

    /// The digest of the parts that `describe` passes on.
    static func digest(
        for order: MoveEnd.Order? = nil,
        by describe: @escaping @Sendable ((Span<UInt8>) -> Bool) throws -> Void
    ) async throws -> [UInt8] {
        let isCancelled = Watched(false)
        let digest = try await withTaskCancellationHandler {
            try await onThread { () throws -> [UInt8] in
                var digest = TreeDigest(key: order?.id)
                try describe { part in
                    digest.add(part)
                    return !isCancelled.value
                }
                return digest.value
            }
        } onCancel: {
            isCancelled.publish(true)
        }
        try Task.checkCancellation()
        return digest
    }
}
