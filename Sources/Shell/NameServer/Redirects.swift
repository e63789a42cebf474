import Base
import LinuxSystem
import Names
import Synchronization

/// The rules that lead port 53 of each container's resolver to another port.
///
/// A task that loads its own firewall often removes all rules, so a thread restores them.
final class Redirects: Sendable {
    private struct Redirect {
        let port: UInt16
        var tables: WatchedTables
        /// Why the last attempt to restore the rules has failed.
        var failure: String?

        mutating func load() throws {
            do { try load(Redirects.rules) } catch { try load(Redirects.trackingRules) }
        }

        private mutating func load(_ rules: String) throws {
            let template = try Redirects.templates.template(of: rules)
            try tables.replace([(2, Redirects.table)]) { [port] in template.put(port: port, in: &$0)
            }
        }
    }

    private static let table = "waggle-dns"
    private static let port = FilterTemplate.anyPort
    private static let templates = FilterTemplates(table: table)

    private let state = Mutex<(all: [Int: Redirect], hasThread: Bool)>(([:], false))

    /// Loads the rules in the calling thread's namespace.
    func add(to port: UInt16, slot: Int) throws(SystemError) {
        var redirect = Redirect(port: port, tables: try WatchedTables())
        do {
            try redirect.load()
        } catch {
            let why = (error as? Program.Failure)?.message ?? "\(error)"
            throw SystemError("nft in the sandbox's namespace: \(why)", code: 1)
        }
        state.withLock { $0.all[slot] = redirect }
    }

    /// Takes over the rules of an earlier process; the next check loads them again.
    func adopt(_ socket: SandboxSocket) throws(SystemError) {
        let namespace = try NetworkNamespace.descriptor(of: socket.descriptor.raw)
        let tables = try NetworkNamespace.inside(namespace) { () throws(SystemError) in
            try WatchedTables()
        }
        state.withLock {
            $0.all[socket.slot] = Redirect(port: socket.endpoint.port, tables: tables)
        }
    }

    /// Starts the thread unless it runs; the caller must not be in a container's namespace.
    func watch() {
        state.withLock { state in
            if state.hasThread { return }
            let thread = try? PinnedThread(name: "waggle-redirect") { [self] in
                // Polling costs less than notifications; see `WatchedTables.period`.
                repeat { Clock.sleep(milliseconds: WatchedTables.period) } while restore()
            }
            state.hasThread = thread != nil
        }
    }

    /// Stops watching the sandboxes in these slots, or all; their rules stay.
    func forget(slots: Set<Int>? = nil) {
        state.withLock { state in
            for slot in slots ?? Set(state.all.keys) { state.all[slot] = nil }
        }
    }

    /// Why rules that were removed cannot be restored, by slot.
    var failures: [Int: String] { state.withLock { $0.all.compactMapValues(\.failure) } }

    /// Returns whether any are left to watch.
    private func restore() -> Bool {
        for slot in state.withLock({ Array($0.all.keys) }) {
            state.withLock { state in
                // After a failure, the next check finds the same.
                guard let found = try? state.all[slot]?.tables.check() else { return }
                do {
                    if found == .lostRules { try state.all[slot]?.load() }
                    state.all[slot]?.failure = nil
                } catch {
                    state.all[slot]?.failure = (error as? Program.Failure)?.message ?? "\(error)"
                }
            }
        }
        return state.withLock { state in
            state.hasThread = !state.all.isEmpty
            return state.hasThread
        }
    }

    /// Removes the rules from the calling thread's namespace.
    static func removeRules() {
        _ = try? NetlinkSocket().changeFilter { $0.deleteTable(table) }
    }

    /// Rules for a namespace of remapped users, where newer kernels refuse to rewrite packets.
    private static var trackingRules: String {
        let own = ResolvConf.ownAddress
        return """
            chain output {
              type nat hook output priority -101;
              ip daddr \(own) meta l4proto { tcp, udp } th dport 53 dnat to \(own):\(port)
            }
            """
    }

    /// Rules that rewrite the port of each packet, so that queries need no conntrack entries.
    ///
    /// They come before those of dockerd, whose own resolver stays reachable at a second address.
    private static var rules: String {
        let (own, engine) = (ResolvConf.ownAddress, ResolvConf.engineAddress)
        return """
            chain output {
              type filter hook output priority -300;
              ip daddr \(own) udp dport 53 notrack udp dport set \(port)
              ip daddr \(own) tcp dport 53 notrack tcp dport set \(port)
              ip saddr \(own) udp sport \(port) notrack udp sport set 53
              ip saddr \(own) tcp sport \(port) notrack tcp sport set 53
              ip daddr \(engine) meta l4proto { tcp, udp } th dport 53 ip daddr set \(own)
            }
            chain input {
              type filter hook input priority 200;
              ip saddr \(own) meta l4proto { tcp, udp } th sport 53 ct status dnat ip saddr set \(engine)
            }
            """
    }
}
