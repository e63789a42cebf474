import JournalWire
import LinuxSystem

extension Journal where Disk: ~Copyable {
    /// Writes the next part of a spare segment or of the reserve; to be called when the journal is
    /// idle.
    ///
    /// Returns whether to call again. A full disk is not an error here: it sets `isLow` until
    /// there is space again.
    package mutating func prepare() throws(JournalError) -> Bool {
        if report.isDamaged { return false }
        let free = try touch { (journal) throws(SystemError) in try journal.disk.freeBytes() }
        if preparing == nil {
            isLow = free < settings.lowBytes
            let needed = spares.count < settings.spares ? settings.segmentBytes : 0
            if needed > 0 {
                lacksSpare = free <= needed
                if lacksSpare { return giveUpPreparing() }
            } else if hasReserve || settings.reserveBytes == 0
                || free < settings.lowBytes + settings.reserveBytes
            {
                return false
            }
            let isFull = try roomy { (journal) throws(SystemError) in
                try journal.beginPreparing(isSpare: needed > 0)
            }
            if isFull, needed > 0 { lacksSpare = true }
            return isFull ? giveUpPreparing() : true
        }
        let isFull = try roomy { (journal) throws(SystemError) in try journal.goOnPreparing() }
        if isFull, preparing?.spare != nil { lacksSpare = true }
        return isFull ? giveUpPreparing() : true
    }

    /// The room for further entries, as the last `prepare` or write has found it.
    package var space: JournalSpace {
        if lacksSpare, spares.count < settings.spares {
            return spares.isEmpty ? .exhausted : .scarce
        }
        return isLow ? .low : .enough
    }

    /// No spare segment is left, so the next one would delay a batch: `prepare` should be called
    /// even if the journal is not idle.
    package var isShortOfSpares: Bool {
        spares.isEmpty && settings.spares > 0 && !lacksSpare && !report.isDamaged
    }

    /// Runs a step that needs space; returns true when the disk is full.
    private mutating func roomy(
        _ step: (inout Journal) throws(SystemError) -> Void
    ) throws(JournalError) -> Bool {
        if isPoisoned { throw .poisoned }
        do throws(SystemError) {
            try step(&self)
            return false
        } catch {
            if error.isDiskFull { return true }
            isPoisoned = true
            throw .system(error)
        }
    }

    private mutating func giveUpPreparing() -> Bool {
        isLow = true
        if let preparing {
            disk.close(preparing.file)
            // A file that cannot be removed now is removed when the journal is opened again.
            try? disk.remove(preparing.file.path)
        }
        preparing = nil
        return false
    }

    private mutating func beginPreparing(isSpare: Bool) throws(SystemError) {
        let number = nextSpare
        let target = isSpare ? JournalPath.spare(number) : JournalPath.reserve
        if isSpare { nextSpare += 1 }
        let file = try disk.create(target + JournalPath.unfinished)
        preparing = Preparing(
            file: file,
            spare: isSpare ? number : nil,
            bytes: isSpare ? settings.segmentBytes : settings.reserveBytes,
            done: 0
        )
    }

    /// Writes zeros instead of only reserving space, so that later writes do not change the file's
    /// extents.
    ///
    /// Each part is synced separately, so that a batch never waits for the whole file.
    private mutating func goOnPreparing() throws(SystemError) {
        guard var work = preparing else { return }
        let count = min(settings.prepareBytes, work.bytes - work.done)
        let zeros = [UInt8](repeating: 0, count: count)
        try disk.write(zeros, to: work.file, at: work.done)
        work.done += count
        preparing = work
        try disk.sync(work.file)
        if work.done < work.bytes { return }
        let target = String(work.file.path.dropLast(JournalPath.unfinished.count))
        try disk.rename(work.file.path, to: target)
        try disk.syncFolder(work.spare == nil ? "" : JournalPath.log)
        disk.close(work.file)
        preparing = nil
        if let number = work.spare {
            spares.append(number)
        } else {
            hasReserve = true
        }
    }

    /// Deletes the reserve file; returns whether there was one.
    mutating func giveUpReserve() throws(JournalError) -> Bool {
        isLow = true
        guard hasReserve else { return false }
        hasReserve = false
        try touch { (journal) throws(SystemError) in
            try journal.disk.remove(JournalPath.reserve)
            try journal.disk.syncFolder("")
        }
        return true
    }

    /// Returns an open spare segment, and creates one if necessary.
    ///
    /// It is the first one in `spares`.
    mutating func takeSpare(bytes: Int) throws(JournalError) -> DiskFile {
        while true {
            try needSpare()
            let path = JournalPath.spare(spares[0])
            let spare = try touch { (journal) throws(SystemError) -> DiskFile? in
                let file = try journal.disk.open(path)
                do throws(SystemError) {
                    if try journal.disk.size(of: file) == bytes { return file }
                } catch {
                    journal.disk.close(file)
                    throw error
                }
                // It was created when segments had another size.
                journal.disk.close(file)
                try journal.disk.remove(path)
                return nil
            }
            if let spare { return spare }
            spares.removeFirst()
        }
    }

