// SPDX-License-Identifier: Apache-2.0

/// Decides whether this member is degraded by a slow disk, slow applying or bad links, and exchanges health reports and
/// link probes with the others. See `docs/internals/health.md`.
///
/// It has no deadline of its own. Heartbeats and election timeouts wake the member often enough.
struct HealthMonitor: Sendable {
    var applying: ApplyComparison = ApplyComparison()
    var clientLoad: ClientLoad = ClientLoad()
    /// A committed entry of this member that the leader lacks, if any. See ``GroupHealth/lostEntry``.
    var lostEntry: LogIndex?
    private(set) var nextCheck: MonotonicTime
    private(set) var summary: GroupHealth = GroupHealth()
    /// True if the group's health ``summary`` has changed since it was last reported.
    var hasChanged: Bool = true
    /// The current cause of this member's degradation, and when its symptoms began.
    private(set) var symptom: (cause: DegradedMember.Cause, since: MonotonicTime)?
    /// True if this member should leave leadership to others: it is degraded, and they form a healthy majority.
    private(set) var yieldsLeadership: Bool = false
    /// A leader behind a congested link, whose messages this follower drops. Its queued heartbeats would prevent an
    /// election long after it has resigned.
    private(set) var ignored: (leader: MemberID, term: Term)?

    private var clock: HealthClock
    private var peers: [PeerHealth] = []
    /// The last cause of degradation, which keeps the member degraded for a period after the symptoms end. An early
    /// relapse doubles the period.
    private var probation: (cause: DegradedMember.Cause, until: MonotonicTime, length: Interval)?
    /// The last leader that a health check has seen.
    private var leader: MemberID?
    private var retest: LinkRetest = LinkRetest()
    private var diskStalledSince: MonotonicTime?
    private var wantsProbesUntil: MonotonicTime = .zero
    /// The time until which a large entry may still occupy a link.
    private var largeEntryUntil: MonotonicTime = .zero
    private var lastReport: (time: MonotonicTime, index: LogIndex, wantsProbes: Bool)
    /// The links that do not work, and since when. A link is reported only after a while, because members connect one
    /// after the other.
    private var suspectLinks: [(link: GroupHealth.Link, since: MonotonicTime)] = []

    init(_ options: CoreOptions, at now: MonotonicTime) {
        clock = HealthClock(options, at: now)
        (nextCheck, lastReport) = (now, (now, .zero, false))
    }

    private var cause: DegradedMember.Cause? {
        probation.flatMap { clock.now < $0.until ? $0.cause : nil }
    }

    @inline(__always)
    private func position(of id: MemberID) -> Int? { peers.indices.first { peers[$0].id == id } }

    // MARK: Inputs

    @inline(__always)
    mutating func heard(_ frame: Frame, takesReports: Bool, at now: MonotonicTime) {
        guard let index = position(of: frame.peer) else { return }
        (peers[index].takesReports, peers[index].lastFrame) = (takesReports, now)
        if frame.channel == .bulk { peers[index].incoming.bulkBytes &+= frame.byteCount }
    }

    mutating func greeted(by id: MemberID, at now: MonotonicTime) {
        if let index = position(of: id), peers[index].takesReports { peers[index].greet(at: now) }
    }

    mutating func receive(_ message: HealthMessage, from id: MemberID, at now: MonotonicTime) {
        guard let index = position(of: id) else { return }
        switch message {
        case .report(let report): peers[index].receive(report, at: now, clock)
        case .probe(let number, _): peers[index].incoming.arrive(number, clock)
        }
    }

    /// Resets a peer's health state after a reconnect. A link probe may have been lost, and the peer may now run
    /// another release.
    mutating func connected(_ id: MemberID) {
        guard let index = position(of: id) else { return }
        peers[index].outgoing.expedite(to: .zero)
        peers[index].takesReports = false
    }

    mutating func disconnected(_ id: MemberID) {
        if let index = position(of: id) { peers[index].disconnect() }
    }

