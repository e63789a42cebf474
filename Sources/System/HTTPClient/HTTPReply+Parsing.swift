import NIOCore
import NIOEmbedded
import NIOHTTP1

extension HTTPReply {
    /// Parses all that a server has sent in answer to a POST, on a connection of another kind.
    package init(parsing bytes: [UInt8]) throws(HTTPClientError) {
        let decoder = ByteToMessageHandler(HTTPResponseDecoder())
        let channel = EmbeddedChannel(handlers: [HTTPRequestEncoder(), decoder])
        var (head, body) = (HTTPReplyHead?.none, [UInt8]())
        do {
            // The decoder accepts a reply only after a request.
            let request = HTTPRequestHead(version: .http1_0, method: .POST, uri: "/")
            try channel.writeOutbound(HTTPClientRequestPart.head(request))
            try channel.writeInbound(ByteBuffer(bytes: bytes))
            // A reply without a length ends with its connection.
            _ = try channel.finish()
            while let part = try channel.readInbound(as: HTTPClientResponsePart.self) {
                switch part {
                case .head(let read): head = HTTPReplyHead(read)
                case .body(let read): body += read.readableBytesView
                case .end: break
                }
            }
        } catch { throw .broken(cause: "\(error)") }
        guard let head else { throw .broken(cause: "there is no reply") }
        self.init(head: head, body: body)
    }
}
