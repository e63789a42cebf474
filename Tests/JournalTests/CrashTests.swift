import Journal
import JournalWire
import LinuxSystem
import Simulation
import Testing

/// After a crash at any disk call, with any part of the unsynced data lost, all acknowledged data
/// is there and all data is valid.
@Suite("Journal: a crash at every call")
struct CrashTests {
    struct Recorded {
        var images: [DiskImage]
        var acknowledged: [Script.Acknowledged]

        /// The last acknowledgement before a call.
        func known(at call: Int) -> Script.Acknowledged? { acknowledged.last { $0.calls <= call } }
    }

    /// Runs a list of steps once and records the disk before each call.
    static func record(_ steps: [Step], from image: DiskImage = DiskImage()) throws -> Recorded {
        let store = DiskStore(image)
        store.remembers = true
        var acknowledged: [Script.Acknowledged] = []
        var model = Model()
        var journal = try Script.open(store)
        try Script.run(steps, &journal, store, model: &model) { acknowledged.append($0) }
        return Recorded(images: store.history + [store.image], acknowledged: acknowledged)
    }

    /// Whether the journal has a state that is allowed after a crash: the acknowledged one, or one
    /// with a part of the batch in progress.
    static func mayHold(
        _ journal: borrowing Journal<MemoryDisk>,
        _ acknowledged: Script.Acknowledged?
    ) throws(JournalError) -> Bool {
        let model = acknowledged?.model ?? Model()
        if try journal.holds(model) { return true }
        guard let doing = acknowledged?.doing else { return false }
        for stage in model.stages(of: doing) where try journal.holds(stage) { return true }
        return false
    }

    static let fates: [(DiskImage.Fate, Bool)] = DiskImage.Fate.allCases.flatMap {
        [($0, false), ($0, true)]
    }

    @Test("a crash at every call, with unsynced writes kept, lost or torn")
    func everyPrefix() throws {
        let recorded = try Self.record(Script.story)
        var tried = 0
        var torn = 0
        for (call, image) in recorded.images.enumerated() {
            let acknowledged = recorded.known(at: call)
            for (fate, namesKept) in Self.fates {
                let store = DiskStore(image.crashed(fate, namesKept: namesKept))
                let journal = try Script.open(store, seed: 99)
                tried += 1
                if case .torn = journal.report.condition { torn += 1 }
                let isDamaged = journal.report.isDamaged
                #expect(!isDamaged, "call \(call) \(fate) \(namesKept): a crash is no damage")
                let holds = try Self.mayHold(journal, acknowledged)
                #expect(holds, "call \(call), \(fate), names \(namesKept)")
                guard holds, !isDamaged else { return }
            }
        }
        #expect(tried > 1000, "\(tried)")
        #expect(torn > 20, "\(torn) torn tails were seen")
    }

    @Test("a crash during recovery from a crash, followed by new entries")
    func twice() throws {
        let recorded = try Self.record(Script.story)
        var tried = 0
        for call in stride(from: 7, to: recorded.images.count, by: 13) {
            let acknowledged = recorded.known(at: call)
            let first = DiskStore(recorded.images[call].crashed(.front, namesKept: true))
            first.remembers = true
            do { _ = try Script.open(first, seed: 5) }
            for (second, image) in first.history.enumerated() where second % 2 == call % 2 {
                let fate = DiskImage.Fate.allCases[second % 5]
                let store = DiskStore(image.crashed(fate, namesKept: second % 3 == 0))
                var model: Model
                do {
                    var journal = try Script.open(store, seed: 6)
                    #expect(try Self.mayHold(journal, acknowledged), "call \(call), then \(second)")
                    let next = journal.summary.lastIndex + 1
                    let batch = Script.batch(next...next + 2, term: 9)
                    model = Model(
                        entries: try journal.all(),
                        term: 9,
                        vote: 2,
                        mark: journal.summary.mark?.index ?? 0
                    )
                    try journal.append(batch)
                    model.entries += batch.entries
                }
                let third = DiskStore(store.image.crashed(.absent, namesKept: false))
                let journal = try Script.open(third, seed: 7)
                #expect(try journal.holds(model), "call \(call), then \(second), then more")
                tried += 1
            }
        }
        #expect(tried > 100, "\(tried)")
    }
}

