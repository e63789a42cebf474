package import SwarmCore

extension BuildTable: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.messages(1, &known)
        coder.texts(2, &lost)
    }
}

extension KnownBuild: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &name)
        var labels = builds.map(\.description)
        coder.texts(2, &labels)
        builds = labels.compactMap { ImageBuild($0) }
        if builds.count != labels.count { coder.refuse(2) }
        coder.time(3, &created)
        coder.flag(4, &isRolledBack)
        coder.flag(5, &isEnded)
        coder.flag(6, &isKept)
    }
}
