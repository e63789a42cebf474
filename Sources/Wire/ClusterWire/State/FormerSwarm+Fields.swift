package import SwarmCore

extension FormerNode: WireMessage {
    package static var empty: Self { Self(id: .none) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.text(2, &hostname)
        coder.text(3, &address)
        coder.message(4, &spec)
        coder.messages(5, &endedTasks)
    }
}

extension FormerTask: WireMessage {
    package static var empty: Self {
        var task = Self(id: .none)
        task.state = .new
        return task
    }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.id(2, &service)
        coder.number(3, &slot)
        coder.id(4, &node)
        coder.state(5, &state)
    }
}
