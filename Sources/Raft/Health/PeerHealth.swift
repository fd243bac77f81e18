// SPDX-License-Identifier: Apache-2.0

/// What a member knows about one peer, and about the link from it.
struct PeerHealth: Sendable {
    let id: MemberID
    /// False until a frame shows that the peer's release knows ``HealthMessage``.
    var takesReports: Bool = false
    /// When the last frame of any kind arrived.
    var lastFrame: MonotonicTime?
    /// When the last report or greeting arrived.
    var lastSign: MonotonicTime?
    var incoming: ProbeReceiver = ProbeReceiver()
    var outgoing: ProbeSender = ProbeSender()
    /// The link from the peer, as of the last check.
    private(set) var link: LinkState = .unknown
    /// The latest report; nil if it is outdated.
    private(set) var report: HealthReport?
    private(set) var history: ApplyHistory = ApplyHistory()
    private var reportArrival: MonotonicTime = .zero
    private var roundTrip: Interval = .seconds(0)
    /// The number of consecutive reports with a long round trip, and when the first arrived.
    private var slowReports: (count: Int, since: MonotonicTime) = (0, .zero)
    /// The start of the current period in which frames arrive but no timely report does; nil before the first report.
    private var awaitsReportSince: MonotonicTime?
    /// True if even short messages spend too long in queues, as of the last check.
    private(set) var isDelayed: Bool = false
    private var isReportOverdue: Bool = false
    /// An entry that this leader has sent, and that the peer has not received.
    private var undelivered: (index: LogIndex, since: MonotonicTime)?

    init(_ id: MemberID) { self.id = id }

    /// See ``HealthReport/echo``.
    func echo(at now: MonotonicTime) -> MonotonicTime {
        report.map { $0.sentAt + (now - reportArrival) } ?? .zero
    }

    /// True if a round trip has been too long lately.
    var isSlow: Bool { slowReports.count > 0 || isReportOverdue }

    /// Records a greeting. A peer sends greetings instead of reports, so no report is expected from it.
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

    /// Clears the state that may be wrong after the peer restarts.
    mutating func disconnect() {
        (takesReports, lastSign, report, slowReports.count) = (false, nil, nil, 0)
        awaitsReportSince = nil
    }

    /// Updates ``link``.
    /// - Returns: Whether it has changed.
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
        // A peer that sends nothing may be paused.
        if awaitsReportSince != nil, clock.now - (lastFrame ?? .zero) > clock.quick * 2 {
            awaitsReportSince = clock.running
        }
        isReportOverdue = clock.running - (awaitsReportSince ?? clock.running) > clock.limit * 2
        // A peer with a longer election timeout also reports rarely, but with short round trips.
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
            // On a congested link, other frames can crowd out the reports for seconds.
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
            && core.isHeard(progress, at: clock.now)
    }
}
