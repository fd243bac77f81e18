// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Fault sequences in which a member restarts or is cut off, and its earlier messages or entries meet a later state.
extension FaultProfile {
    /// Draws two quick restarts of a follower. After the second, the leader does not hear the follower for a while.
    ///
    /// The reply to a request of one incarnation may then reach the next incarnation, which sends
    /// the same kind of request.
    func drawLapse(
        at time: Interval, _ members: [MemberID], _ random: inout SplitMix64
    ) -> [DatedFault] {
        if random.next(below: 3) == 0 { return drawUnheardCandidacy(at: time, members, &random) }
        let follower = FaultTarget.member(random.pick(members) ?? members[0])
        let first = time.nanoseconds
        let second = first + 200_000_000 + random.next(below: 800_000_000)
        let unheard = Interval(nanoseconds: 500_000_000 + random.next(below: 1_500_000_000))
        return [
            (first, drawShortCrash(of: follower, &random)),
            (second, drawShortCrash(of: follower, &random)),
            (second, .partition(.oneWay(from: follower, to: .leader), lasting: unheard)),
        ].map { DatedFault(at: Interval(nanoseconds: $0), $1) }
    }

    /// Draws faults that isolate the leader until other members campaign, and crash them while they write the new term.
    ///
    /// When the leader returns, they may have a term on disk that no other member has heard of.
    private func drawUnheardCandidacy(
        at time: Interval, _ members: [MemberID], _ random: inout SplitMix64
    ) -> [DatedFault] {
        let unheard = Interval.milliseconds(350 + random.next(below: 300))
        let watch = Interval(nanoseconds: time.nanoseconds + 200_000_000)
        return [DatedFault(at: time, .partition(.isolate(.leader), lasting: unheard))]
            + members.map { member in
                DatedFault(
                    at: watch,
                    .crashWriting(
                        .member(member), .kill, within: .milliseconds(400),
                        downFor: .milliseconds(1 + random.next(below: 100))))
            }
    }

    /// Draws faults that replace a leader's entries while it is reading them from disk.
    ///
    /// A leader that cannot send crashes together with all other members, and restarts first. Its log is the longest,
    /// but is no longer in memory. It is elected again, and is deposed while it reads the entries that the followers
    /// lack. When the read completes and it leads once more, those entries have been replaced.
    func drawSetback(
        at time: Interval, _ members: [MemberID], _ random: inout SplitMix64
    ) -> [DatedFault] {
        let mute = Fault.partition(
            .mute(.leader), lasting: .milliseconds(200 + random.next(below: 100)))
        let crash = time.nanoseconds + 100_000_000 + random.next(below: 130_000_000)
        var faults = [
            DatedFault(at: time, mute),
            DatedFault(at: Interval(nanoseconds: crash), drawShortCrash(of: .leader, &random)),
        ]
        faults += members.map { member in
            let time = Interval.milliseconds(150 + random.next(below: 150))
            return DatedFault(
                at: Interval(nanoseconds: crash), .crash(.member(member), .kill, downFor: time))
        }
        let reading = Interval.milliseconds(2200 + random.next(below: 1500))
        faults.append(
            DatedFault(
                at: Interval(nanoseconds: crash),
                .fallReading(within: .seconds(2), reading: reading)))
        return faults
    }

    /// Isolates a member until about the time when the leader fails, so that the next leader must
    /// find where their logs diverge.
    ///
    /// An isolated follower lacks everything that was committed meanwhile. An isolated leader has
    /// appended entries that no other member has.
    func drawGap(
        at time: Interval, _ members: [MemberID], _ random: inout SplitMix64
    ) -> [DatedFault] {
        if random.next(below: 3) == 0 { return drawTwoTails(at: time, &random) }
        let follower = FaultTarget.member(random.pick(members) ?? members[0])
        let member = random.next(below: 2) == 0 ? .leader : follower
        let away = 600_000_000 + random.next(below: 3_000_000_000)
        let fall = time.nanoseconds + away - random.next(below: 500_000_000)
        let lasting = Interval.milliseconds(400 + random.next(below: 800))
        return [
            DatedFault(
                at: time, .partition(.isolate(member), lasting: Interval(nanoseconds: away))),
            DatedFault(
                at: Interval(nanoseconds: fall),
                random.next(below: 3) == 0
                    ? .crash(.leader, .kill, downFor: lasting)
                    : .partition(.isolate(.leader), lasting: lasting)),
        ]
    }

    /// Isolates a leader, and soon afterwards its successor.
    ///
    /// Both append entries that no other member has. The final leader must then resolve the
    /// conflict between their logs.
    private func drawTwoTails(
        at time: Interval, _ random: inout SplitMix64
    ) -> [DatedFault] {
        let first = Interval.milliseconds(500 + random.next(below: 400))
        let second = time.nanoseconds + 250_000_000 + random.next(below: 250_000_000)
        return [
            DatedFault(at: time, .partition(.isolate(.leader), lasting: first)),
            DatedFault(
                at: Interval(nanoseconds: second),
                .partition(
                    .isolate(.leader), lasting: .milliseconds(700 + random.next(below: 800)))),
        ]
    }

    private func drawShortCrash(
        of target: FaultTarget, _ random: inout SplitMix64
    ) -> Fault {
        let kind: CrashKind = random.next(below: 2) == 0 ? .kill : .powerCut(.draw(&random))
        return .crash(target, kind, downFor: .milliseconds(1 + random.next(below: 20)))
    }
}
