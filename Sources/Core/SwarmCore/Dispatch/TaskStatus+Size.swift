import Base

/// Keeps statuses small enough for a report and for an entry of the log.
extension TaskStatus {
    private static let textBytesMax = 1_000
    /// For the names of all ports together.
    private static let portNameBytesMax = 256 << 10

    /// The status as nodes send it and managers store it.
    var clipped: TaskStatus {
        var new = self
        new.message = message.clipped(to: Self.textBytesMax)
        new.error = error.clipped(to: Self.textBytesMax)
        new.container?.id = container?.id.clipped(to: Self.textBytesMax) ?? ""
        if ports.reduce(0, { $0 + $1.name.utf8.count }) > Self.portNameBytesMax {
            for place in ports.indices { new.ports[place].name = "" }
        }
        return new
    }

    /// At least the size of its encoding, with the id of its task.
    var bytesMax: Int {
        ports.reduce(200 + message.utf8.count + error.utf8.count + (container?.id.utf8.count ?? 0))
        {
            $0 + 24 + $1.name.utf8.count
        }
    }
}
