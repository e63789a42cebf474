import Gossip

/// Measurements of one set of rules in a scenario, over all runs.
package struct TableObservations: Sendable {
    // Milliseconds until a node has all records of one burst: each node, the first, the last.
    package var complete = Samples()
    package var firstComplete = Samples()
    package var lastComplete = Samples()
    /// Bytes sent until then, per node.
    package var bytesToComplete = Samples()

    // Microseconds until a change is visible at half of the nodes, and at all.
    package var reachedHalf = Samples()
    package var reachedAll = Samples()
    /// Changes that some node never showed, or showed only as a later version.
    package var untold = 0

    /// Milliseconds until every node has the expected records, or knows every other node.
    package var settled = Samples()
    package var bytesToSettle = Samples()
    package var unsettled = 0
    package var synced = 0

    // Readers' view.
    package var changes = 0
    /// Live records that a node stopped showing.
    package var falseDeletions = 0
    /// Nanoseconds for which a live record was missing, summed over readers and records.
    package var hiddenNanoseconds: UInt64 = 0
    /// Running members that were declared dead.
    package var falseDeaths = 0
    package var refusedChanges = 0
    /// Restart announcements that nodes received.
    package var restartsReceived = 0

    // Traffic, without IP, UDP and TCP headers.
    package var membershipBytes: UInt64 = 0
    package var broadcastBytes: UInt64 = 0
    package var digestBytes: UInt64 = 0
    package var streamBytes: UInt64 = 0
    package var pushPullBytes: UInt64 = 0
    package var datagrams: UInt64 = 0
    package var streams: UInt64 = 0
    package var pushPulls: UInt64 = 0
    /// Nanoseconds for which nodes ran, summed.
    package var nodeTime: UInt64 = 0
    /// The most that one node sent in a second.
    package var busiestNode: UInt64 = 0
    /// Bytes sent by all nodes in each second.
    package var seconds: [UInt64] = []
    /// Queued broadcasts: the most at one node, and the total in each second.
    package var queueDepth = 0
    package var queued: [Int] = []

    // Invariants.
    package var judged = TableOracle.Verdict()
    package var sampled = TableOracle.Verdict()
    /// Versions older than one that the node showed before.
    package var backwards = 0
    package var streamChecked = 0
    package var streamBroken = 0
    package var boundsChecked = 0
    package var boundsBroken = 0
    package var codecChecked = 0
    package var codecBroken = 0

    package var runs = 0
    package var events: UInt64 = 0
    // Sums of the engines' counters.
    package var repairs = 0
    package var bulkSyncs = 0
    package var parked = 0
    package var corrected = 0
    package var immediateDropped = 0

    package init() {}

    package var bytes: UInt64 {
        membershipBytes + broadcastBytes + digestBytes + streamBytes + pushPullBytes
    }

    /// Discards the figures so far.
    mutating func restart() {
        membershipBytes = 0
        broadcastBytes = 0
        digestBytes = 0
        streamBytes = 0
        pushPullBytes = 0
        datagrams = 0
        streams = 0
        pushPulls = 0
        nodeTime = 0
        busiestNode = 0
        seconds = []
        queueDepth = 0
        queued = []
    }

    mutating func note(depth: Int, total: Int, bytes: UInt64) {
        queueDepth = max(queueDepth, depth)
        queued.append(total)
        seconds.append(bytes)
    }

    mutating func add(_ counts: NetworkDB.Counts) {
        repairs += counts.repairs
        bulkSyncs += counts.bulkSyncs
        parked += counts.parked
        corrected += counts.corrected
        immediateDropped += counts.immediateDropped
    }

    /// Adds the measurements of another run of the same scenario.
    package mutating func add(_ other: TableObservations) {
        complete.add(other.complete)
        firstComplete.add(other.firstComplete)
        lastComplete.add(other.lastComplete)
        bytesToComplete.add(other.bytesToComplete)
        reachedHalf.add(other.reachedHalf)
        reachedAll.add(other.reachedAll)
        untold += other.untold
        settled.add(other.settled)
        bytesToSettle.add(other.bytesToSettle)
        unsettled += other.unsettled
        synced += other.synced
        changes += other.changes
        falseDeletions += other.falseDeletions
        hiddenNanoseconds += other.hiddenNanoseconds
        falseDeaths += other.falseDeaths
        refusedChanges += other.refusedChanges
        restartsReceived += other.restartsReceived
        membershipBytes += other.membershipBytes
        broadcastBytes += other.broadcastBytes
        digestBytes += other.digestBytes
        streamBytes += other.streamBytes
        pushPullBytes += other.pushPullBytes
        datagrams += other.datagrams
        streams += other.streams
        pushPulls += other.pushPulls
        nodeTime += other.nodeTime
        busiestNode = max(busiestNode, other.busiestNode)
        seconds += other.seconds
        queueDepth = max(queueDepth, other.queueDepth)
        queued += other.queued
        addChecks(other)
    }

    private mutating func addChecks(_ other: TableObservations) {
        judged.add(other.judged)
        sampled.add(other.sampled)
        backwards += other.backwards
        streamChecked += other.streamChecked
        streamBroken += other.streamBroken
        boundsChecked += other.boundsChecked
        boundsBroken += other.boundsBroken
        codecChecked += other.codecChecked
        codecBroken += other.codecBroken
        runs += other.runs
        events += other.events
        repairs += other.repairs
        bulkSyncs += other.bulkSyncs
        parked += other.parked
        corrected += other.corrected
        immediateDropped += other.immediateDropped
    }

    // MARK: Figures

    package var figures: Figure {
        func spread(_ name: String, _ samples: Samples, unit: UInt64 = 1) -> [(String, Figure)] {
            samples.isEmpty ? [] : [(name, .group(samples.figures(unit: unit)))]
        }
        func count(_ name: String, _ value: Int) -> (String, Figure) {
            (name, .number(UInt64(value)))
        }
        var out: [(String, Figure)] = []
        out += spread("firstCompleteMilliseconds", firstComplete)
        out += spread("lastCompleteMilliseconds", lastComplete)
        out += spread("completeMilliseconds", complete)
        out += spread("octetsToComplete", bytesToComplete)
        out += spread("toldHalfMicroseconds", reachedHalf)
        out += spread("toldEverywhereMicroseconds", reachedAll)
        out += [count("untold", untold)]
        out += spread("settledMilliseconds", settled)
        out += spread("octetsToSettle", bytesToSettle)
        out += [
            count("unsettled", unsettled), count("lost", judged.lost),
            count("zombies", judged.zombies), count("falseDeletions", falseDeletions),
            ("hiddenMilliseconds", .number(hiddenNanoseconds / 1_000_000)),
            count("falseDeaths", falseDeaths), count("backwards", backwards),
        ]
        out += traffic
        out += [
            count("queueDepthMax", queueDepth), count("queuedAtEnd", queued.last ?? 0),
            count("repairs", repairs), count("bulkSyncs", bulkSyncs), count("parked", parked),
            count("corrected", corrected), count("eagerDropped", immediateDropped),
            count("changes", changes), ("events", .number(events)),
        ]
        return .group(out)
    }

    /// Per node and second.
    private var traffic: [(String, Figure)] {
        func rate(_ amount: UInt64) -> Figure { .number(perNodeSecond(amount)) }
        // Headers: 28 bytes per datagram. A stream has about seven segments, and one per 1,448
        // bytes.
        let streamsAll = streams + pushPulls
        let heads =
            28 * datagrams + 52 * (7 * streamsAll + (streamBytes + pushPullBytes) / 1448)
        return [
            ("octetsPerNodeSecond", rate(bytes)),
            ("octetsWithHeadsPerNodeSecond", rate(bytes + heads)),
            ("membershipOctetsPerNodeSecond", rate(membershipBytes)),
            ("exchangeOctetsPerNodeSecond", rate(pushPullBytes)),
            ("rumourOctetsPerNodeSecond", rate(broadcastBytes)),
            ("digestOctetsPerNodeSecond", rate(digestBytes)),
            ("streamOctetsPerNodeSecond", rate(streamBytes)),
            ("lateOctetsPerSecond", .number(late)),
            ("octets", .number(bytes)), ("streamOctets", .number(streamBytes)),
            ("datagrams", .number(datagrams)), ("streams", .number(streams)),
            ("busiestNodeSecondOctets", .number(busiestNode)),
        ]
    }

    package func perNodeSecond(_ amount: UInt64) -> UInt64 {
        let product = amount.multipliedFullWidth(by: 1_000_000_000)
        return product.high >= nodeTime ? 0 : nodeTime.dividingFullWidth(product).quotient
    }

    /// Bytes per second of all nodes, averaged over the last sixty seconds.
    private var late: UInt64 {
        let last = seconds.suffix(60)
        return last.isEmpty ? 0 : last.reduce(0, +) / UInt64(last.count)
    }
}
