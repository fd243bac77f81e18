// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Chooses the groups of the databases 1 to 15 that have data or load. It owns nothing.
///
/// Hash slots are cheaper to move. So a database leaves only a group whose databases alone exceed a fair share.
struct DatabaseBalancer {
    typealias Weight = SlotBalancer.Weight

    let groups: [GroupNumber]
    /// By the number of the database.
    let weights: [Weight]

    /// The multiple of a fair share above which a group gives up databases.
    private static var overweight: Double { 1.2 }

    /// The weight of each group's databases, in the order of ``groups``.
    func sums(under owners: SlotOwners) -> [Weight] {
        var sums: [Weight] = Array(repeating: .zero, count: groups.count)
        for run in owners.databaseRuns {
            if let index = groups.firstIndex(of: run.group) { sums[index] += weight(of: run) }
        }
        return sums
    }

    /// Places the databases of other groups, and then makes the moves that clearly help.
    func balanced(_ owners: SlotOwners) -> SlotOwners {
        var goal: SlotOwners = owners
        for run in owners.databaseRuns.sorted(by: { weight(of: $0).max() > weight(of: $1).max() })
        where !groups.contains(run.group) && weight(of: run) != .zero {
            goal.assign(run.slots, to: groups[target(for: run, sums(under: goal))])
        }
        // Each move lowers the higher of two groups by more than the tolerance, so this ends.
        while let move = bestMove(under: goal) { goal.assign(move.slots, to: move.target) }
        return goal
    }

    private func bestMove(under owners: SlotOwners) -> (slots: SlotRange, target: GroupNumber)? {
        let sums: [Weight] = sums(under: owners)
        var best: (slots: SlotRange, target: GroupNumber)?
        var requiredGain: Double = SlotBalancer.tolerance
        // A larger database moves only if it gains clearly more than a smaller one.
        for run in owners.databaseRuns.sorted(by: { weight(of: $0).x < weight(of: $1).x }) {
            guard let source = groups.firstIndex(of: run.group),
                sums[source].max() > Self.overweight
            else { continue }
            let (moved, target): (Weight, Int) = (weight(of: run), target(for: run, sums))
            let after: Double = max(1, (sums[source] - moved).max(), (sums[target] + moved).max())
            let gain: Double = sums[source].max() - after
            guard gain > requiredGain else { continue }
            (best, requiredGain) = ((run.slots, groups[target]), gain + SlotBalancer.tolerance)
        }
        return best
    }

    /// The index of the group that is the lightest with this database added.
    private func target(for run: SlotOwners.Run, _ sums: [Weight]) -> Int {
        let peaks: [Double] = sums.map { ($0 + weight(of: run)).max() }
        return peaks.indices.min { peaks[$0] < peaks[$1] } ?? 0
    }

    private func weight(of run: SlotOwners.Run) -> Weight { weights[Int(run.slots.database)] }
}
