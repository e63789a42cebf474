import Base
package import Gossip

/// The requirements that incoming packets have to meet.
package struct PacketRules: Hashable, Sendable {
    package enum Encryption: Hashable, Sendable {
        /// The cluster has no keys.
        case none
        case required
        /// Packets that no key decrypts are treated as plaintext, for a cluster that is about to
        /// get its first key.
        case optional
    }

    package var label: PacketLabel
    package var encryption: Encryption

    package init(label: PacketLabel = .none, encryption: Encryption = .none) {
        self.label = label
        self.encryption = encryption
    }
}

/// Decodes datagrams: label, encryption, checksum, then messages with compounds and compression.
///
/// Malformed parts are counted and skipped without affecting the others. Work is limited by the
/// size of the datagram and by one limit for all its decompressed bytes, memory by the latter. It
/// has no state between datagrams; a value is reused only for its memory.
package struct PacketReader {
    /// Limit of all decompressed bytes of one datagram.
    package static let inflatedBytesMax = 65_536
    /// Maximum nesting of compounds and compressed messages; memberlist uses two levels.
    package static let depthMax = 8

    package let rules: PacketRules
    private var lzw = LZWDecoder()

    package init(_ rules: PacketRules) {
        self.rules = rules
    }

    /// Decodes one datagram and passes each message with its bytes to `each`.
    ///
    /// `open`: decrypts with any key of the cluster; called at most once, and only if there are
    /// keys.
    package mutating func read(
        _ datagram: Span<UInt8>,
        open: (borrowing EncryptedFrame) -> [UInt8]? = { _ in nil },
        each: (GossipMessage, Span<UInt8>) -> Void
    ) -> PacketReport {
        var pass = Pass()
        do throws(PacketFault) {
            let start = try contentStart(datagram)
            let content = datagram.extracting(start..<datagram.count)
            if rules.encryption == .none {
                readOutermost(content, &pass, each)
                return pass.report
            }
            do throws(DecryptionFault) {
                let frame = try EncryptedFrame(content, additional: rules.label.bytes)
                let plain = try frame.decrypted(by: open)
                readOutermost(plain.span, &pass, each)
            } catch {
                guard rules.encryption == .optional else { throw .seal(error) }
                readOutermost(content, &pass, each)
            }
        } catch {
            pass.report.refuse(error)
        }
        return pass.report
    }

    private func contentStart(_ datagram: Span<UInt8>) throws(PacketFault) -> Int {
        let start: Int?
        do throws(LabelFault) {
            start = try rules.label.strip(datagram)
        } catch {
            throw .label(error)
        }
        guard let start else {
            throw datagram.isEmpty ? .message(.empty) : .label(.truncated)
        }
        return start
    }

    /// The state while one datagram is decoded: the remaining limit for decompression and the
    /// report.
    private struct Pass {
        var inflatable = PacketReader.inflatedBytesMax
        var report = PacketReport()
    }

    /// Decodes the outermost layer, the only one that may have a checksum.
    ///
    /// A single 0x0c byte is not a checksum's header.
    private mutating func readOutermost(
        _ bytes: Span<UInt8>,
        _ pass: inout Pass,
        _ each: (GossipMessage, Span<UInt8>) -> Void
    ) {
        guard bytes.count > 0, bytes[0] == MessageType.checksummed.rawValue else {
            readMessage(bytes, depth: 0, &pass, each)
            return
        }
        guard bytes.count >= checksumBytes else {
            pass.report.refuse(
                .message(.truncated(needed: checksumBytes, have: bytes.count))
            )
            return
        }
        let content = bytes.extracting(checksumBytes..<bytes.count)
        let claimed = bytes.uint32(at: 1)
        let computed = CRC32.of(content, .ieee)
        guard claimed == computed else {
            pass.report.refuse(.message(.checksum(claimed: claimed, computed: computed)))
            return
        }
        readMessage(content, depth: 0, &pass, each)
    }

    private mutating func readMessage(
        _ bytes: Span<UInt8>,
        depth: Int,
        _ pass: inout Pass,
        _ each: (GossipMessage, Span<UInt8>) -> Void
    ) {
        guard depth <= Self.depthMax else {
            pass.report.refuse(.message(.depth(limit: Self.depthMax)))
            return
        }
        do throws(MessageFault) {
            let type = bytes.count > 0 ? bytes[0] : nil
            if type == MessageType.compound.rawValue {
                try readCompound(bytes, depth: depth, &pass, each)
            } else if type == MessageType.compressed.rawValue {
                let plain = try CompressedMessage.read(
                    body: bytes.extracting(1..<bytes.count),
                    bytesMax: pass.inflatable,
                    with: &lzw
                )
                pass.inflatable -= plain.count
                readMessage(plain.span, depth: depth + 1, &pass, each)
            } else {
                let message = try GossipMessage(bytes)
                pass.report.messages += 1
                each(message, bytes)
            }
        } catch {
            pass.report.refuse(.message(error))
        }
    }

    /// Decodes a list of lengths and then the parts.
    ///
    /// Complete parts are decoded, the others are counted.
    private mutating func readCompound(
        _ bytes: Span<UInt8>,
        depth: Int,
        _ pass: inout Pass,
        _ each: (GossipMessage, Span<UInt8>) -> Void
    ) throws(MessageFault) {
        guard bytes.count >= 2 else { throw .truncated(needed: 2, have: bytes.count) }
        let parts = Int(bytes[1])
        var start = 2 + 2 * parts
        guard start <= bytes.count else { throw .compound(parts: parts, have: bytes.count) }
        for part in 0..<parts {
            let end = start + Int(bytes.uint16(at: 2 + 2 * part))
            guard end <= bytes.count else {
                pass.report.truncatedParts += parts - part
                return
            }
            readMessage(bytes.extracting(start..<end), depth: depth + 1, &pass, each)
            start = end
        }
    }
}

/// Size of the type and the CRC.
let checksumBytes = 5

/// The outcome of reading one datagram.
package struct PacketReport: Hashable, Sendable {
    /// Number of decoded messages.
    package fileprivate(set) var messages = 0
    /// Number of refused messages, wrappers or datagrams.
    package fileprivate(set) var refused = 0
    /// The reason for the first refusal.
    package fileprivate(set) var firstFault: PacketFault?
    /// Number of parts of compounds that were cut off at the end of the datagram.
    package fileprivate(set) var truncatedParts = 0

    package init() {}

    fileprivate mutating func refuse(_ fault: PacketFault) {
        refused += 1
        if firstFault == nil { firstFault = fault }
    }
}

/// The reason why a datagram or a part of it is refused.
package enum PacketFault: Error, Hashable, Sendable {
    case label(LabelFault)
    case seal(DecryptionFault)
    case message(MessageFault)
}
