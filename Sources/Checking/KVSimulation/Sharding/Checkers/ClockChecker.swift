// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Records how each group's clock differs from true time, and checks the groups' clock settings and moves against that.
///
/// A recorded difference excuses only the slots of that group, and only while it lasted. All numbers are milliseconds.
/// The order of the dictionaries has no effect.
final class ClockChecker {
    private final class Group {
        let cluster: SimulatedCluster<KVStore>
        /// The store's clock after its latest entry; nil while its state comes from elsewhere.
        var clock: (time: Int64, setting: ClockSetting)?
        /// The latest error of the leader's clock, which stamps the log.
        var logError: Int64 = 0
        /// The errors of the store's time.
        var history: ClockHistory = ClockHistory()
        /// The same for the times before the group became a standby.
        var formerHistories: [ClockHistory] = []
        var correctedAt: Int64 = 0
        var isStandby: Bool = false
        /// When the group has last become a standby.
        var retiredAt: Int64 = .min
        /// How far the latest entry has moved the store's time beyond the leader's clock.
        var jump: Int64 = 0
        /// The slots that the group owns. The directory begins with all of them.
        var slots: [SlotRange] = [0...(.max)]
        /// True for a data group without slots, which has no TTLs to keep.
        var isUnused: Bool = false

        init(_ cluster: SimulatedCluster<KVStore>) { self.cluster = cluster }

        func record(at now: Int64) {
            guard let clock else { return }
            history.note(error: max(logError - clock.setting.skipped, clock.time - now), at: now)
        }

        /// The errors of the store's time, converted to the directory's clock by the logged offset.
        func alignedErrors(since start: Int64) -> ClosedRange<Int64>? {
            let offset: Int64 = clock?.setting.offset ?? 0
            return history.errors(since: start)?.less(offset...offset)
        }
    }

    /// The end of a move in its source.
    private struct Release {
        let source: GroupNumber
        let slots: SlotRange
        let at: Int64
        /// The source's time and its errors while the slots were frozen, on the directory's clock.
        let time: Int64
        let errors: ClosedRange<Int64>
        /// How far the directory's time is ahead of the time that the source's clients see.
        let lead: Int64
    }

    private struct Region { weak var clocks: ClockChecker? }

    private let scheduler: Scheduler
    private let violations: Violations
    private var groups: [GroupNumber: Group] = [:]
    /// By host.
    private var wallClocks: [ClockHistory] = []
    private var bootClocks: [ClockHistory] = []
    private var directoryLeads: Set<Int64> = [0]
    /// Changes of the expiry times that clients see.
    private var corrections: [(at: Int64, slots: [SlotRange], size: Int64)] = []
    /// When each move has frozen its slots.
    private var freezes: [UInt32: Int64] = [:]
    private var releases: [UInt32: Release] = [:]
    /// For each finished move, by how much it can have shortened the TTLs of its keys.
    private var arrivals: [(at: Int64, slots: SlotRange, loss: Int64)] = []

    /// The other clusters of the run, which can take the keys over.
    private var regions: [Region] = []
    /// For each promotion of a group, how far its time was then ahead of its source's.
    private var promotions: [(at: Int64, group: GroupNumber, loss: Int64)] = []

    /// The manual's limit for what a promotion takes from a TTL.
    private static var promotionLoss: Int64 { 250 }
    /// The manual's limit for the difference between two groups' clocks that their logged offsets leave unexplained.
    private static var alignment: Int64 { 1000 }

    init(_ scheduler: Scheduler, _ violations: Violations) {
        (self.scheduler, self.violations) = (scheduler, violations)
    }

    /// The simulator's true time.
    var now: Int64 { Int64(scheduler.now.nanoseconds / 1_000_000) }

    func follow(_ cluster: SimulatedCluster<KVStore>, as number: GroupNumber) {
        let group: Group = Group(cluster)
        groups[number] = group
        cluster.watchClock { [unowned self, unowned group] error, mayStep in
            let previous: Int64? = group.history.latestError
            group.logError = error
            group.record(at: now)
            guard !mayStep, let previous,
                let step = group.history.latestError.map({ $0 - previous })
            else { return }
            guard group.isUnused, let own = group.alignedErrors(since: now),
                let reference = groups[.directory]?.history.errors(since: now - 2000)
            else { return checkStep(step, of: number) }
            // An unused group may catch up with the directory, but must not pass it.
            checkStep(min(step, own.upperBound - reference.upperBound), of: number)
        }
    }

    /// Makes each of these checkers count the clocks and promotions of the others.
    static func link(_ all: [ClockChecker]) {
        for clocks in all {
            clocks.regions = all.filter { $0 !== clocks }.map { Region(clocks: $0) }
        }
    }

