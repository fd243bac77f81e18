// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Faults of one machine's disk, process and clocks.
extension FaultProfile {
    /// Draws a fault of one machine, together with any faults that accompany it.
    /// - Parameters:
    ///   - members: The members that the fault may hit.
    ///   - victims: The members whose data the fault may destroy.
    /// - Returns: No faults if there is no member that the fault may hit.
    func drawMachine(
        _ kind: Kind, at time: Interval, _ members: [MemberID], victims: [MemberID],
        _ random: inout SplitMix64
    ) -> [DatedFault] {
        if kind == .restartStorm { return drawStorm(at: time, members, &random) }
        guard let fault = drawMachine(kind, members, victims, &random) else { return [] }
        var faults = [DatedFault(at: time, fault)]
        if case .damageDisk(let target, let damage) = fault, damage.isDestroying,
            random.next(below: 2) == 0
        {
            // A restart makes the member read its files, and so notice the damage.
            let delay = Interval(nanoseconds: random.next(below: 300_000_000))
            let crash = Fault.crash(
                target, .powerCut(.draw(&random)),
                downFor: .milliseconds(1 + random.next(below: 99)))
            faults.append(
                DatedFault(at: Interval(nanoseconds: time.nanoseconds + delay.nanoseconds), crash))
        }
        return faults
    }

    private func drawMachine(
        _ kind: Kind, _ members: [MemberID], _ victims: [MemberID], _ random: inout SplitMix64
    ) -> Fault? {
        let time = lasting.draw(&random)
        switch kind {
        case .crashWriting:
            let crash: CrashKind =
                random.next(below: 3) == 0 ? .kill : .powerCut(.draw(&random))
            return .crashWriting(
                target(members, &random), crash, within: .milliseconds(500), downFor: time)
        case .wipe:
            guard !victims.isEmpty else { return nil }
            return .wipe(target(victims, &random), downFor: time)
        case .rot: return drawDamage(.rot, members, victims, &random)
        case .lostWrite: return drawDamage(.lostWrite, members, victims, &random)
        case .misdirectedWrite:
            return drawDamage(.misdirectedWrite, members, victims, &random)
        case .unreadable: return drawDamage(.unreadable, members, victims, &random)
        case .readError:
            return .failDisk(target(members, &random), .read, .inputOutput, downFor: time)
        case .diskFull:
            let fullness = random.pick(FullDisk.allCases) ?? .everything
            return .fillDisk(target(members, &random), fullness, lasting: time)
        case .diskSlow:
            let factor = UInt64(2) << random.next(below: 6)
            return .slowDisk(target(members, &random), factor: factor, lasting: time)
        case .clockDrift:
            // An oscillator is off by a few hundred parts per million. A broken clock source is off by far more.
            let largest: UInt64 = random.next(below: 4) == 0 ? 50_000 : 500
            let drift = Int64(random.next(below: 2 * largest + 1)) - Int64(largest)
            return .driftClock(target(members, &random), partsPerMillion: drift)
        case .clockFreeze: return .freezeClock(target(members, &random), lasting: time)
        case .lie: return .lie(to: target(members, &random))
        case .transfer:
            let successor = random.next(below: 2) == 0 ? target(members, &random) : nil
            return .transfer(asking: target(members, &random), to: successor)
        case .membership:
            // The share of members to remove varies, so that a change sometimes removes all of them.
            let oneIn = 1 + random.next(below: 4)
            return .changeMembers(
                asking: target(members, &random), adding: random.next(below: 3),
                learning: random.next(below: 4) == 0,
                removing: members.filter { _ in random.next(below: 2 * oneIn) == 0 },
                turning: members.filter { _ in random.next(below: 8) == 0 })
        case .upgrade:
            let change: Int64 = random.next(below: 4) == 0 ? -1 : 1
            return .upgrade(target(members, &random), by: change, downFor: time)
        case .kill, .powerCut, .stop, .crashAll, .pause, .partition, .oneWay, .reset, .diskStall,
            .diskError, .clockStep, .bridge, .ring, .quorumLoss, .oneWayIsolation, .flapping,
            .clog, .slowLink, .wrongAddress, .foreignCluster, .leaderChurn, .lapse, .setback, .gap,
            .restartStorm:
            return nil
        }
    }

    /// Draws repeated crashes of one member, mostly during its startup. Each incarnation lasts less than 30 ms.
    private func drawStorm(
        at time: Interval, _ members: [MemberID], _ random: inout SplitMix64
    ) -> [DatedFault] {
        // One time in four, move the series of crashes to the first 300 ms of the run, during the cluster's bootstrap.
        var time = random.next(below: 4) == 0 ? random.next(below: 300_000_000) : time.nanoseconds
        guard let member = random.pick(members) else { return [] }
        return (0..<3 + random.next(below: 5)).map { _ in
            let kinds: [CrashKind] = [.stop, .kill, .kill, .powerCut(.draw(&random))]
            let crash = kinds[random.below(kinds.count)]
            let downFor = Interval(nanoseconds: 1 + random.next(below: 5_000_000))
            let life = random.next(below: 30_000_000 >> random.next(below: 12))
            defer { time += downFor.nanoseconds + life }
            return DatedFault(
                at: Interval(nanoseconds: time), .crash(.member(member), crash, downFor: downFor))
        }
    }

    private func drawDamage(
        _ kind: DiskDamage.Kind, _ members: [MemberID], _ victims: [MemberID],
        _ random: inout SplitMix64
    ) -> Fault? {
        let choice = random.next()
        let number = random.next(below: 8)
        guard number > 2 || kind != .rot else {
            return .damageDisk(
                target(members, &random), DiskDamage(.rot, .unused, choice: choice))
        }
        guard !victims.isEmpty else { return nil }
        let place: DiskDamage.Place = number == 7 ? .identity : number == 6 ? .snapshot : .log
        return .damageDisk(
            target(victims, &random), DiskDamage(kind, place, choice: choice))
    }

    /// The members whose data the faults of a run may destroy.
    func victims(among members: [MemberID], _ random: SplitMix64) -> [MemberID] {
        var random = random.split("victims")
        var rest = members
        return (0..<budget.losses(of: members.count)).map { _ in
            rest.remove(at: random.below(rest.count))
        }
    }
}

extension FaultProfile.Kind {
    /// Whether this kind of fault can cause the permanent loss of a member.
    var isDestroying: Bool {
        [.wipe, .rot, .lostWrite, .misdirectedWrite, .unreadable].contains(self)
    }
}
