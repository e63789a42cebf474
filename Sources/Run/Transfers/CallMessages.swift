package import ClusterPort
import FoundationEssentials
import SwarmCore

extension Encodable {
    /// As JSON.
    package var callBytes: [UInt8] { (try? JSONEncoder().encode(self)).map { Array($0) } ?? [] }
}

extension Decodable {
    /// From JSON.
    package init(callBytes bytes: [UInt8]) throws {
        self = try JSONDecoder().decode(Self.self, from: Data(bytes))
    }
}

extension Decodable {
    /// Reads JSON of up to 16 MiB from the parts of one body or reply.
    fileprivate init(parts next: () async throws -> [UInt8]?) async throws {
        var bytes: [UInt8] = []
        while let part = try await next() {
            guard bytes.count < 16 << 20 else { throw CallFailure.refused("a message is too long") }
            bytes += part
        }
        if bytes.isEmpty { throw CallFailure.noAnswer }
        try self.init(callBytes: bytes)
    }
}

extension IncomingCall {
    /// Reads the other side's next message.
    package func readMessage<Message: Decodable>() async throws -> Message {
        try await Message(parts: read)
    }

    /// Sends a message of any length.
    package func writeMessage(_ message: some Encodable) async throws {
        try await write(message.callBytes)
        try await finishReply()
    }
}

extension NodeCall {
    /// Reads the other side's next message.
    package func readMessage<Message: Decodable>() async throws -> Message {
        try await Message(parts: read)
    }

    /// Sends a message of any length.
    package func writeMessage(_ message: some Encodable) async throws {
        try await write(message.callBytes)
        finishBody()
    }
}
