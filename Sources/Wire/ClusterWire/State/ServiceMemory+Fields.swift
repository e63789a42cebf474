package import SwarmCore

extension ServiceMemory: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.messages(1, &slots)
        coder.text(2, &runFailure)
        coder.duration(3, &longestRun)
        coder.number(4, &failureCount)
        coder.time(5, &lastSuccess)
    }
}

extension ServiceMemory.Slot: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &slot)
        coder.id(2, &node)
        coder.version(3, &specVersion)
        coder.messages(4, &failures)
        coder.text(5, &cause)
    }
}
