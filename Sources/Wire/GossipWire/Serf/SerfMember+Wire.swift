package import Gossip
import JSONWire

// Payloads inside other messages: tags in a member's meta, coordinates in acks, members and keys
// in responses to queries.

extension SerfTags {
    /// The first byte of a meta with tags.
    private static let magic: UInt8 = 0xff

    /// Decodes a member's meta.
    ///
    /// A meta that does not start with 0xff is the value of the tag `role`.
    ///
    /// Throws: `MsgpackFault` for tags that are cut off or are not strings.
    package init(meta: Span<UInt8>) throws(MsgpackFault) {
        guard meta.count > 0 else {
            self.init()
            return
        }
        guard meta[0] == Self.magic else {
            self.init([Tag(name: Array("role".utf8), value: meta.array(0..<meta.count))])
            return
        }
        var reader = MsgpackReader(meta, at: 1)
        try self.init(&reader)
    }

    fileprivate init(_ reader: inout MsgpackReader) throws(MsgpackFault) {
        self.init()
        for _ in 0..<(try reader.map()) {
            let name = try reader.bytes()
            tags.append(Tag(name: name, value: try reader.bytes()))
        }
    }

    /// Encodes the tags as a member's meta; the caller enforces `Alive.metaBytesMax`.
    package var meta: [UInt8] {
        var out = [Self.magic]
        write(&out)
        return out
    }

    fileprivate func write(_ out: inout [UInt8]) {
        out.append(map: tags.count)
        for tag in tags {
            out.append(raw: tag.name)
            out.append(raw: tag.value)
        }
    }
}

extension SerfCoordinate {
    /// The only version of an ack's payload.
    private static let version: UInt8 = 1
    private static let directionsMax = 64

    /// Decodes an ack's payload.
    ///
    /// Throws: `SerfFault.empty` for an empty payload, `.type` for another version, `.body` for
    /// invalid bytes.
    package init(ackPayload: Span<UInt8>) throws(SerfFault) {
        guard ackPayload.count > 0 else { throw .empty }
        guard ackPayload[0] == Self.version else { throw .type(ackPayload[0]) }
        self.init(vector: [], error: 0, adjustment: 0, height: 0)
        var reader = MsgpackReader(ackPayload, at: 1)
        do throws(MsgpackFault) {
            for _ in 0..<(try reader.map()) {
                switch try reader.field() {
                case .vector: vector = try Self.readVector(&reader)
                case .error: error = try reader.double()
                case .adjustment: adjustment = try reader.double()
                case .height: height = try reader.double()
                default: try reader.skip()
                }
            }
        } catch {
            throw .body(.queryResponse, error)
        }
    }

    private static func readVector(
        _ reader: inout MsgpackReader
    ) throws(MsgpackFault) -> [Double] {
        let count = try reader.array()
        guard count <= directionsMax else {
            throw .count(claimed: count, limit: directionsMax)
        }
        var vector: [Double] = []
        for _ in 0..<count { vector.append(try reader.double()) }
        return vector
    }

    /// Encodes the coordinate as an ack's payload.
    package var ackPayload: [UInt8] {
        var out = [Self.version]
        out.append(map: 4)
        out.append(.adjustment)
        out.append(double: adjustment)
        out.append(.error)
        out.append(double: error)
        out.append(.height)
        out.append(double: height)
        out.append(.vector)
        out.append(array: vector.count)
        for direction in vector { out.append(double: direction) }
        return out
    }
}

extension SerfMember {
    /// Decodes the response to `_serf_conflict`; nil when its sender does not know the member.
    ///
    /// Throws: `SerfFault`.
    package static func read(conflictAnswer bytes: Span<UInt8>) throws(SerfFault) -> SerfMember? {
        try SerfMessageType.conflictResponse.check(bytes)
        var reader = MsgpackReader(bytes, at: 1)
        do throws(MsgpackFault) {
            return try reader.isNone() ? nil : try SerfMember(&reader)
        } catch {
            throw .body(.conflictResponse, error)
        }
    }

    private init(_ reader: inout MsgpackReader) throws(MsgpackFault) {
        self.init(
            node: .anyone,
            address: .none,
            port: 0,
            tags: SerfTags(),
            status: .none,
            versions: .none
        )
        var spoken = [UInt8](repeating: 0, count: VersionVector.byteCount)
        for _ in 0..<(try reader.map()) {
            switch try reader.field() {
            case .name: node = NodeName(bytes: try reader.bytes())
            case .address: address = AddressBytes(try reader.shortBytes())
            case .port: port = try reader.integer()
            case .tags: tags = try SerfTags(&reader)
            case .status: status = Status(rawValue: try reader.integer()) ?? .none
            case .protocolMin: spoken[0] = try reader.integer()
            case .protocolMax: spoken[1] = try reader.integer()
            case .protocolCurrent: spoken[2] = try reader.integer()
            case .delegateMin: spoken[3] = try reader.integer()
            case .delegateMax: spoken[4] = try reader.integer()
            case .delegateCurrent: spoken[5] = try reader.integer()
            default: try reader.skip()
            }
        }
        versions = VersionVector(ShortBytes(spoken))
    }

