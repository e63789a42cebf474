import LinuxSystem
import Node
import NodeStore
import SwarmCore
import Synchronization

/// Writes a node's orders outside of the node's thread, which has heartbeats to send meanwhile.
final class OrderWriter: Sendable {
    /// The orders when the files were opened.
    let orders: NodeOrders
    /// Nil once they are closed.
    private let files: Mutex<StoredOrders?>
    private let post: @Sendable (ActiveNode.Input) -> Void

    /// `post`: gets the end of each write.
    init(in folder: SwarmFolder, post: @escaping @Sendable (ActiveNode.Input) -> Void) {
        let opened = StoredOrders(in: folder)
        orders = opened.orders
        files = Mutex(consume opened)
        self.post = post
    }

    /// The engine begins no other write before this one has ended.
    func begin(_ write: @escaping @Sendable (inout StoredOrders?) throws -> Void) {
        let run: @Sendable () -> Void = { [self] in
            do {
                try files.withLock { try write(&$0) }
                post(.stored(nil))
            } catch {
                post(.stored(NodeFault(error)))
            }
        }
        // A node that cannot create a thread cannot start a task either.
        do { _ = try PinnedThread(name: "waggle-orders", body: run) } catch {
            post(.stored(NodeFault(error)))
        }
    }

    /// Waits for a write that has begun, and ends all others.
    func close(with tasks: Assignment?) {
        files.withLock { files in
            // An earlier version reads only the tasks.
            if files?.hasStatuses == true, let tasks { try? files?.store(tasks) }
            files = nil
        }
    }
}
