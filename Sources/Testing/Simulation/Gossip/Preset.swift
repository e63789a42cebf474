package import Gossip

/// Rules to compare, under their name in reports.
package struct Preset: Hashable, Sendable {
    package let name: String
    package var rules: MembershipRules
    /// Whether incarnations start at the clock's time, so that other nodes accept a restarted
    /// node at once.
    package var startsHigh: Bool
    /// Whether probing, gossip and reading run in separate loops, as in memberlist.
    package var hasLoops: Bool

    package init(
        _ name: String,
        _ rules: MembershipRules,
        startsHigh: Bool,
        hasLoops: Bool = true
    ) {
        self.name = name
        self.rules = rules
        self.startsHigh = startsHigh
        self.hasLoops = hasLoops
    }

    /// Lifeguard's experiments use a suspicion timeout of five probe intervals per decade of
    /// members.
    private static func tested(_ name: String, _ extensions: MembershipRules.Extensions) -> Preset {
        var rules = MembershipRules.lan.asMemberlist
        rules.suspicion = Suspicion.Rules(
            multiplier: 5,
            maxMultiplier: 6,
            probeIntervalMilliseconds: 1000
        )
        rules.extensions = extensions
        return Preset(name, rules, startsHigh: false)
    }

    /// SWIM with memberlist's timing and none of Lifeguard's extensions.
    package static let swim = tested("swim", [])
    package static let lifeguard = tested("lifeguard", .lifeguard)
    package static let memberlist = Preset(
        "memberlist-lan",
        MembershipRules.lan.asMemberlist,
        startsHigh: false
    )
    package static let waggle = Preset("waggle", .lan, startsHigh: true, hasLoops: false)

    /// Each part of Lifeguard alone.
    package static let parts = [
        tested("lha-probe", .healthProbe), tested("lha-suspicion", .healthSuspicion),
        tested("buddy", .buddy),
    ]

    /// Extensions that can be turned off one at a time, by name.
    private static let extensions: [(String, MembershipRules.Extensions)] = [
        ("health-probe", .healthProbe), ("health-suspicion", .healthSuspicion), ("buddy", .buddy),
        ("stall-compensation", .stallCompensation), ("isolation-test", .isolationTest),
        ("no-lone-kills", .noLoneKills), ("recency-veto", .recencyVeto),
        ("fast-confirmation", .fastConfirmation), ("drain", .degrade), ("rejoin", .rejoin),
        ("eager-sync", .immediateSync), ("parallel-sync", .parallelSync), ("referral", .referral),
        ("patient-probes", .patientProbes),
    ]

    /// Waggle's rules, each time without one extension.
    package static let ablations = extensions.map { name, option in
        var preset = Preset("without-\(name)", .lan, startsHigh: true, hasLoops: false)
        preset.rules.extensions.subtract(option)
        return preset
    }

    /// Presets that run by default.
    package static let usual = [swim, lifeguard, memberlist, waggle]

    package static let all = usual + parts + ablations

    package static func named(_ name: String) -> Preset? {
        all.first { $0.name == name }
    }
}