    /// Encodes the response to `_serf_conflict`; `member` is nil when this node does not know the
    /// name.
    ///
    /// The member's versions must be complete.
    package static func conflictAnswer(_ member: SerfMember?) -> [UInt8] {
        var out: [UInt8] = [SerfMessageType.conflictResponse.rawValue]
        if let member { member.write(&out) } else { out.appendNone() }
        return out
    }

    private func write(_ out: inout [UInt8]) {
        precondition(versions.isWhole, "\(versions.bytes.count) bytes of versions")
        out.append(map: 11)
        out.append(.address)
        out.append(raw: address.bytes)
        out.append(.delegateCurrent)
        out.append(integer: versions.delegateCurrent)
        out.append(.delegateMax)
        out.append(integer: versions.delegateMax)
        out.append(.delegateMin)
        out.append(integer: versions.delegateMin)
        out.append(.name)
        out.append(raw: node.bytes)
        out.append(.port)
        out.append(integer: port)
        out.append(.protocolCurrent)
        out.append(integer: versions.protocolCurrent)
        out.append(.protocolMax)
        out.append(integer: versions.protocolMax)
        out.append(.protocolMin)
        out.append(integer: versions.protocolMin)
        out.append(.status)
        out.append(integer: status.rawValue)
        out.append(.tags)
        tags.write(&out)
    }
}

extension SerfKeyAnswer {
    /// serf sends keys in base64.
    private static func text(of key: [UInt8]) -> [UInt8] { Array(Base64.encode(key).utf8) }

    /// Empty for invalid text.
    private static func key(in text: [UInt8]) -> [UInt8] {
        Base64.decode(String(decoding: text, as: UTF8.self)) ?? []
    }

    private static let keysMax = 1024

    /// Encodes the payload of a query about `key`.
    package static func request(key: [UInt8]) -> [UInt8] {
        var out: [UInt8] = [SerfMessageType.keyRequest.rawValue]
        out.append(map: 1)
        out.append(.key)
        out.append(rawOrNone: key)
        return out
    }

    /// Decodes the key from a query's payload; empty when the query is about all keys.
    ///
    /// Throws: `SerfFault`.
    package static func key(request bytes: Span<UInt8>) throws(SerfFault) -> [UInt8] {
        try SerfMessageType.keyRequest.check(bytes)
        var reader = MsgpackReader(bytes, at: 1)
        var key: [UInt8] = []
        do throws(MsgpackFault) {
            for _ in 0..<(try reader.map()) {
                switch try reader.field() {
                case .key: key = try reader.bytes()
                default: try reader.skip()
                }
            }
        } catch {
            throw .body(.keyRequest, error)
        }
        return key
    }

    /// Decodes the payload of a response.
    ///
    /// Throws: `SerfFault`.
    package init(_ bytes: Span<UInt8>) throws(SerfFault) {
        try SerfMessageType.keyResponse.check(bytes)
        self.init(isSuccess: false, message: [], keys: [], primaryKey: [])
        var reader = MsgpackReader(bytes, at: 1)
        do throws(MsgpackFault) {
            for _ in 0..<(try reader.map()) {
                switch try reader.field() {
                case .result: isSuccess = try reader.flag()
                case .message: message = try reader.bytes()
                case .keys: keys = try reader.list(countMax: Self.keysMax).map(Self.key)
                case .primaryKey: primaryKey = Self.key(in: try reader.bytes())
                default: try reader.skip()
                }
            }
        } catch {
            throw .body(.keyResponse, error)
        }
    }

    /// Encodes the payload of the response.
    package var bytes: [UInt8] {
        var out: [UInt8] = [SerfMessageType.keyResponse.rawValue]
        out.append(map: 4)
        out.append(.keys)
        if keys.isEmpty { out.appendNone() } else { out.append(list: keys.map(Self.text)) }
        out.append(.message)
        out.append(raw: message)
        out.append(.primaryKey)
        out.append(raw: Self.text(of: primaryKey))
        out.append(.result)
        out.append(flag: isSuccess)
        return out
    }
}