/// Whichever call fails: no acknowledged data is lost, and nothing is written after the failure.
@Suite("Journal: every call fails once")
struct FaultLadderTests {
    /// Runs the steps with one failing call; returns the error and the last acknowledgement.
    private static func climb(
        _ store: DiskStore
    ) -> (error: JournalError?, acknowledged: Script.Acknowledged?, callsAfter: Int) {
        var acknowledged: Script.Acknowledged?
        do throws(JournalError) {
            var journal = try Script.open(store)
            var model = Model()
            do throws(JournalError) {
                try Script.run(Script.story, &journal, store, model: &model) { acknowledged = $0 }
                return (nil, acknowledged, 0)
            } catch {
                #expect(journal.isPoisoned == error.isFatal, "\(error)")
                let before = store.calls
                if journal.isPoisoned {
                    do throws(JournalError) {
                        try journal.append(Script.batch(1...1))
                        Issue.record("a poisoned journal takes batches")
                    } catch { #expect(error == .poisoned) }
                    return (error, acknowledged, store.calls - before)
                }
                return (error, acknowledged, 0)
            }
        } catch { return (error, acknowledged, 0) }
    }

    @Test(
        "every call of the steps fails once",
        arguments: [MemoryDisk.ioError, MemoryDisk.noSpace]
    )
    func ladder(code: Int32) throws {
        var rung = 1
        var failures = 0
        while true {
            let store = DiskStore()
            store.failing = (rung, code)
            let (error, acknowledged, callsAfter) = Self.climb(store)
            if store.calls < rung { break }
            if error != nil { failures += 1 }
            #expect(callsAfter == 0, "call \(rung): something was done after it failed")
            #expect(store.openFiles == 0, "call \(rung): \(store.openFiles) files stay open")
            // The process restarts while the page cache is intact, and then the power fails.
            let again = DiskStore(store.image)
            var model: Model
            do {
                let journal = try Script.open(again, seed: 3)
                let isDamaged = journal.report.isDamaged
                #expect(!isDamaged, "call \(rung): \(store.log[rung - 1])")
                let holds = try CrashTests.mayHold(journal, acknowledged)
                #expect(holds, "call \(rung): \(store.log[rung - 1])")
                guard holds else { return }
                model = Model(
                    entries: try journal.all(),
                    term: journal.summary.hardState.term,
                    vote: journal.summary.hardState.vote,
                    mark: journal.summary.mark?.index ?? 0
                )
            }
            let dark = DiskStore(again.image.crashed(.absent, namesKept: false))
            let journal = try Script.open(dark, seed: 4)
            #expect(try journal.holds(model), "call \(rung): gone with the power")
            // The same without the restart in between.
            let cut = DiskStore(store.image.crashed(.absent, namesKept: false))
            let left = try Script.open(cut, seed: 4)
            #expect(try CrashTests.mayHold(left, acknowledged), "call \(rung): after a cut")
            rung += 1
        }
        #expect(rung > 150, "\(rung) calls")
        #expect(failures > rung / 3, "\(failures) of \(rung) stopped the journal")
    }

    @Test("on a full disk the journal says how much room its spare segments leave")
    func space() throws {
        let store = DiskStore()
        var settings = Script.settings
        (settings.spares, settings.reserveBytes, settings.lowBytes) = (2, 0, 4096)
        var journal = try Script.open(store, settings)
        while try journal.prepare() {}
        var levels = [journal.space]
        store.capacity = store.usedBytes + 512
        for index in 1...100 as ClosedRange<UInt64> where levels.last != .exhausted {
            try journal.append(Script.batch(index...index))
            while try journal.prepare() {}
            if journal.space != levels.last { levels.append(journal.space) }
        }
        store.capacity = .max
        while try journal.prepare() {}
        levels.append(journal.space)
        #expect(levels == [.enough, .low, .scarce, .exhausted, .enough])
    }

    @Test("a disk that is full at any byte loses nothing, and writing goes on when there is space")
    func full() throws {
        let whole = DiskStore()
        do {
            var model = Model()
            var journal = try Script.open(whole)
            try Script.run(Script.story, &journal, whole, model: &model) { _ in }
        }
        var wasFull = 0
        for capacity in stride(from: 0, through: whole.usedBytes + 4096, by: 97) {
            let store = DiskStore()
            store.capacity = capacity
            let (error, acknowledged, _) = Self.climb(store)
            if let error {
                #expect(error == .full, "\(capacity): \(error)")
                wasFull += 1
            }
            // The journal opens while the disk is still full, unless it was never created.
            if store.image.paths(".seg").isEmpty { continue }
            do {
                let journal = try Script.open(store, seed: 2)
                #expect(try CrashTests.mayHold(journal, acknowledged), "\(capacity)")
            }
            store.capacity = .max
            var journal = try Script.open(store, seed: 3)
            #expect(try CrashTests.mayHold(journal, acknowledged), "\(capacity)")
            let next = journal.summary.lastIndex + 1
            try journal.append(Script.batch(next...next + 20, term: 9))
        }
        #expect(wasFull > 20, "\(wasFull)")
    }
}