    /// Asks all members to test their links with long probe messages.
    mutating func suspectNetwork() { wantsProbesUntil = clock.now + clock.limit }

    /// Gives link probes extra time to arrive while a large message is being sent: one second per megabyte.
    mutating func sending(byteCount: Int, at now: MonotonicTime) {
        largeEntryUntil = max(
            largeEntryUntil, now + Interval(nanoseconds: 1000 * UInt64(byteCount)))
    }

    // MARK: Checks

    /// Updates the health of this member and its links.
    /// - Returns: The health reports and link probes to send. A nil message is for a peer that is not known to support
    ///   them. That peer is sent a greeting instead: a bootstrap message, which every release accepts.
    mutating func check(
        _ core: RaftCore, applied: LogIndex, isDiskStalled: Bool, at now: MonotonicTime
    ) -> [(peer: MemberID, message: HealthMessage?)] {
        nextCheck = now + Interval(nanoseconds: core.options.heartbeatInterval.nanoseconds / 2) * 3
        let former: DegradedMember.Cause? = cause
        clock.advance(to: now, isBusy: now < core.busyUntil)
        follow(core)
        var hasNews: Bool = false
        for index in peers.indices {
            if peers[index].check(clock) { hasNews = true }
            if peers[index].missesEntries(of: core, clock) || peers[index].isSlow {
                suspectNetwork()
            }
        }
        let progress: ApplyProgress = applying.progress(through: applied, at: now)
        judge(core, progress, isDiskStalled: isDiskStalled)
        return messages(from: core.id, progress, hasNews: hasNews || cause != former)
    }

    private mutating func follow(_ core: RaftCore) {
        peers.removeAll { !core.configuration.contains($0.id) }
        for member in core.configuration.members
        where member.id != core.id && position(of: member.id) == nil {
            peers.append(PeerHealth(member.id))
        }
        if let new = core.leader, exchange(&leader, with: new) != new {
            // Probe the new leader's links at once. Probes back off for seconds, and an outdated verdict on those links
            // would make it resign.
            for index in peers.indices where new == core.id || new == peers[index].id {
                peers[index].outgoing.expedite(to: .zero)
            }
        }
        if let lost = lostEntry, core.matched >= lost || core.role == .leader { lostEntry = nil }
    }

    private mutating func judge(_ core: RaftCore, _ progress: ApplyProgress, isDiskStalled: Bool) {
        let map: LinkMap = LinkMap(own: core.id, peers: peers, configuration: core.configuration)
        let isBehindDisks: Bool = isDiskStalled && core.durability.durableIndex < core.commitIndex
        diskStalledSince = isBehindDisks ? diskStalledSince ?? clock.running : nil
        let isBusy: Bool = clientLoad.explainsSlowLinks(core, clock)
        if applying.isSlow(progress, core, peers, clock) {
            note(.applying)
        } else if let since = diskStalledSince, clock.running - since > clock.limit {
            note(.disk)
        } else if map.isCutOff(core.id),
            cause == .network
                || !isBusy && map.hasHealthyMajority(without: core.id, where: { $0 == .verified })
        {
            note(.network)
        } else {
            symptom = nil
        }
        yieldsLeadership = cause != nil && map.hasHealthyMajority(without: core.id) { $0.isWorking }
        let isCutOff: Bool = core.role == .leader && map.isCutOff(core.id)
        if retest.isPending(isCutOff: isCutOff, hasSuccessor: yieldsLeadership, clock),
            cause == .network
        {
            yieldsLeadership = false
        }
        judgeLeader(core, map)
        summarize(map)
    }

    private mutating func judgeLeader(_ core: RaftCore, _ map: LinkMap) {
        let former: (leader: MemberID, term: Term)? = ignored.take()
        guard let leader = former?.term == core.term ? former?.leader : core.leader,
            let index = position(of: leader), peers[index].isDelayed, cause == nil,
            map.isCutOff(leader),
            map.hasHealthyMajority(without: leader, where: { $0 == .verified })
        else { return }
        cover(.delayedLeaderIgnored)
        ignored = (leader, core.term)
    }

