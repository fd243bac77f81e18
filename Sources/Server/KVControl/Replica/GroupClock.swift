// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
package import Raft
internal import Synchronization

/// Relates the clocks of all groups to the directory's.
///
/// Groups can have very different times, for example after a start with a wrong wall clock. Every node has a replica of the
/// directory. So a group's leader can read both clocks at one moment, and log the difference as its `ClockSetting.offset`.
struct GroupClock {
    /// True until a data group's replica has been told the limit for its start. See ``limitStart(of:by:)``.
    private(set) var awaitsLimit: Bool = true
    /// Whether the cluster's machine version relates the groups' clocks, and whether the cluster is a standby; nil before the first status.
    private var cluster: (hasOffsets: Bool, isStandby: Bool)?
    /// The directory's origin that was published last, and its log index then.
    private var published: (origin: Int64, index: LogIndex)?
    /// When the clocks began to differ from the published or logged relation, and the directory's commit index at that
    /// time.
    private var mismatch: (since: UInt64, index: LogIndex)?
    /// A measured offset that differs from the logged one, and since when the measurements have agreed on it.
    private var candidate: (offset: Int64, since: UInt64)?

    /// Smaller offsets are not logged. A follower's clock is behind its leader's by the network delay, which must stay below this.
    private static var tolerance: Int64 { 500 }
    /// Two readings of a clock confirm each other if they differ by at most this many milliseconds.
    private static var precision: Int64 { 100 }

    /// Call it in each iteration of the directory's back end.
    mutating func publish(to shared: DirectoryClock, from backEnd: BackEnd) {
        let member: MemberState = backEnd.member
        // Publish nothing while the replica replays its log, because it then applies outdated clock settings.
        guard backEnd.hasCaughtUp, member.status?.wallClockOffsetMilliseconds != nil,
            member.appliedIndex >= published?.index ?? .zero
        else { return }
        let origin: Int64 = member.clusterTime - Int64(member.now)
        if let old = published?.origin, abs(origin - old) > Self.tolerance / 2 {
            // This replica may have heard of a jump of the log before it has applied the skip that belongs to it.
            let first: (since: UInt64, index: LogIndex) =
                mismatch ?? (member.now, member.status?.commitIndex ?? .zero)
            guard member.now - first.since >= 2000, member.appliedIndex >= first.index else {
                return (mismatch, shared.origin) = (first, nil)
            }
        }
        (published, mismatch) = ((origin, member.appliedIndex), nil)
        if shared.lead.load(ordering: .relaxed) != member.clock.lead {
            shared.lead.store(member.clock.lead, ordering: .relaxed)
        }
        if shared.isWallClockOutvoted.load(ordering: .relaxed) != member.isWallClockOutvoted {
            shared.isWallClockOutvoted.store(member.isWallClockOutvoted, ordering: .relaxed)
        }
        if shared.majorityOffset != member.majorityOffset {
            shared.majorityOffset = member.majorityOffset
        }
        if shared.origin.map({ abs(origin - $0) > 10 }) ?? true { shared.origin = origin }
    }

    mutating func observe(_ status: NodeStatus, version: MachineVersion, isStandby: Bool) {
        cluster = (version >= StoreFeature.steadyTTLs.version, isStandby)
        // A replica that has loaded another state has forgotten the time and the limit.
        if status.wallClockOffsetMilliseconds == nil { awaitsLimit = true }
    }

    /// Tells a restarted replica of a data group what time it is by the directory's clock, so that fast wall clocks end no TTL.
    private mutating func limitStart(of member: MemberState, by shared: DirectoryClock) {
        guard let cluster, member.view.hasReplayedLog else { return }
        var limit: ClusterTime?
        // A new group has no keys yet, and has not compared its clock with the directory's.
        if cluster.hasOffsets, member.status?.lastIndex != .zero {
            guard let origin = shared.origin else { return }
            let setting: ClockSetting = member.node.inspect { $0.clockSetting }
            let skipped: Int64 = GroupNote(member.node.standby).clockLead ?? setting.skipped
            limit = ClusterTime(milliseconds: origin + Int64(member.now) + setting.offset + skipped)
        }
        member.node.limitClockStart(to: limit)
        awaitsLimit = false
    }

