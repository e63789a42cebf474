package import SwarmCore

extension Home: WireMessage {
    package static var empty: Self { Self(.empty) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.message(1, &key)
        coder.message(2, &place)
        coder.messages(3, &others)
        coder.id(4, &task)
        coder.time(5, &startedAt)
        coder.flag(6, &isHeld)
        coder.message(7, &move)
    }
}

extension ServiceSlot: WireMessage {
    package static var empty: Self { Self(service: "", slot: 0) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &service)
        coder.number(2, &slot)
    }
}

extension Home.Place: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &node)
        coder.text(2, &hostname)
        coder.texts(3, &volumes)
        coder.kind(4, &kind)
    }
}

extension Home.Move: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &id)
        coder.id(2, &target)
        coder.time(3, &until)
    }
}

extension HomeChange: WireMessage {
    package static var empty: Self { Self(.set, .empty, to: .none) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.kind(1, &step)
        coder.message(2, &key)
        coder.id(3, &target)
        coder.number(4, &move)
    }
}
