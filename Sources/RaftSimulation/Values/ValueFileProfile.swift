// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The memory budgets and value files of simulated members. It affects only a `TieredStateMachine`.
///
/// ```swift
/// simulation.profile.valueFiles = .swarm(seed: seed)
/// ```
public struct ValueFileProfile: Hashable, Sendable {
    /// The cache sizes in bytes from which each member draws its own. If it is empty, no member has a budget.
    public var cacheBytes: [Int] = []
    /// One in this many members draws no budget, and keeps its whole state in memory. Zero disables this.
    public var withoutBudgetOneIn: UInt64 = 6
    /// At one in this many restarts, a member gets new random settings. Zero disables this.
    public var redrawOneIn: UInt64 = 3
    /// The largest size at which a value file is sealed, in bytes. Buffers and compaction rates follow from it.
    public var fileBytes: Int = 4096
    /// The time to read or write a batch of values.
    public var delay: Delay = .microseconds(20, 1000, oddOneIn: 50, stretch: 50)

    /// How many values a member can read at a time, or zero for any number.
    package var readerCount: Int = 0

    /// The time between two scrubs of a member, or zero for none.
    public var scrubInterval: Interval = Interval(nanoseconds: 0)
    /// Whether damage hits the values of all members but one, and nothing else.
    ///
    /// The state machine needs a `valueRepairVersion`, and the members must not change.
    public var damagesMajority: Bool = false

    /// Creates a profile in which all members keep their states in memory.
    public init() {}

    /// Generates a profile with caches from 0 to 256 KiB and files of a few KiB.
    public static func swarm(seed: UInt64) -> ValueFileProfile {
        var random: SplitMix64 = SplitMix64(seed: seed).split("value files")
        var profile: ValueFileProfile = ValueFileProfile()
        profile.cacheBytes = [0, 0, 0, 300, 1000, 4000, 4096, 8 << 10, 32 << 10, 256 << 10]
        profile.fileBytes = 1024 << random.below(5)
        if random.below(3) == 0 { profile.delay = .microseconds(1, 2000 << random.next(below: 4)) }
        return profile
    }

    /// Whether some members may have a budget.
    package var isEnabled: Bool { !cacheBytes.isEmpty }

    /// Returns random settings for one process, with its own memory budget, or nil if the process has no budget.
    package func drawOptions(_ random: SplitMix64) -> ValueOptions? {
        var random: SplitMix64 = random
        guard let cache = random.pick(cacheBytes),
            withoutBudgetOneIn == 0 || random.next(below: withoutBudgetOneIn) > 0
        else { return nil }
        // Sometimes use a small total budget. The cache then gets only what the memory that cannot be evicted leaves
        // over.
        let total: Int = random.below(4) == 0 ? (16 << 10) << random.below(6) : 1 << 30
        var options: ValueOptions = ValueOptions(MemoryBudget(bytes: total, cacheBytes: cache))
        let largest: Int = min(max(256, fileBytes), 64 << 20)
        options.fileBytes = (largest >> random.below(3))...largest
        options.chunkBytes = largest >> random.below(5)
        options.bufferBytes = options.chunkBytes << (1 + random.below(4))
        options.compactionBytesPerSecond = (32 << 10) << random.below(6)
        return options
    }
}

extension NamedProfile {
    /// Like ``swarm``, with value files and every kind of disk fault in each seed.
    public static let tiered: NamedProfile = NamedProfile(
        "tiered", summary: "like swarm, with a memory limit for each member and all disk faults"
    ) { seed in
        var profile: SimulationProfile = .swarm(seed: seed)
        profile.valueFiles = .swarm(seed: seed)
        let kinds: [FaultProfile.Kind] = [
            .powerCut, .crashWriting, .diskStall, .diskSlow, .diskError, .readError, .diskFull,
            .rot,
            .lostWrite, .misdirectedWrite, .unreadable,
        ]
        for kind in kinds where !profile.faults.rates.contains(where: { $0.kind == kind }) {
            profile.faults.rates.append(FaultProfile.Rate(kind, perTenSeconds: 1))
        }
        if profile.faults.budget == .none { profile.faults.budget = .minority }
        profile.duration = .seconds(30)
        return profile
    }
}
