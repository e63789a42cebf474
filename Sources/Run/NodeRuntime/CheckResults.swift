import Base
import LinuxSystem
package import Node
package import SwarmCore
import Synchronization

/// What the node's regular checks and the doctor have last found.
package final class CheckResults: Sendable {
    private let machine = Mutex(MachineWatch())
    private let tasks = Mutex<[Problem]>([])
    private let unread = Mutex<[String]>([])

    /// The services with a task on this node whose sockets could not be read.
    package var unreadServices: [String] {
        get { unread.withLock { $0 } }
        set { unread.withLock { $0 = newValue } }
    }

    /// Reads or changes what is known of the machine.
    package func withMachine<Value: Sendable>(_ body: (inout MachineWatch) -> Value) -> Value {
        machine.withLock { body(&$0) }
    }

    /// Replaces the problems of the node's tasks.
    package func note(ofTasks problems: [Problem]) { tasks.withLock { $0 = problems } }

    func adding(to listed: [Problem]) -> [Problem] {
        machine.withLock { $0.adding(to: listed, at: Clock.now()) } + tasks.withLock { $0 }
    }
}