    /// Call it in each iteration of a data group's back end, before the requests.
    ///
    /// While the logged setting is wrong, the member holds back what depends on it. It does so for at most 4 seconds,
    /// because a group has to serve without the directory.
    mutating func align(_ backEnd: BackEnd, with shared: DirectoryClock) {
        let member: MemberState = backEnd.member
        if awaitsLimit { limitStart(of: member, by: shared) }
        let isEnabled: Bool = cluster.map { $0.hasOffsets && !$0.isStandby } ?? false
        var isAligned: Bool = true
        if !isEnabled || !backEnd.hasCaughtUp || member.isStandby {
            backEnd.admin.clock.directoryLead = nil
        } else if let origin = shared.origin {
            isAligned = compare(backEnd, with: origin + Int64(member.now), shared)
        } else {
            (isAligned, candidate) = (false, nil)
            // A correction by the group's own wall clocks would keep the stop from counting against TTLs.
            if awaitsLimit { backEnd.admin.clock.directoryLead = 0 }
        }
        mismatch = isAligned ? nil : mismatch ?? (member.now, .zero)
        let waits: Bool = mismatch.map { member.now - $0.since < 4000 } ?? false
        guard waits != member.awaitsAlignment else { return }
        member.awaitsAlignment = waits
        if !waits { backEnd.inFlight.release(0) }
    }

    /// - Returns: Whether the logged setting is right. If not, a leader proposes the right one.
    private mutating func compare(_ backEnd: BackEnd, with time: Int64, _ shared: DirectoryClock)
        -> Bool
    {
        let member: MemberState = backEnd.member
        let (offset, lead): (Int64, Int64) = (
            member.clusterTime - time, shared.lead.load(ordering: .relaxed)
        )
        let previous: (offset: Int64, since: UInt64)? = candidate.take()
        member.isWallClockOutvoted = shared.isWallClockOutvoted.load(ordering: .relaxed)
        member.majorityOffset = shared.majorityOffset
        backEnd.admin.clock.directoryLead = time - lead - member.clientTime
        var setting: ClockSetting = member.clock
        let error: Int64 = abs(offset - setting.offset)
        // A pause between reading two clocks can look like an offset of seconds, so a small offset must persist.
        // Confirming begins below the tolerance, so that commands do not wait for it when clocks drift apart.
        let since: UInt64? = previous.flatMap {
            abs(offset - $0.offset) <= Self.precision ? $0.since : nil
        }
        if error > Self.tolerance / 2 {
            candidate = (offset, since ?? member.now)
            // A new group may have started at the time of its plan, and so be behind by the time until its election.
            if since == nil, Self.hasNoSlots(member) {
                member.node.advanceClock(
                    to: ClusterTime(milliseconds: time + setting.offset + setting.skipped))
            }
        }
        if error > Self.tolerance {
            guard let since, error >= 5000 || member.now - since >= 1000 else { return false }
            setting.offset = abs(offset) > Self.tolerance ? offset : 0
        }
        // After a refused jump, the directory's time is no better than the group's, and would only change the expiry times that clients have set.
        let isDirectoryWrong: Bool =
            member.wallTime < .max && abs(time - lead - member.wallTime) > ClientClock.tolerance
        if !(member.questionsTime && isDirectoryWrong) || Self.hasNoSlots(member) {
            setting.lead = setting.offset + lead
        }
        guard setting != member.clock else { return true }
        // After a stop of weeks, the library may be about to move the log's time, so that the stop counts against TTLs.
        if case .jumpRefused = member.status?.clockAlarm,
            member.now - (mismatch?.since ?? member.now) < 2000
        {
            return false
        }
        backEnd.admin.clock.propose(setting)
        return false
    }

    /// A group without slots has no TTLs to keep. It takes the directory's time, so that keys arrive with their expiry times.
    private static func hasNoSlots(_ member: MemberState) -> Bool {
        member.node.inspect { store in store.slots.map { !$0.owners.includes($0.group) } ?? true }
    }
}

extension ReplicaOptions {
    /// Gives the directory time for an election before a restarted data group resumes at its last log timestamp.
    package mutating func awaitDirectoryClock() {
        clockStartTimeout = max(.seconds(4), core.electionTimeoutMaximum * 4)
    }
}
