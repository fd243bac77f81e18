// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the faults of the links between hosts, and ends them when their time is over.
final class LinkFaults: GroupPart {
    /// How often all links were healed at once. Scheduled link events carry this number, and are ignored once it changes.
    private(set) var healRound: Int = 0
    private var flaps: [Flap] = []

    /// Makes a member's address reach another member for a while.
    func strike(
        wrongAddressOf target: FaultTarget, reaching other: FaultTarget, _ time: Interval
    ) -> Bool {
        let (member, other) = (group.resolve(target).position, group.resolve(other).position)
        guard world.network.profile.isOrdered, member != other else { return false }
        impair(.address(of: member, reaching: other), time)
        world.transports.takeReports()
        return true
    }

    /// Makes some members' addresses reach the members of another cluster for a while.
    func strike(foreignClusterAt targets: [MemberID], _ time: Interval) -> Bool {
        let taken = ids.indices.filter { targets.contains(ids[$0]) }
        guard world.network.profile.isOrdered, !taken.isEmpty, ids.count > 1 else { return false }
        for member in taken {
            impair(.address(of: member, reaching: world.network.stranger(member)), time)
        }
        world.transports.takeReports()
        return true
    }

    /// Cuts the links of a partition for a while.
    /// - Returns: False if the partition cuts no link. For example, a ring of three members is fully connected.
    func strike(_ partition: Partition, _ time: Interval) -> Bool {
        let cuts = links(of: partition)
        guard !cuts.isEmpty else { return false }
        mark(partition.mark)
        for link in cuts { impair(.cut(link), time) }
        return true
    }

    /// Cuts and heals the links of a partition repeatedly for a while.
    func strike(
        flapping partition: Partition, down: Interval, up: Interval, _ time: Interval
    ) -> Bool {
        let cuts = links(of: partition)
        guard !cuts.isEmpty else { return false }
        mark(.flapped)
        flaps.append(Flap(cuts: cuts, down: down, up: up, end: now + time))
        flap(flaps.count - 1)
        return true
    }

    /// Drops the frames from one member to another for a while. This is not a fault of the
    /// schedule, and is not counted.
    func cut(_ from: SimulatedMember, _ to: SimulatedMember, _ time: Interval) {
        let cut = Partition.oneWay(from: .member(from.id), to: .member(to.id))
        recorder?.strikes(
            .partition(cut, lasting: time), leader: group.resolve(.leader).id, at: now)
        impair(.cut(world.network.link(from.position, to.position)), time)
    }

    /// Cuts the links of a flapping partition again, unless the fault has ended.
    func flap(_ index: Int) {
        let flap = flaps[index]
        guard now < flap.end else { return }
        let down = min(flap.down, flap.end - now)
        for link in flap.cuts { impair(.cut(link), down) }
        // Wait at least a nanosecond, or virtual time might never advance.
        scheduler.heap.push(
            .flap(index, round: healRound),
            at: now + down + max(flap.up, Interval(nanoseconds: 1)))
    }

    func strike(clog from: FaultTarget, _ to: FaultTarget, _ time: Interval) -> Bool {
        guard let link = link(from, to) else { return false }
        impair(.clog(link), time)
        return true
    }

    func strike(
        slow from: FaultTarget, _ to: FaultTarget, by factor: UInt64, _ time: Interval
    ) -> Bool {
        guard let link = link(from, to) else { return false }
        impair(.slow(link, by: max(1, factor)), time)
        return true
    }

    private func link(_ from: FaultTarget, _ to: FaultTarget) -> Int? {
        let pair = (group.resolve(from).position, group.resolve(to).position)
        return pair.0 == pair.1 ? nil : world.network.link(pair.0, pair.1)
    }

    /// The links that a partition cuts now.
    private func links(of partition: Partition) -> [Int] {
        partition.cuts(among: ids) { group.resolve($0).id }.compactMap { cut in
            guard let from = ids.firstIndex(of: cut.from), let to = ids.firstIndex(of: cut.to)
            else { return nil }
            return world.network.link(from, to)
        }
    }

    func impair(_ impairment: LinkImpairment, _ time: Interval) {
        switch impairment {
        case .cut(let link): world.network.cut(link)
        case .clog(let link): world.network.clog(link)
        case .slow(let link, let factor): world.network.links[link].slow(by: factor)
        case .address(let member, let place):
            world.network.lead(member, to: place)
        }
        scheduler.heap.push(.heal(impairment, round: healRound), at: now + time)
    }

    func healAll() {
        healRound += 1
        world.network.healAll()
    }

    /// Ends one cut, clog or slowdown of a link, or one misdirected address.
    func heal(_ impairment: LinkImpairment) {
        switch impairment {
        case .cut(let link): world.network.heal(link)
        case .clog(let link): world.network.unclog(link)
        case .slow(let link, let factor): world.network.links[link].quicken(by: factor)
        case .address(let member, let place):
            world.network.correct(member, from: place)
        }
        world.transports.takeReports()
    }
}

/// The effect of a fault on one directed link or on one address, until it is healed.
enum LinkImpairment {
    case cut(Int)
    case clog(Int)
    case slow(Int, by: UInt64)
    case address(of: Int, reaching: Int)
}

/// A partition that alternates between being in effect and healed, until `end`.
struct Flap {
    let cuts: [Int]
    let down: Interval
    let up: Interval
    let end: MonotonicTime
}