    private mutating func needSpare() throws(JournalError) {
        while spares.isEmpty {
            if preparing?.spare == nil { _ = abandonPreparing() }
            var isFull = false
            if preparing == nil {
                isFull = try roomy { (journal) throws(SystemError) in
                    try journal.beginPreparing(isSpare: true)
                }
            }
            while !isFull, preparing != nil {
                isFull = try roomy { (journal) throws(SystemError) in
                    try journal.goOnPreparing()
                }
            }
            if isFull {
                _ = giveUpPreparing()
                guard try giveUpReserve() else { throw .full }
            }
        }
    }

    private mutating func abandonPreparing() -> Bool {
        let wasLow = isLow
        defer { isLow = wasLow }
        return giveUpPreparing()
    }

    /// Ends the current segment and continues in a new one.
    ///
    /// The seal is durable before the new segment gets its name, and the new segment has its
    /// header and first batch by then. After a crash in between, the log ends with a sealed
    /// segment, which is valid.
    mutating func rotate() throws(JournalError) {
        let spare = try takeSpare(bytes: settings.segmentBytes)
        if current?.isSealed == false {
            writer.begin(sequence: sequence &+ 1, previous: checksum)
            writer.addSeal()
            do throws(JournalError) {
                try put(writer.commit(lastIndex: summary.lastIndex))
            } catch {
                disk.close(spare)
                throw error
            }
            current?.isSealed = true
            notePlace(firstIndex: 0)
        }
        if let current { disk.close(current.file) }
        current = nil
        try beginSegment(spare)
        try touch { (journal) throws(SystemError) in
            try journal.writeWatermark(isClosed: false)
        }
    }

    /// Turns a spare into a segment: header and first batch are durable before the file gets its
    /// name.
    mutating func beginSegment(_ spare: DiskFile) throws(JournalError) {
        let header = SegmentHeader(
            identity: identity,
            salt: generator.next(),
            firstSequence: sequence &+ 1,
            firstIndex: summary.lastIndex &+ 1,
            previousTerm: summary.lastTerm,
            bytes: UInt64(settings.segmentBytes)
        )
        var state = summary.hardState
        state.commit = min(state.commit, summary.lastIndex)
        writer = BatchWriter(salt: header.salt)
        writer.begin(sequence: sequence &+ 1, previous: checksum, header: header.encoded)
        writer.add(state)
        if let mark = summary.mark { writer.add(mark, replacesLog: false) }
        let sum = writer.commit(lastIndex: summary.lastIndex)
        try touch { (journal) throws(SystemError) in
            journal.spares.removeFirst()
            let path = JournalPath.segment(header.name)
            journal.current = Current(
                file: DiskFile(raw: spare.raw, path: path),
                name: header.name,
                bytes: Int(header.bytes),
                offset: journal.writer.bytes.count,
                isSealed: false
            )
            try journal.disk.write(journal.writer.bytes, to: spare, at: 0)
            try journal.disk.sync(spare)
            try journal.disk.rename(spare.path, to: path)
            try journal.disk.syncFolder(JournalPath.log)
        }
        sequence &+= 1
        checksum = sum
        segments.append(header.name)
    }

    /// Removes entries up to an index, if a durable snapshot contains them; only whole segments
    /// are deleted.
    ///
    /// Segments are deleted in order, each durably before the next. Old snapshots are deleted,
    /// too. Returns whether more than `segmentsMax` segments can be deleted.
    @discardableResult
    package mutating func compact(
        through index: UInt64,
        segmentsMax: Int = .max
    ) throws(JournalError) -> Bool {
        if isPoisoned { throw .poisoned }
        guard !report.isDamaged, let mark = summary.mark else { return false }
        let bound = min(index, mark.index)
        var dropped = 0
        while segments.count > 1, segments[1].firstIndex <= bound &+ 1 {
            if dropped == segmentsMax {
                summary.drop(before: segments[0].firstIndex)
                return true
            }
            dropped += 1
            try touch { (journal) throws(SystemError) in
                let path = JournalPath.segment(journal.segments[0])
                if journal.spares.count < journal.settings.spares {
                    try journal.disk.rename(path, to: JournalPath.spare(journal.nextSpare))
                    journal.spares.append(journal.nextSpare)
                    journal.nextSpare += 1
                } else {
                    try journal.disk.remove(path)
                }
                try journal.disk.syncFolder(JournalPath.log)
                journal.segments.removeFirst()
            }
        }
        // Only at the end: a later segment may start at a lower index, with entries that replaced
        // others.
        if let first = segments.first { summary.drop(before: first.firstIndex) }
        try touch { (journal) throws(SystemError) in try journal.pruneSnapshots() }
        return false
    }
}
