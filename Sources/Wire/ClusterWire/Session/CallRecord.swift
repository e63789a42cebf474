import SwarmCore

/// A call in the layout that all versions read, where each call has the fields of a log.
struct CallRecord: WireMessage {
    private struct Details: WireMessage {
        /// The numbers that `CallRequest.Topic` leaves free.
        static let (log, container): (UInt32, UInt32) = (0, 2)

        var options = LogOptions()
        var number = Self.log
        var node = NodeID.none

        var topic: CallRequest.Topic? { UInt8(exactly: number).flatMap(CallRequest.Topic.init) }

        static var empty: Self {
            var details = Self()
            details.options.hasOutput = false
            details.options.hasErrors = false
            details.options.tail = ""
            return details
        }

        mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
            coder.flag(1, &options.follows)
            coder.flag(2, &options.hasOutput)
            coder.flag(3, &options.hasErrors)
            coder.flag(4, &options.hasTimes)
            coder.text(5, &options.since)
            coder.text(6, &options.until)
            coder.text(7, &options.tail)
            coder.number(8, &number)
            if topic == nil, number != Self.log, number != Self.container { coder.refuse(8) }
            coder.id(9, &node)
        }
    }

    var id = CallID.empty
    /// The address of the manager that calls; empty for the one that sends this.
    var caller = ""
    private var task = TaskID.none
    private var details = Details.empty

    static var empty: Self { Self() }

    private init() {}

    init(_ id: CallID, _ request: CallRequest, caller: String = "") {
        (self.id, self.caller, details) = (id, caller, Details())
        switch request {
        case .log(let id, let options): (task, details.options) = (id, options)
        case .container(let id): (task, details.number) = (id, Details.container)
        case .node(let id, let topic): (details.node, details.number) = (id, UInt32(topic.rawValue))
        }
    }

    var request: CallRequest {
        if let topic = details.topic { return .node(details.node, topic) }
        return details.number == Details.container ? .container(task) : .log(task, details.options)
    }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.message(1, &id)
        coder.id(2, &task)
        coder.message(3, &details)
        coder.text(4, &caller)
    }
}
