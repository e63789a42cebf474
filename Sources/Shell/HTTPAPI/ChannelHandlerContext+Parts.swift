import NIOCore

extension ChannelHandlerContext {
    /// Sends the parts together; the result is that of the last one.
    func writeAndFlush(
        _ parts: [ByteBuffer],
        as wrap: (ByteBuffer) -> NIOAny
    ) -> EventLoopFuture<Void> {
        guard let last = parts.last else { return eventLoop.makeSucceededVoidFuture() }
        for part in parts.dropLast() { write(wrap(part), promise: nil) }
        return writeAndFlush(wrap(last))
    }
}
