// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A named generator of simulation profiles.
public struct NamedProfile: Sendable {
    /// The name that selects this profile on the command line.
    public let name: String
    /// A short description of the simulation profiles that this generator produces, for the help text.
    public let summary: String
    /// Generates the profile for a seed. The result must depend only on the seed.
    public let draw: @Sendable (_ seed: UInt64) -> SimulationProfile
    /// The names of the coverage points that a run of many seeds with this profile has to reach.
    package var requiredPoints: [String] = []

    /// Creates a named profile.
    public init(
        _ name: String, summary: String,
        draw: @escaping @Sendable (_ seed: UInt64) -> SimulationProfile
    ) {
        self.name = name
        self.summary = summary
        self.draw = draw
    }

    /// A different profile for each seed, varying the fault kinds, the limits and the number of
    /// members (one to seven).
    public static let swarm = NamedProfile(
        "swarm", summary: "faults, cluster size and limits vary with the seed",
        draw: SimulationProfile.swarm(seed:))

    /// Three healthy members and no faults. A failure here does not depend on fault injection.
    public static let calm = NamedProfile("calm", summary: "three healthy members, no faults") {
        _ in
        SimulationProfile()
    }

    /// Three members, every common fault, and about fifty client calls per virtual second.
    ///
    /// The simulator's speed is measured with this profile.
    public static let steady = NamedProfile(
        "steady", summary: "three members, common faults, 50 calls per virtual second"
    ) { _ in
        var profile = SimulationProfile()
        profile.clients.count = 7
        profile.clients.pipeline = 1
        profile.clients.pause = .microseconds(90_000, 100_000)
        profile.faults.rates = [
            .init(.kill, perTenSeconds: 1), .init(.powerCut, perTenSeconds: 1),
            .init(.pause, perTenSeconds: 1), .init(.partition, perTenSeconds: 1),
            .init(.diskStall, perTenSeconds: 1),
        ]
        return profile
    }

    /// Constant leader changes, with delayed, duplicated and reordered frames.
    ///
    /// One in three ``swarm`` profiles is of this kind.
    public static let unrest = NamedProfile(
        "unrest", summary: "frequent leader changes; delayed and duplicated messages"
    ) { seed in
        var random = SplitMix64(seed: seed).split("unrest")
        var profile = SimulationProfile.swarm(seed: seed)
        profile.becomeRestless(&random)
        return profile
    }

    /// Like ``swarm`` for 15 virtual seconds, with two to four additional Raft groups in the members' processes.
    public static let hosted: NamedProfile = NamedProfile(
        "hosted", summary: "like swarm, with several groups on each host"
    ) { seed in
        var profile: SimulationProfile = .swarm(seed: seed)
        profile.hostedGroups = 2 + Int(seed % 3)
        profile.duration = .seconds(15)
        return profile
    }

    /// A profile with several log holds, which retain entries for log shipping, on every member. It also has frequent
    /// compaction, and many rounds of file damage and repair.
    package static let upkeep: NamedProfile = NamedProfile(
        "upkeep", summary: "like swarm, with holds on the log and many repairs"
    ) { seed in
        var profile: SimulationProfile = seed % 3 == 0 ? tiered.draw(seed) : .swarm(seed: seed)
        var random: SplitMix64 = SplitMix64(seed: seed).split("upkeep profile")
        (profile.receivers, profile.repairRounds) = (2 + random.below(3), 8)
        profile.members = max(3, profile.members)
        profile.duration = .seconds(20)
        profile.member.segmentBytes = min(profile.member.segmentBytes, 8 << 10)
        profile.options.snapshotLogBytes = min(profile.options.snapshotLogBytes, 16 << 10)
        // Allow no faults that destroy data: the scripted rounds of damage and repair at the end of the run need
        // members that have lost none.
        profile.faults.budget = .none
        profile.faults.rates.removeAll { [.membership, .kill, .powerCut].contains($0.kind) }
        profile.faults.rates += [
            .init(.kill, perTenSeconds: 2), .init(.powerCut, perTenSeconds: 2),
        ]
        profile.spares = 0
        return profile
    }

    /// The built-in profiles.
    public static let all: [NamedProfile] = [.swarm, .calm, .steady, .unrest]
}
