// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The memory budgets of simulated members, and the value files that hold what does not fit into memory. It affects
/// only a `TieredStateMachine`.
///
/// ```swift
/// simulation.profile.valueFiles = .swarm(seed: seed)
/// ```
public struct ValueFileProfile: Hashable, Sendable {
    /// The value cache sizes in bytes from which each member picks one at random. If it is empty,
    /// no member has a memory budget.
    public var cacheBytes: [Int] = []
    /// One in this many members gets no memory budget, and keeps its whole state in memory. Zero disables this.
    public var withoutBudgetOneIn: UInt64 = 6
    /// At one in this many restarts, a member gets a new random memory budget and value file
    /// settings. Zero disables this.
    public var redrawOneIn: UInt64 = 3
    /// The largest size at which a value file is sealed against further writes, in bytes. Buffers
    /// and compaction rates follow from it.
    public var fileBytes: Int = 4096
    /// The time to read a batch of values from the value files, or to write one.
    public var delay: Delay = .microseconds(20, 1000, oddOneIn: 50, stretch: 50)

    /// How many values a member can read from its value files concurrently, or zero for any number.
    package var readerCount: Int = 0

    /// The time between two scrubs, in which a member checks its files for damage, or zero for no scrubs.
    public var scrubInterval: Interval = Interval(nanoseconds: 0)
    /// Whether disk damage hits the value files of all members but one, and nothing else.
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

    /// Whether some members may have a memory budget, and so keep values in value files.
    package var isEnabled: Bool { !cacheBytes.isEmpty }

    /// Returns random value file settings for one process, with its own memory budget, or nil if it gets no budget.
    package func drawOptions(_ random: SplitMix64) -> ValueOptions? {
        var random: SplitMix64 = random
        guard let cache = random.pick(cacheBytes),
            withoutBudgetOneIn == 0 || random.next(below: withoutBudgetOneIn) > 0
        else { return nil }
        // Sometimes use a small total memory budget. The value cache then gets only what remains after the data that
        // cannot be evicted.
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
    /// Like ``swarm``, with memory budgets that move values into files, and every kind of disk fault in each seed.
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
