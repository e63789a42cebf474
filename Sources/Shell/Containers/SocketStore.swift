import Base
package import LinuxSystem
package import Logging
package import Names

/// Copies of the sandboxes' sockets in the service manager's store (sd_notify(3), FDSTORE).
///
/// They stay open while this process restarts, so queries wait in them instead of getting lost.
/// All sockets of a sandbox have one name, which identifies the sandbox and its namespace. After a
/// restart the sandbox adopts them by this name; others are closed. An open copy keeps a dead
/// namespace alive, so it is removed with its sandbox.
package struct SocketStore: Sendable {
    /// systemd joins all names in one variable, and the kernel starts no program with one over 128 KiB.
    private static let allNamesBytesMax = 130_000

    private let logger: Logger
    /// Inherited sockets by name, until they are adopted.
    private var inherited: [String: [InheritedSocket]]
    /// The names and numbers of the sockets that the manager keeps, by the sandbox's slot.
    private var kept: [Int: (name: String, count: Int)] = [:]
    /// Names still to be removed from the store, with the number of their sockets.
    private var unremoved: [String: Int] = [:]
    private var hasComplained = false
    /// Free places in the store; nil if systemd does not report its limit.
    private var room: Int?
    /// What the names in the store take of that variable.
    private var nameBytes: Int

    /// `inherited` are the sockets that this process got at its start.
    package init(_ inherited: [InheritedSocket], logger: Logger) {
        self.inherited = Dictionary(grouping: inherited) { $0.name }
        self.logger = logger
        nameBytes = inherited.reduce(0) { $0 + $1.name.utf8.count + 1 }
        room = ServiceNotification.storeMax.map { max(0, $0 - inherited.count) }
    }

    /// Whether the next process is certain to inherit the sockets.
    package var isCertain: Bool {
        ServiceNotification.isReceived && ServiceNotification.storeMax ?? 0 > 0
    }

    /// The name of a sandbox's sockets, and that which 0.4.0 has given them.
    ///
    /// A namespace's inode is not reused while a socket in it is open.
    private static func names(
        of sandbox: Sandbox,
        in namespace: SandboxKeeper.Namespace?
    ) -> (short: String, long: String) {
        let long = "\(String(namespace?.inode ?? 0, radix: 16)).\(sandbox.name)"
        return (String(NameHash.of(Array(long.utf8), seed: 0) >> 13, radix: 36), long)
    }

    /// Opens a sandbox's sockets with those that came back for it, and has the manager keep them.
    ///
    /// `open`: tells the numbers of the sockets, and whether they are those that came back.
    package mutating func keepSockets<Opened>(
        of sandbox: Sandbox,
        slot: Int,
        in namespace: SandboxKeeper.Namespace?,
        open: ([InheritedSocket]) throws(SystemError) -> (
            opened: Opened, sockets: [Int32], isAdopted: Bool
        )
    ) throws(SystemError) -> Opened {
        let (short, long) = Self.names(of: sandbox, in: namespace)
        var name = self.inherited[long] == nil ? short : long
        let inherited = self.inherited.removeValue(forKey: name) ?? []
        let result: (opened: Opened, sockets: [Int32], isAdopted: Bool)
        do throws(SystemError) {
            result = try open(inherited)
        } catch {
            if !inherited.isEmpty { remove(name, count: inherited.count) }
            throw error
        }
        if !result.isAdopted {
            // Remove the old sockets before storing new ones under the same name.
            if !inherited.isEmpty { remove(name, count: inherited.count) }
            name = short
            guard keep(result.sockets, name) else { return result.opened }
        }
        kept[slot] = (name, result.sockets.count)
        return result.opened
    }

    /// Stores sockets under a name, either all or none.
    ///
    /// Returns whether they are stored.
    private mutating func keep(_ sockets: [Int32], _ name: String) -> Bool {
        // A pending removal of the same name would remove the new sockets too.
        let bytes = sockets.count * (name.utf8.count + 1)
        let isFree =
            unremoved[name] == nil && (room ?? .max) >= sockets.count
            && nameBytes + bytes <= Self.allNamesBytesMax
        guard ServiceNotification.isReceived, isFree else { return false }
        do throws(SystemError) {
            for socket in sockets { try ServiceNotification.store(socket, name: name) }
            if let room { self.room = room - sockets.count }
            nameBytes += bytes
            return true
        } catch {
            if !hasComplained {
                logger.warning(
                    "sockets do not survive a restart",
                    metadata: ["error": "\(error)"]
                )
            }
            hasComplained = true
            // An incomplete set is useless.
            remove(name, count: 0)
            return false
        }
    }

    /// Makes the service manager close its copies of a closed sandbox's sockets.
    ///
    /// Returns whether it has still to be told something.
    package mutating func release(slot: Int) -> Bool {
        guard let (name, count) = kept.removeValue(forKey: slot) else { return false }
        remove(name, count: count)
        return !unremoved.isEmpty
    }

    /// Removes the sockets of a name from the store.
    private mutating func remove(_ name: String, count: Int) {
        if !ServiceNotification.isReceived { return }
        do throws(SystemError) {
            try ServiceNotification.removeStored(name: name)
            unremoved[name] = nil
            if let room { self.room = room + count }
            nameBytes -= count * (name.utf8.count + 1)
        } catch {
            unremoved[name] = count
        }
    }

    /// Closes the sockets that came back and were not taken up.
    package mutating func settle() {
        for (name, sockets) in inherited.sorted(by: { $0.key < $1.key }) {
            logger.info(
                "sockets of an earlier process are closed",
                metadata: ["name": "\(name)", "count": "\(sockets.count)"]
            )
            for socket in sockets { socket.close() }
            remove(name, count: sockets.count)
        }
        inherited = [:]
    }

    /// Tells the manager again what it did not take.
    package mutating func retry() {
        for (name, count) in unremoved.sorted(by: { $0.key < $1.key }) {
            remove(name, count: count)
        }
    }
}
