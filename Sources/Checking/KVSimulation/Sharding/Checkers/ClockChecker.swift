// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Checks the groups' clock settings against what the simulator knows of the clocks, and tells other checkers how far
/// those clocks can explain a changed time. All numbers are milliseconds.
///
/// The dictionary is only looked up.
final class ClockChecker {
    /// A change of the expiry times that clients see in some slots.
    private struct Correction {
        let size: Int64
        let slots: [SlotRange]
    }

    /// The directory, followed by every data group that it has ever had.
    var groups: [SimulatedCluster<KVStore>] = []
    private let violations: Violations
    private var wallClocks: ClockRecord = ClockRecord()
    private var corrections: [Correction] = []
    /// Each group's clock after its latest entry.
    private var clocks: [GroupNumber: (time: Int64, setting: ClockSetting)] = [:]

    init(_ violations: Violations) { self.violations = violations }

    /// The sum of what all groups' clocks have gained on true time so far.
    var gain: Int64 { groups.reduce(0) { $0 + $1.clockRecord.gain } }

    /// How much of the real gain can be missing from the difference of two values of ``gain``.
    var gainPrecision: Int64 { 2 * ClockRecord.precision * Int64(groups.count) }

    /// How far a node can have found two groups' clocks apart. A follower's clock is behind by the age of a frame.
    var groupSpread: Int64 { spread(of: groups.map(\.clockRecord)) }

    var correctionCount: Int { corrections.count }

    /// How far the corrections after the first `count` can have moved the expiry times in a slot.
    func correction(of slot: UInt16, after count: Int) -> Int64 {
        corrections[count...].filter { $0.slots.contains { $0.contains(slot) } }
            .reduce(0) { $0 + $1.size }
    }

    /// - Returns: The store's time at its previous entry.
    func observe(_ store: borrowing KVStore, of group: GroupNumber) -> Int64 {
        for error in groups.first?.wallClockErrors ?? [] { wallClocks.note(error: error) }
        let (time, new): (Int64, ClockSetting) = (store.storeTime, store.clockSetting)
        guard let old = clocks.updateValue((time, new), forKey: group) else { return time }
        if time < old.time {
            violations.report(
                "a group's time does not fall", found: "group \(group) is at \(time)",
                expected: "at least \(old.time)")
        }
        guard new != old.setting else { return old.time }
        let size: Int64 = abs(new.lead - old.setting.lead)
        if group == .directory {
            check(size, within: spread(of: groups.map(\.clockRecord) + [wallClocks]), of: group)
        } else if new.offset != old.setting.offset {
            check(abs(new.offset), within: groupSpread, of: group)
        }
        let slots: [SlotRange] =
            group == .directory ? [0...(.max)] : store.slots?.owners.holdings(of: group) ?? []
        corrections.append(Correction(size: size, slots: slots))
        return old.time
    }

    /// Forgets a group whose state comes from elsewhere.
    func forget(_ group: GroupNumber) { clocks[group] = nil }

    private func check(_ size: Int64, within limit: Int64, of group: GroupNumber) {
        guard size > limit else { return }
        violations.report(
            "a group corrects only differences that its clocks have had",
            found: "\(size) ms in group \(group)", expected: "at most \(limit)")
    }

    private func spread(of records: [ClockRecord]) -> Int64 {
        let errors: [ClosedRange<Int64>] = records.compactMap(\.errors)
        let width: Int64 =
            (errors.map(\.upperBound).max() ?? 0) - (errors.map(\.lowerBound).min() ?? 0)
        return width + (groups.map(\.frameAgeMilliseconds).max() ?? 0) + ClockRecord.precision
    }
}
