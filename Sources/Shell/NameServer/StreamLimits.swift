/// Limits for TCP clients; docs/reference/limits.md documents them.
///
/// Source: RFC 7766 §6, RFC 9210.
enum StreamLimits {
    /// Maximum connections of one worker: one from each of 1,000 sandboxes.
    static let connectionsMax = 1024
    /// Maximum connections from one client address in one sandbox; in a container all clients
    /// share one address.
    static let connectionsPerClientMax = 64
    /// Maximum connections accepted from one listener per turn.
    ///
    /// It is far below a client's maximum, so that a connection's query is read before a newer
    /// connection can evict it.
    static let acceptedPerTurnMax = 16
    /// Timeout of a connection without a query.
    static let idleMilliseconds: UInt64 = 10_000
    /// Timeout from a message's first byte to its last.
    static let readMilliseconds: UInt64 = 2_000
    /// Timeout for a client that does not read its replies.
    static let writeMilliseconds: UInt64 = 2_000
    /// Maximum bytes read from one connection per turn.
    static let readBytesMax = 16_384
    /// Maximum messages answered per connection and turn.
    static let messagesPerTurnMax = 16
    /// Maximum bytes of queued replies for one client.
    static let queueBytesMax = 65_537
    /// Maximum queries of one connection that wait for an upstream.
    static let forwardedMax = 64
    /// Maximum bytes in the buffers of all connections of one worker.
    static let heldBytesMax = 16 << 20
}