    private mutating func note(_ found: DegradedMember.Cause) {
        symptom = (found, symptom?.since ?? clock.now)
        var length: Interval = clock.limit * 6
        if let last = probation, clock.now - last.until < clock.limit * 100 {
            length = cause == nil ? min(last.length * 2, clock.limit * 100) : last.length
        }
        probation = (found, clock.now + length, length)
    }

    private mutating func summarize(_ map: LinkMap) {
        suspectLinks = map.missingLinks.map { link in
            suspectLinks.first { $0.link == link } ?? (link, clock.running)
        }
        var new: GroupHealth = GroupHealth()
        new.missingLinks = suspectLinks.filter { clock.running - $0.since > clock.quick * 4 }.map(
            \.link)
        if let cause { new.degradedMembers = [DegradedMember(member: map.own, cause: cause)] }
        for index in peers.indices {
            // A peer whose health reports do not arrive cannot say that it is degraded. So count it as degraded if
            // blocked links cut it off from a majority.
            let isCutOff: Bool =
                peers[index].report == nil && peers[index].link == .blocked
                && map.isCutOff(peers[index].id)
            guard let cause = isCutOff ? .network : peers[index].report?.cause else { continue }
            new.degradedMembers.append(DegradedMember(member: peers[index].id, cause: cause))
        }
        new.lostEntry = lostEntry
        if exchange(&summary, with: new) != new { hasChanged = true }
    }

    private mutating func messages(from own: MemberID, _ progress: ApplyProgress, hasNews: Bool)
        -> [(peer: MemberID, message: HealthMessage?)]
    {
        let wantsProbes: Bool = clock.now < wantsProbesUntil
        let isProbing: Bool = wantsProbes || peers.contains { $0.report?.wantsProbes == true }
        var probed: [MemberID] = []
        for index in peers.indices where peers[index].takesReports {
            guard let report = peers[index].report else { continue }
            let isFailing: Bool = report.awaitsProbe || report.state(from: own) == .blocked
            // Once the link works, probe it sooner, but not at once: a congested link seems to work after each arrival.
            if !isFailing { peers[index].outgoing.expedite(to: clock.now + clock.limit * 3) }
            // Probe blocked links while any member is degraded. That member can recover only if its own links are
            // found to work, and can give up leadership only if the links between the others are.
            guard isProbing || report.awaitsProbe || isFailing && !summary.degradedMembers.isEmpty
            else { continue }
            if peers[index].outgoing.takeDue(isFailing: isFailing, clock) {
                probed.append(peers[index].id)
            }
        }
        let interval: Interval =
            progress.index != lastReport.index || isProbing ? clock.quick : clock.limit
        let isDue: Bool = clock.now - lastReport.time >= interval
        guard isDue || hasNews || !probed.isEmpty || wantsProbes != lastReport.wantsProbes else {
            return []
        }
        lastReport = (isDue ? clock.now : lastReport.time, progress.index, wantsProbes)

        var report: HealthReport = HealthReport(
            progress: progress, cause: cause, wantsProbes: wantsProbes,
            links: peers.map { HealthReport.Link(sender: $0.id, state: $0.link) })
        (report.sentAt, report.probeGrace) = (clock.now, largeEntryUntil - clock.now)
        var messages: [(peer: MemberID, message: HealthMessage?)] = []
        for peer in peers where peer.takesReports || isDue {
            (report.probe, report.awaitsProbe, report.echo) = (
                peer.outgoing.number, peer.incoming.isWaiting, peer.echo(at: clock.now)
            )
            messages.append((peer.id, peer.takesReports ? .report(report) : nil))
            guard probed.contains(peer.id) else { continue }
            messages.append((peer.id, .probe(number: report.probe, byteCount: clock.probeBytes)))
        }
        return messages
    }
}