    /// Forgets a group whose state comes from elsewhere.
    func forget(_ number: GroupNumber) {
        groups[number]?.isStandby = true
        guard let group = groups[number], group.clock != nil else { return }
        group.formerHistories.append(group.history)
        group.retiredAt = now
        (group.clock, group.history, releases) = (nil, ClockHistory(), [:])
    }

    /// How far the logged corrections since a time have moved the expiry times in a slot.
    func correction(of slot: UInt16, since start: Int64) -> Int64 {
        corrections.filter { $0.at >= start && $0.slots.contains { $0.contains(slot) } }
            .reduce(0) { $0 + $1.size }
    }

    /// How much a TTL in a slot can have lost since a time: what the clocks of its owners have gained, and the losses of its moves and promotions.
    func loss(of slot: UInt16, since start: Int64) -> Int64 {
        primaries(since: start).reduce(0) { $0 + $1.ownLoss(of: slot, since: start) }
    }

    /// The clusters that have not been standbys all the time since then. Clients follow a promotion to another one.
    private func primaries(since start: Int64) -> [ClockChecker] {
        ([self] + regions.compactMap(\.clocks)).filter { clocks in
            clocks.groups.values.contains {  // unordered: only searched
                !$0.isStandby || $0.retiredAt >= start
            }
        }
    }

    /// How far a replica's estimate of its group's time can have been ahead since a time.
    ///
    /// A follower counts on from what it has heard in the last 2 s, so this is what the replicas' boot clocks have gained then.
    func estimateError(of slot: UInt16, since start: Int64) -> Int64 {
        primaries(since: start).map { $0.ownEstimateError(of: slot, since: start) }.max() ?? 0
    }

    private func ownEstimateError(of slot: UInt16, since start: Int64) -> Int64 {
        readHostClocks()
        return owners(of: slot, since: start).flatMap(\.group.cluster.memberHosts)
            .map { bootClocks[$0].gain(since: start - 2000) }.max() ?? 0
    }

    private func owners(of slot: UInt16, since start: Int64) -> [(
        number: GroupNumber, group: Group
    )] {
        groups.compactMap { number, group in  // unordered: only summed and compared
            let hasOwned: Bool =
                group.slots.contains { $0.contains(slot) }
                || releases.values.contains {
                    $0.at >= start && $0.source == number && $0.slots.contains(slot)
                }
            return hasOwned ? (number, group) : nil
        }
    }

    private func ownLoss(of slot: UInt16, since start: Int64) -> Int64 {
        var loss: Int64 = 0
        for move in arrivals where move.at >= start && move.slots.contains(slot) {
            loss += move.loss
        }
        for (number, group) in owners(of: slot, since: start) {
            for history in group.formerHistories + [group.history] {
                loss += history.gain(since: start)
            }
            for promotion in promotions where promotion.at >= start && promotion.group == number {
                loss += promotion.loss
            }
        }
        return loss
    }

    private func notePromotion(of number: GroupNumber) {

        let sources: [Int64] = regions.compactMap { region in
            let group: Group? = region.clocks?.groups[number]
            return group?.history.latestError ?? group?.formerHistories.last?.latestError
        }
        let own: Int64 = groups[number]?.history.latestError ?? 0
        let ahead: Int64 = own - (sources.min() ?? own)
        promotions.append((now, number, min(max(0, ahead), Self.promotionLoss)))
    }

    private func readHostClocks() {
        guard let cluster = groups[.directory]?.cluster else { return }
        for (host, (wall, boot)) in zip(cluster.wallClockErrors, cluster.driftErrors).enumerated() {
            if host == wallClocks.count {
                wallClocks.append(ClockHistory())
                bootClocks.append(ClockHistory())
            }
            wallClocks[host].note(error: wall, at: now)
            bootClocks[host].note(error: boot, at: now)
        }
    }

    /// No fault moves a leader's clock forward, so such a step is the product's own doing. Only a move may cause a small one in a group with slots.
    private func checkStep(_ step: Int64, of number: GroupNumber) {
        // Earlier machine versions correct their time by steps.
        guard step > Self.alignment + ClockHistory.precision,
            groups[number]?.cluster.profile.versions.count ?? 0 <= 1
        else { return }
        violations.report(
            "a running group's time does not jump", found: "group \(number) has skipped \(step) ms",
            expected: "at most \(Self.alignment)")
    }

    // MARK: Settings

