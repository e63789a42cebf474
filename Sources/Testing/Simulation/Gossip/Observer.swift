import Gossip

/// Measurements of one set of rules in a scenario, over all runs.
package struct Observations: Sendable {
    // Crashes, in microseconds from the crash.
    package var firstSuspicion = Samples()
    package var firstDegradation = Samples()
    package var halfDegraded = Samples()
    package var firstDead = Samples()
    package var dead50 = Samples()
    package var dead99 = Samples()
    package var deadEverywhere = Samples()
    package var crashes = 0
    /// Crashes that some live node never detected.
    package var crashesMissed = 0

    // Running members that were declared dead: by any node, and by nodes without faults.
    package var falseDeaths = 0
    package var falseDeathsAtHealthy = 0
    package var falseSuspicions = 0
    package var degradations = 0

    /// Nanoseconds for which nodes without faults considered such members degraded.
    package var wronglyDegraded: UInt64 = 0
    /// Nanoseconds for which such nodes watched such members.
    package var watched: UInt64 = 0
    /// Microseconds from a member's recovery until it was no longer considered degraded.
    package var readmission = Samples()
    /// The same, for members that were still healthy at the end of that time.
    package var readmissionOfWell = Samples()
    /// The most members that one node considered degraded at once, in thousandths of the cluster.
    package var degradedAtOnce: UInt64 = 0

    // Broadcasts, in microseconds from their origin.
    package var reached50 = Samples()
    package var reached99 = Samples()
    package var reachedAll = Samples()
    package var broadcasts = 0
    package var broadcastsMissed = 0

    // Traffic.
    package var probeDatagrams: UInt64 = 0
    package var gossipDatagrams: UInt64 = 0
    package var probeBytes: UInt64 = 0
    package var gossipBytes: UInt64 = 0
    package var pushPulls: UInt64 = 0
    package var pushPullBytes: UInt64 = 0
    /// Nanoseconds for which nodes ran, summed.
    package var nodeTime: UInt64 = 0
    package var queueDepth = 0
    package var busiestSecond: UInt64 = 0

    // Member tables.
    /// Milliseconds until every running node knew every other, in runs that reached this.
    package var fullView = Samples()
    package var runs = 0
    package var runsWithoutFullView = 0
    package var distinctSizes = Samples()
    package var viewChanges = 0
    /// Pairs of a node and a running member that it lacks at the end.
    package var missingAtEnd = 0
    /// Pairs of a node and a failed member that the node still lists at the end.
    package var strangersAtEnd = 0

    // Invariants.
    package var pairsChecked = 0
    package var incarnationsChecked = 0
    package var incarnationsBackwards = 0
    package var boundsChecked = 0
    package var boundsBroken = 0
    package var codecChecked = 0
    package var codecBroken = 0
    package var degradationsChecked = 0
    package var degradationBroken = 0

    package var events: UInt64 = 0
    package var stalls = 0
    package var isolations = 0
    /// Probes that were answered only over a stream.
    package var answeredOverStreams = 0
    /// How often a node reported that a member's datagrams do not arrive.
    package var reportedAsBlocked = 0

    package init() {}
}
