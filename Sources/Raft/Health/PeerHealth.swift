// SPDX-License-Identifier: Apache-2.0

/// What a member knows about one peer, and about the link from it.
struct PeerHealth: Sendable {
    let id: MemberID
    /// False until a frame shows that the peer's release understands health reports and link probes
    /// (``HealthMessage``).
    var takesReports: Bool = false
    /// When the last frame of any kind arrived.
    var lastFrame: MonotonicTime?
    /// When the peer's last health report arrived, or the greeting that it sends instead until it knows that this
    /// member supports such reports.
    var lastSign: MonotonicTime?
    var incoming: ProbeReceiver = ProbeReceiver()
    var outgoing: ProbeSender = ProbeSender()
    /// The state of the link from the peer, as of the last health check.
    private(set) var link: LinkState = .unknown
    /// The peer's latest health report; nil if it is outdated.
    private(set) var report: HealthReport?
    private(set) var history: ApplyHistory = ApplyHistory()
    private var reportArrival: MonotonicTime = .zero
    private var roundTrip: Interval = .seconds(0)
    /// The number of consecutive health reports with a long round trip, and when the first arrived.
    private var slowReports: (count: Int, since: MonotonicTime) = (0, .zero)
    /// The start of the current period in which frames arrive but no timely health report does; nil
    /// before the first report.
    private var awaitsReportSince: MonotonicTime?
    /// True if even short messages to or from the peer spend too long in queues, as of the last health check.
    private(set) var isDelayed: Bool = false
    private var isReportOverdue: Bool = false
    /// An entry that this leader has sent, and that the peer has not received.
    private var undelivered: (index: LogIndex, since: MonotonicTime)?

    init(_ id: MemberID) { self.id = id }

    /// Returns the timestamp to send back to the peer, from which it computes the round-trip time. See
    /// ``HealthReport/echo``.
    func echo(at now: MonotonicTime) -> MonotonicTime {
        report.map { $0.sentAt + (now - reportArrival) } ?? .zero
    }

    /// True if the peer's last health report had too long a round trip, or a timely one is overdue.
    var isSlow: Bool { slowReports.count > 0 || isReportOverdue }

    /// Records a greeting, which a peer sends instead of health reports until it knows that this member supports them.
    /// No report is therefore expected from that peer.
    mutating func greet(at now: MonotonicTime) { (lastSign, awaitsReportSince) = (now, nil) }

    mutating func receive(_ new: HealthReport, at now: MonotonicTime, _ clock: HealthClock) {
        if report?.awaitsProbe == true, !new.awaitsProbe {
            outgoing.expedite(to: now + clock.limit * 3)
        }
        (report, reportArrival, lastSign) = (new, now, now)
        history.add(new.progress)
        incoming.announce(new.probe, grace: new.probeGrace, clock)
        roundTrip = new.echo == .zero ? .seconds(0) : now - new.echo
        if slowReports.count == 0 { slowReports.since = clock.running }
        slowReports.count = roundTrip > clock.limit ? slowReports.count + 1 : 0
        if roundTrip <= clock.limit { awaitsReportSince = clock.running }
    }

    /// Forgets the peer's health report and whether it supports such reports, because the peer may restart.
    mutating func disconnect() {
        (takesReports, lastSign, report, slowReports.count) = (false, nil, nil, 0)
        awaitsReportSince = nil
    }

    /// Updates the state of the link from the peer.
    /// - Returns: Whether that state has changed.
    mutating func check(_ clock: HealthClock) -> Bool {
        if clock.now - reportArrival > clock.limit * 3 {
            (report, incoming, slowReports.count) = (nil, ProbeReceiver(), 0)
        }
        incoming.check(clock)
        checkDelay(clock)
        let new: LinkState = currentLink(clock)
        return exchange(&link, with: new) != new
    }

    private mutating func checkDelay(_ clock: HealthClock) {
        // Restart the wait for a health report if the peer sends nothing at all. It may be paused,
        // which is no fault of the link.
        if awaitsReportSince != nil, clock.now - (lastFrame ?? .zero) > clock.quick * 2 {
            awaitsReportSince = clock.running
        }
        isReportOverdue = clock.running - (awaitsReportSince ?? clock.running) > clock.limit * 2
        // The link is delayed if health reports keep having long round trips, or if one is overdue after a slow round
        // trip. Overdue reports alone prove nothing: a peer with a longer election timeout sends them rarely.
        isDelayed =
            slowReports.count > 2 && clock.now - reportArrival <= clock.limit * 2
            && clock.running - slowReports.since > clock.limit
            || isReportOverdue && roundTrip > clock.quick
                && clock.now - reportArrival <= clock.limit * 6
    }

    private func currentLink(_ clock: HealthClock) -> LinkState {
        guard let lastFrame, clock.now - lastFrame <= clock.limit * 3 else { return .silent }
        if isDelayed { return .blocked }
        guard let lastSign, clock.now - lastSign <= clock.limit * 2 else {
            // Without recent health reports the link's state is unknown, except that a blocked link stays blocked: on a
            // congested link, other frames can delay the reports for seconds.
            return link == .blocked && lastSign != nil ? .blocked : .unknown
        }
        let probed: LinkState = incoming.state(clock)
        return probed == .verified && roundTrip > clock.quick ? .open : probed
    }

    /// Whether the peer answers this leader's heartbeats, but does not receive its entries.
    mutating func missesEntries(of core: RaftCore, _ clock: HealthClock) -> Bool {
        guard let progress = core.leadership?.progress.first(where: { $0.member == id }),
            progress.mode != .snapshot
        else {
            undelivered = nil
            return false
        }
        if let index = undelivered?.index, progress.received >= index { undelivered = nil }
        let sent: LogIndex = min(
            progress.mode == .replicate ? progress.next.previous : progress.next, core.log.lastIndex
        )
        if undelivered == nil, sent > progress.received { undelivered = (sent, clock.running) }
        guard let undelivered else { return false }
        return clock.running - undelivered.since >= clock.quick
            && core.isRecentlyActive(progress, at: clock.now)
    }
}
