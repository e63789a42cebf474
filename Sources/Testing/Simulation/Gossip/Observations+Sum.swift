extension Observations {
    /// Adds the measurements of another run.
    package mutating func add(_ other: Observations) {
        firstSuspicion.add(other.firstSuspicion)
        firstDegradation.add(other.firstDegradation)
        halfDegraded.add(other.halfDegraded)
        firstDead.add(other.firstDead)
        dead50.add(other.dead50)
        dead99.add(other.dead99)
        deadEverywhere.add(other.deadEverywhere)
        crashes += other.crashes
        crashesMissed += other.crashesMissed
        falseDeaths += other.falseDeaths
        falseDeathsAtHealthy += other.falseDeathsAtHealthy
        falseSuspicions += other.falseSuspicions
        degradations += other.degradations
        wronglyDegraded += other.wronglyDegraded
        watched += other.watched
        readmission.add(other.readmission)
        readmissionOfWell.add(other.readmissionOfWell)
        degradedAtOnce = max(degradedAtOnce, other.degradedAtOnce)
        reached50.add(other.reached50)
        reached99.add(other.reached99)
        reachedAll.add(other.reachedAll)
        broadcasts += other.broadcasts
        broadcastsMissed += other.broadcastsMissed
        addTraffic(of: other)
        addViews(of: other)
        addChecks(of: other)
    }

    private mutating func addTraffic(of other: Observations) {
        probeDatagrams += other.probeDatagrams
        gossipDatagrams += other.gossipDatagrams
        probeBytes += other.probeBytes
        gossipBytes += other.gossipBytes
        pushPulls += other.pushPulls
        pushPullBytes += other.pushPullBytes
        nodeTime += other.nodeTime
        queueDepth = max(queueDepth, other.queueDepth)
        busiestSecond = max(busiestSecond, other.busiestSecond)
        events += other.events
        stalls += other.stalls
        isolations += other.isolations
        reportedAsBlocked += other.reportedAsBlocked
        answeredOverStreams += other.answeredOverStreams
    }

    private mutating func addViews(of other: Observations) {
        fullView.add(other.fullView)
        runs += other.runs
        runsWithoutFullView += other.runsWithoutFullView
        distinctSizes.add(other.distinctSizes)
        viewChanges += other.viewChanges
        missingAtEnd += other.missingAtEnd
        strangersAtEnd += other.strangersAtEnd
    }

    private mutating func addChecks(of other: Observations) {
        pairsChecked += other.pairsChecked
        incarnationsChecked += other.incarnationsChecked
        incarnationsBackwards += other.incarnationsBackwards
        boundsChecked += other.boundsChecked
        boundsBroken += other.boundsBroken
        codecChecked += other.codecChecked
        codecBroken += other.codecBroken
        degradationsChecked += other.degradationsChecked
        degradationBroken += other.degradationBroken
    }
}