    func observe(_ store: borrowing KVStore, of number: GroupNumber) {
        guard let group = groups[number] else { return }
        readHostClocks()
        let (time, new): (Int64, ClockSetting) = (store.storeTime, store.clockSetting)
        let previous: (time: Int64, setting: ClockSetting)? = exchange(
            &group.clock, with: (time, new))
        group.record(at: now)
        if exchange(&group.isStandby, with: false) { notePromotion(of: number) }
        if number == .directory { directoryLeads.insert(new.lead) }
        let hasSlots: Bool = store.slots.map { $0.owners.includes($0.group) } ?? false
        group.isUnused = number != .directory && !hasSlots
        guard let previous else { return }
        group.jump = time - max(previous.time, now + group.logError - new.skipped)
        if time < previous.time {
            violations.report(
                "a group's time does not fall", found: "group \(number) is at \(time)",
                expected: "at least \(previous.time)")
        }
        guard new != previous.setting else { return }
        scheduler.log("group \(number): \(new), at \(time)")
        // A correction rests on readings from after the previous one, which can be two seconds old.
        let start: Int64 = exchange(&group.correctedAt, with: now) - 2000
        if new.offset != previous.setting.offset {
            checkOffset(new.offset, of: number, since: start)
        }
        if new.lead != previous.setting.lead { checkLead(new, of: number, since: start) }
        let slots: [SlotRange] = number == .directory ? [0...(.max)] : group.slots
        corrections.append((now, slots, abs(new.lead - previous.setting.lead)))
    }

    private func checkOffset(_ offset: Int64, of number: GroupNumber, since start: Int64) {
        guard let directory = groups[.directory],
            let reference = directory.history.errors(since: start),
            let own = groups[number]?.history.errors(since: start)
        else { return }
        // The node's replica of the directory is behind by the age of a frame. A small offset is logged as 0.
        let real: ClosedRange<Int64> = own.less(reference).widened(
            by: directory.cluster.frameAgeMilliseconds + (offset == 0 ? Self.alignment / 2 : 0))
        // That replica counts on by its own boot clock, so it is ahead by what that clock has gained since it last heard the leader.
        let hosts: [Int] = groups[number]?.cluster.memberHosts ?? []
        let gain: Int64 = hosts.map { bootClocks[$0].gain(since: now - 2000) }.max() ?? 0
        let drift: Int64 = max(0, gain - 2 * ClockHistory.precision)
        guard !((real.lowerBound - drift)...real.upperBound).contains(offset) else { return }
        violations.report(
            "a group logs an offset that its clock has had from the directory's",
            found: "\(offset) ms in group \(number)",
            expected: "\(real), or up to \(drift) ms less because of drift")
    }

    private func checkLead(_ setting: ClockSetting, of number: GroupNumber, since start: Int64) {
        if number != .directory, directoryLeads.contains(setting.lead - setting.offset) { return }
        guard let group = groups[number], let own = group.history.errors(since: start) else {
            return
        }
        let margin: Int64 = group.cluster.frameAgeMilliseconds + (setting.logLead == 0 ? 1000 : 0)
        let real: [ClosedRange<Int64>] = wallClocks.compactMap { $0.errors(since: start) }
            .map { own.less($0).widened(by: margin) }
        // Earlier machine versions cannot log a negative lead.
        let isCutOff: Bool = setting.lead == 0 && real.contains { $0.lowerBound < 0 }
        guard !isCutOff, !real.contains(where: { $0.contains(setting.lead) }) else { return }
        violations.report(
            "a group corrects its time to the directory's, or to that of a wall clock",
            found: "a lead of \(setting.lead) ms in group \(number)", expected: "one of \(real)")
    }

    // MARK: Moves

    func noteOwner(_ number: GroupNumber, of slots: [SlotRange]) { groups[number]?.slots = slots }

    func noteFreeze(_ move: UInt32) { freezes[move] = now }

    func noteRelease(_ move: UInt32, of slots: SlotRange, by source: GroupNumber) {
        guard let clock = groups[source]?.clock,
            let errors = groups[source]?.alignedErrors(since: freezes[move] ?? 0)
        else { return }
        releases[move] = Release(
            source: source, slots: slots, at: now, time: clock.time - clock.setting.offset,
            errors: errors, lead: clock.setting.lead - clock.setting.offset)
    }

    func noteArrival(_ move: UInt32, in target: GroupNumber) {
        guard let release = releases[move], let group = groups[target], let clock = group.clock,
            let errors = group.alignedErrors(since: release.at)
        else { return }
        checkStep(group.jump, of: target)
        // A correction that only one of the two groups has logged moves the keys' expiry times too.
        let lead: Int64 = clock.setting.lead - clock.setting.offset
        corrections.append((now, [release.slots], abs(lead - release.lead)))
        let ahead: ClosedRange<Int64> = errors.less(release.errors)
        let limit: Int64 = Self.alignment + (groups[.directory]?.cluster.frameAgeMilliseconds ?? 0)
        arrivals.append((now, release.slots, min(max(0, ahead.upperBound), limit)))
        // A target whose clock really is too far behind the source's keeps its time, and converts the keys' deadlines.
        let time: Int64 = clock.time - clock.setting.offset
        guard time < release.time, ahead.lowerBound >= -Self.alignment else { return }
        violations.report(
            "time does not fall for keys that have moved", found: "group \(target) is at \(time)",
            expected: "at least \(release.time), the source's time at the release")
    }
}
