// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension FaultProfile {
    /// Draws faults that depose one leader after another, about an election timeout apart.
    ///
    /// Each old leader returns while its successor leads, or just before. Independent faults seldom hit a leader that
    /// has just been elected, but that is when logs diverge. The old leader's entries and delayed messages then
    /// conflict with what its successors did (dissertation, Figure 3.7).
    func drawChurn(
        at time: Interval, _ members: [MemberID], _ random: inout SplitMix64
    ) -> [DatedFault] {
        if members.count > 4, random.next(below: 3) > 0 {
            return (0..<1 + random.next(below: 4)).flatMap {
                drawRelapse(at: time.nanoseconds + $0 * 2_500_000_000, members, &random)
            }
        }
        if random.next(below: 3) == 0 {
            return (0..<2 + random.next(below: 4)).flatMap {
                drawEcho(at: time.nanoseconds + $0 * 1_800_000_000, members, &random)
            }
        }
        var time = time.nanoseconds
        return (0..<4 + random.next(below: 9)).flatMap { _ in
            defer { time += 50_000_000 + random.next(below: 700_000_000) }
            return drawFall(members, &random).map {
                DatedFault(at: Interval(nanoseconds: time), $0)
            }
        }
    }

    /// Draws faults that deliver a follower's delayed replies to a leader that has been deposed and elected again.
    ///
    /// For a while, the leader reaches only one follower, whose replies are delayed. The leader then hears from its
    /// successor, and may lead again by the time the replies arrive. Those replies acknowledge entries that no member
    /// has any more (dissertation §3.3: replies of an older term).
    private func drawRelapse(
        at time: UInt64, _ members: [MemberID], _ random: inout SplitMix64
    ) -> [DatedFault] {
        let some = [random.pick(members) ?? members[0]]
        let follower = FaultTarget.member(some[0])
        let cutOff = 150_000_000 + random.next(below: 100_000_000)
        let alone = 300_000_000 + random.next(below: 700_000_000)
        let successor = 350_000_000 + random.next(below: 500_000_000)
        let heldUp = max(alone, successor) + 250_000_000 + random.next(below: 700_000_000)
        func lasting(_ time: UInt64) -> Interval { Interval(nanoseconds: time) }
        let isSlow = random.next(below: 5) == 0
        let faults: [(UInt64, Fault)] = [
            // Either the follower's replies are delayed, or its disk stalls. With a stalled disk,
            // one leader's entries are still unwritten when the next leader replaces them.
            (
                0,
                isSlow
                    ? .stallDisk(follower, lasting: lasting(heldUp))
                    : .clog(from: follower, to: .leader, lasting: lasting(heldUp))
            ),
            (0, .partition(.quorumLoss(.leader, keeping: some), lasting: lasting(alone))),
            // Also delay the cut-off leader's messages to the follower. The other members have not elected a new leader
            // by then, so `.leader` is still the same member.
            (
                cutOff,
                .clog(
                    from: .leader, to: follower, lasting: isSlow ? lasting(alone) : lasting(heldUp))
            ),
            (successor, .pause(.leader, lasting: .milliseconds(700))),
        ]
        return faults.map { DatedFault(at: Interval(nanoseconds: time + $0), $1) }
    }

    /// Draws faults that deliver old replies to a leader that can receive but no longer send.
    ///
    /// The delayed replies arrive just in time to keep it from stepping down, when another member
    /// already leads. They must not count as proof that it is still the leader (dissertation §6.4).
    private func drawEcho(
        at time: UInt64, _ members: [MemberID], _ random: inout SplitMix64
    ) -> [DatedFault] {
        func lasting(_ time: UInt64) -> Interval { Interval(nanoseconds: time) }
        let silence = 20_000_000 + random.next(below: 60_000_000)
        let heldUp = lasting(400_000_000 + random.next(below: 200_000_000))
        var faults = members.map {
            DatedFault(
                at: Interval(nanoseconds: time),
                .clog(from: .member($0), to: .leader, lasting: heldUp))
        }
        faults.append(
            DatedFault(
                at: lasting(time + silence),
                .partition(
                    .mute(.leader), lasting: lasting(500_000_000 + random.next(below: 500_000_000)))
            ))
        return faults
    }

    private func drawFall(_ members: [MemberID], _ random: inout SplitMix64) -> [Fault] {
        let anybody = FaultTarget.member(random.pick(members) ?? members[0])
        let target = random.next(below: 4) == 0 ? anybody : .leader
        let some = members.filter { _ in random.next(below: 2) == 0 }
        // In half of the cases, the fault lasts about as long as the other members need to elect a new leader.
        let time: Interval =
            random.next(below: 2) == 0
            ? .milliseconds(100 + random.next(below: 900))
            : .milliseconds(280 + random.next(below: 400))
        switch random.next(below: 9) {
        case 0: return [.crash(target, .kill, downFor: time)]
        case 1: return [.crash(target, .powerCut(.draw(&random)), downFor: time)]
        case 2: return [.pause(target, lasting: time)]
        case 3: return [.partition(.mute(target), lasting: time)]
        case 4: return [.partition(.quorumLoss(target, keeping: some), lasting: time)]
        case 5: return [.partition(.halves(some), lasting: time)]
        case 6, 7: return holdUp(target, members, time)
        default: return [.partition(.isolate(target), lasting: time)]
        }
    }

    /// Delays all traffic to and from a member, so that replies reach a leader after it has been deposed.
    private func holdUp(
        _ target: FaultTarget, _ members: [MemberID], _ time: Interval
    ) -> [Fault] {
        members.flatMap { member -> [Fault] in
            [
                .clog(from: target, to: .member(member), lasting: time),
                .clog(from: .member(member), to: target, lasting: time),
            ]
        }
    }
}
