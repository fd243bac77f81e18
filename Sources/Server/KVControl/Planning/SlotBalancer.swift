// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftNumerics

/// Divides the hash slots among the groups so that their sizes and loads, with their databases, are even. It owns nothing.
///
/// Every move lowers the sum of the groups' squared deviations from a fair share. So while the usage stays the same, no
/// sequence of plans can return to an earlier layout.
struct SlotBalancer {
    /// A size and a load, as multiples of one group's fair share.
    typealias Weight = SIMD2<Double>

    private struct Piece {
        let slots: SlotRange
        let weight: Weight
        /// The index in `groups`; nil if its owner has to give it up.
        var owner: Int?
    }

    let databases: DatabaseBalancer
    private let groups: [GroupNumber]
    private let weights: [Weight]
    /// The sum of `weights`.
    private let slotWeight: Weight

    /// The ``imbalance(of:)`` that is not worth a move.
    static var tolerance: Double { 0.08 }
    /// Less than this in the whole cluster says nothing about where data or load will be.
    private static var leastBytes: Double { 4_000_000 }
    private static var leastRequestsPerMinute: Double { 60_000 }
    private static var pieceWeight: Double { 1.0 / 64 }

    /// Returns nil if the cluster has hardly any data or load.
    init?(_ usage: SlotUsage, among groups: [GroupNumber]) {
        let found: [Weight] = zip(usage.bytes, usage.requestsPerMinute).map {
            Weight(Double($0), Double($1))
        }
        let whole: [Weight] = usage.databases.map {
            Weight(Double($0.bytes), Double($0.requestsPerMinute))
        }
        let total: Weight = (found + whole).reduce(.zero, +)
        let (hasData, hasLoad): (Bool, Bool) = (
            total.x >= Self.leastBytes, total.y >= Self.leastRequestsPerMinute
        )
        guard hasData || hasLoad, !groups.isEmpty else { return nil }
        // Empty slots have a little weight too, so that they are spread.
        let scale: Weight = Weight(hasData ? 0.99 / total.x : 0, hasLoad ? 1 / total.y : 0)
        let base: Weight = Weight((hasData ? 0.01 : 1) / Double(KeySlot.count), 0)
        let count: Double = Double(groups.count)
        weights = found.map { (weight: Weight) -> Weight in (weight * scale + base) * count }
        databases = DatabaseBalancer(
            groups: groups,
            weights: whole.map { (weight: Weight) -> Weight in weight * scale * count })
        (self.groups, slotWeight) = (groups, weights.reduce(.zero, +))
    }

    /// How far the size or the load of a group is from a fair share at most, as a fraction of that share.
    ///
    /// It leaves out what no move of hash slots can change.
    func imbalance(of owners: SlotOwners) -> Double {
        excesses(pieces(of: owners), shares(beside: owners)).map { max(abs($0.x), abs($0.y)) }.max()
            ?? 0
    }

    /// Returns better owners, or the same ones if moves would gain little.
    /// - Parameter planned: Gives the groups of the databases.
    func balanced(_ current: SlotOwners, beside planned: SlotOwners) -> SlotOwners {
        var owners: SlotOwners = current
        for run in planned.databaseRuns where run != current[run.slots.lowerBound] {
            owners.assign(run.slots, to: run.group)
        }
        let shares: [Weight] = shares(beside: owners)
        let original: [Piece] = pieces(of: owners)
        var (pieces, excess): ([Piece], [Weight]) = (original, excesses(original, shares))
        let before: Double = Self.cost(excess)
        for pass in 0..<6 { improve(&pieces, &excess, isDirect: pass < 2) }
        let mustMove: Bool =
            original.contains { $0.owner == nil }
            || zip(groups, shares).contains {
                owners.count(of: $0) == 0 && ($1.x > Self.tolerance || !owners.includes($0))
            }
        let gain: Double = before - Self.cost(excess)
        // What noise seems to gain grows with an imbalance that cannot be removed, such as a hot slot.
        let isWorthIt: Bool =
            imbalance(of: owners) > Self.tolerance && gain > Self.tolerance * before.squareRoot()
        var goal: SlotOwners = owners
        var previous: Int?
        for piece in mustMove || isWorthIt ? pieces : original where piece.owner != previous {
            goal.assign(
                piece.slots.lowerBound...KeySlot.all.upperBound, to: groups[piece.owner ?? 0])
            previous = piece.owner
        }
        return goal
    }

    /// - Parameter isDirect: True to move pieces only from groups above their share to groups below it.
    private func improve(_ pieces: inout [Piece], _ excess: inout [Weight], isDirect: Bool) {
        var target: Int = 0
        for index in pieces.indices.reversed() {
            let (weight, source): (Weight, Int?) = (pieces[index].weight, pieces[index].owner)
            let size: Double = (weight * weight).sum()
            func pressure(_ group: Int) -> Double { (excess[group] * weight).sum() }
            if let source, isDirect, pressure(source) <= size / 2 { continue }
            // Neighbors go to the same group while it has room, which keeps the ranges long.
            if !isDirect || pressure(target) >= -size / 2 {
                target = excess.indices.min { pressure($0) < pressure($1) } ?? 0
            }
            if let source {
                // A piece that would only swap the imbalance of two groups stays, whatever the noise in its load.
                let margin: Double = isDirect ? 0 : Self.pieceWeight * size.squareRoot()
                guard pressure(source) - pressure(target) > 1.25 * size + margin else { continue }
                excess[source] -= weight
            }
            excess[target] += weight
            pieces[index].owner = target
        }
    }

    /// Cuts the slots into ranges with one owner and a small weight. A heavy slot is a piece by itself.
    private func pieces(of owners: SlotOwners) -> [Piece] {
        var pieces: [Piece] = []
        for run in owners.runs {
            let owner: Int? = groups.firstIndex(of: run.group)
            var (first, sum): (UInt16, Weight) = (run.slots.lowerBound, .zero)
            for slot in run.slots {
                sum += weights[Int(slot)]
                guard
                    slot == run.slots.upperBound || slot - first == 63
                        || (sum + weights[Int(slot) + 1]).max() > Self.pieceWeight
                else { continue }
                pieces.append(Piece(slots: first...slot, weight: sum, owner: owner))
                (first, sum) = (slot + 1, .zero)
            }
        }
        return pieces
    }

    /// The weight of hash slots that fills each group up to one level. A group whose databases exceed that level gets none.
    private func shares(beside owners: SlotOwners) -> [Weight] {
        let sums: [Weight] = databases.sums(under: owners)
        var level: Weight = Weight(repeating: .infinity)
        for dimension in level.indices {
            var filled: Double = slotWeight[dimension]
            for (index, sum) in sums.map({ $0[dimension] }).sorted().enumerated() {
                filled += sum
                level[dimension] = min(level[dimension], filled / Double(index + 1))
            }
        }
        return sums.map { pointwiseMax(level - $0, Weight.zero) }
    }

    private func excesses(_ pieces: [Piece], _ shares: [Weight]) -> [Weight] {
        var excess: [Weight] = shares.map { -$0 }
        for piece in pieces { if let owner = piece.owner { excess[owner] += piece.weight } }
        return excess
    }

    private static func cost(_ excess: [Weight]) -> Double {
        excess.reduce(0) { $0 + ($1 * $1).sum() }
    }
}
