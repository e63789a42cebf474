package import SwarmCore

extension VolumeMark: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.kind(1, &kind)
        coder.number(2, &data)
        coder.number(3, &generation)
    }
}

extension VolumeClaim: WireMessage {
    package static var empty: Self { Self("") }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &name)
        coder.message(2, &mark)
        coder.kind(3, &stage)
    }
}

extension VolumeSighting: WireMessage {
    package static var empty: Self {
        var sighting = Self("")
        (sighting.isLocal, sighting.canMark) = (false, false)
        return sighting
    }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &name)
        coder.flag(2, &isLocal)
        coder.flag(3, &isEmpty)
        coder.flag(4, &canMark)
        coder.message(5, &mark)
        var flag = isFolder == true
        coder.flag(6, &flag)
        isFolder = flag ? true : nil
    }
}

extension VolumeReport: WireMessage {
    package static var empty: Self { Self("", asked: nil, found: nil) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &name)
        coder.message(2, &asked)
        coder.message(3, &found)
    }
}

extension VolumeRecord: WireMessage {
    package static var empty: Self { Self("", on: .none) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &name)
        coder.id(2, &node)
        coder.text(3, &hostname)
        coder.message(4, &mark)
        coder.kind(5, &stage)
        coder.flag(6, &isEmpty)
        coder.flag(7, &isMissing)
        coder.flag(8, &wasLost)
        coder.flag(9, &wasPinned)
        coder.flag(10, &isMoved)
        coder.messages(11, &pins)
        coder.texts(12, &globalWriters)
        coder.flag(13, &isAccepted)
        coder.time(14, &aliveAfter)
        coder.text(15, &projects.user)
        coder.text(16, &projects.owner)
        coder.texts(17, &projects.external)
        coder.kind(18, &disk)
    }
}

extension VolumePin: WireMessage {
    package static var empty: Self { Self(by: "", isByDefault: false) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &service)
        coder.flag(2, &isByDefault)
    }
}

extension ServiceHistory: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.time(1, &firstDeploy)
        coder.time(2, &lastDeploy)
        coder.time(3, &writtenAt)
        coder.time(4, &imageSince)
        coder.ids(5, &missing)
        coder.flag(6, &isFinished)
        coder.flag(7, &isStopped)
        coder.time(8, &resumedAt)
        coder.texts(9, &skipped)
        coder.flag(10, &isProven)
    }
}

extension VolumeUse: WireMessage {
    package static var empty: Self { Self(.empty, of: "") }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.message(1, &slot)
        coder.text(2, &name)
        coder.id(3, &node)
        coder.number(4, &data)
        coder.id(5, &task)
        coder.id(6, &service)
        coder.time(7, &assignedAt)
        coder.flag(8, &isWriter)
        coder.flag(9, &isHeld)
        coder.id(10, &awayOn)
        coder.text(11, &passedOver)
        coder.flag(12, &isAccepted)
        coder.flag(13, &isNew)
    }
}

extension TakeOver: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &stack)
        coder.text(2, &oldNode)
        coder.text(3, &folder)
        coder.texts(4, &services)
        coder.messages(5, &paths)
    }
}

extension TakeOver.Path: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &old)
        coder.text(2, &new)
        coder.flag(3, &isCompared)
    }
}

extension VolumeMove: WireMessage {
    package static var empty: Self { Self(id: 0, of: .empty, to: .none) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &id)
        coder.message(2, &slot)
        coder.id(3, &source)
        coder.id(4, &target)
        coder.texts(5, &names)
        coder.number(6, &generation)
        coder.time(7, &until)
        coder.message(8, &takeOver)
        coder.texts(9, &endedServices)
    }
}

extension VolumeTable.Common: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.flag(1, &isPinnedByDefault)
        coder.messages(2, &moves)
        coder.time(3, &surveyedAt)
        coder.ids(4, &silentNodes)
        coder.flag(5, &isRestored)
    }
}

extension VolumeChange: WireMessage {
    package static var empty: Self { Self(.choose) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.kind(1, &step)
        coder.message(2, &slot)
        coder.id(3, &node)
        coder.number(4, &id)
        coder.messages(5, &reports)
        coder.time(6, &time)
        coder.ids(7, &silentNodes)
        coder.message(8, &takeOver)
        coder.texts(9, &endedServices)
    }
}

extension FieldCoder {
    fileprivate mutating func ids<Kind>(_ field: Int, _ value: inout [ObjectID<Kind>]) {
        var all = value.map(\.description)
        texts(field, &all)
        value = all.compactMap { ObjectID($0) }
        if value.count != all.count { refuse(field) }
    }
}
