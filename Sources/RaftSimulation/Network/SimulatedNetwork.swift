// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// The network between the members, and the members' transports.
///
/// In an ordered network, the production transport protocol runs on simulated connections. In an unordered network,
/// frames travel one by one, and suffer every fault that the contract of a transport allows.
final class SimulatedNetwork {
    /// A frame in flight in an unordered network.
    struct Flight {
        let from: Int
        let to: Int
        let channel: Frame.Channel
        let bytes: [UInt8]
        let connection: Int
        let sent: MonotonicTime
    }

    /// An event that a transport has for its member.
    struct Report {
        let member: Int
        let event: TransportEvent
        /// For a received frame, the time at which it was sent.
        var sent = MonotonicTime.zero
    }

    let ids: [MemberID]
    var profile: NetworkProfile
    /// The secret with which members authenticate each other, if any.
    let secret: ClusterSecret?
    /// One link for each ordered pair of members, at index `sender * count + receiver`.
    var links: [SimulatedLink]
    /// Whether each member's transport is running. Only an unordered network uses this.
    var isUp: [Bool]
    var random: SplitMix64
    /// True if loss, corruption, outlier delays and slowdowns are turned off. Links can still be cut or hold packets
    /// back.
    var isCalm = false
    /// True if the unordered network reorders only a few frames, and none while `isCalm` turns faults off.
    ///
    /// Scripted workloads need this. Their nodes resend all data in flight after each reordered frame, so they would
    /// make no progress under constant reordering.
    var reordersRarely: Bool = false
    /// The arrival time of the last frame that an unordered network has delayed by seconds.
    var lastStrayArrival: MonotonicTime = .zero
    /// The transport events that have not been delivered to their members yet, in order.
    var reports: [Report] = []
    /// The coverage points that were reached and have not been counted yet.
    var reached: [SimulationMark] = []
    private let scheduler: Scheduler

    /// The members' transports, followed by those of impostors from another cluster. An element is nil if its process
    /// is not running.
    ///
    /// Only an ordered network uses this.
    var endpoints: [SimulatedEndpoint?]
    /// For each member, the index of the endpoint that its address currently leads to.
    var addresses: [Int]
    /// For each endpoint, true if its machine is down too, so that connection requests get no reply at all.
    var isSilent: [Bool]
    /// All connections, indexed by number. An element becomes nil once both ends have closed it.
    var connections: [SimulatedConnection?] = []
    /// Connections that at least one end has not closed, oldest first.
    var alive: [SimulatedConnection] = []
    var lives = 0

    var flights: [Flight?] = []
    var freeSlots: [Int] = []

    var count: Int { ids.count }
    var now: MonotonicTime { scheduler.now }
    var docket: Docket { scheduler.docket }

    init(members: [MemberID], profile: NetworkProfile, random: SplitMix64, scheduler: Scheduler) {
        self.scheduler = scheduler
        ids = members
        self.profile = profile
        secret =
            profile.hasSecret && profile.isOrdered
            ? try? ClusterSecret([UInt8](repeating: 7, count: ClusterSecret.minimumLength)) : nil
        self.random = random
        links = (0..<members.count * members.count).map { number in
            var stream = random.split("link", UInt64(number))
            return SimulatedLink(delay: profile.drawDelay(&stream))
        }
        isUp = Array(repeating: false, count: members.count)
        endpoints = Array(repeating: nil, count: 2 * members.count)
        isSilent = Array(repeating: false, count: 2 * members.count)
        addresses = Array(members.indices)
    }

    func link(_ from: Int, _ to: Int) -> Int { site(from) * count + site(to) }

    /// Returns a random latency for a packet that is sent on this link now.
    func delay(on link: Int) -> Interval {
        guard !isCalm else { return profile.delay.draw(&random, isCalm: true) }
        return links[link].delay.draw(&random) * links[link].slowness
    }

    func happens(_ perMillion: UInt64) -> Bool {
        perMillion > 0 && random.next(below: 1_000_000) < perMillion
    }

    func oneIn(_ count: UInt64) -> Bool { count > 0 && random.next(below: count) == 0 }

    func reach(_ mark: SimulationMark) { reached.append(mark) }

    /// Schedules an event, which the world later passes to ``happen(_:)``.
    func plan(_ event: NetworkEvent, at time: MonotonicTime) {
        scheduler.heap.push(.network(event), at: time)
    }

    // MARK: Faults

    /// Cuts a link, which is one direction between two members. Its connections time out if the cut lasts.
    func cut(_ index: Int) {
        guard links[index].cut(at: now), profile.isOrdered else { return }
        plan(.silence(link: index, cut: links[index].cutCount), at: now + drawPatience())
    }

    /// Removes one of the faults that cut a link. After the last one, the packets that were held back are released.
    func heal(_ index: Int) {
        let wasCut = links[index].isCut
        links[index].heal()
        if wasCut, !links[index].isCut { cutEnded(index) }
    }

    /// Clogs a link: its packets are held back, and all arrive at once when the last clog is removed.
    func clog(_ index: Int) { links[index].clog() }

    /// Removes one of the faults that hold a link's packets back. The packets arrive once no fault blocks the link.
    func unclog(_ index: Int) {
        links[index].unclog()
        if links[index].isBlocked { return }
        if !links[index].held.isEmpty { reach(.clogReleased) }
        release(index, at: now)
    }

    /// Heals all links, points every address at its real member again, and turns off random network faults.
    func healAll() {
        isCalm = true
        correctAll()
        for index in links.indices {
            let wasCut = links[index].isCut
            links[index].healAll()
            if wasCut {
                cutEnded(index)
            } else {
                release(index, at: now)
            }
        }
        // Now that packets get through again, a sender on a broken connection would receive a reset.
        for connection in alive where connection.isSevered {
            tellBothEnds(of: connection)
        }
    }

    /// Releases the packets that a cut held back, as TCP would retransmit them.
    ///
    /// The retransmission backoff grows during a cut, so the delay is up to the cut's duration, and at most a second.
    /// Sometimes the connections break instead, as if a firewall or NAT had forgotten them.
    private func cutEnded(_ index: Int) {
        guard !links[index].isBlocked else { return }
        guard profile.isOrdered, !links[index].held.isEmpty else {
            return release(index, at: now)
        }
        if oneIn(4) { sever(on: index) }
        let longest = min((now - links[index].cutSince).nanoseconds, 1_000_000_000)
        let pause = Interval(nanoseconds: random.next(below: longest + 1))
        reach(.heldUntilHealed)
        release(index, at: now + pause)
    }

    private func release(_ index: Int, at time: MonotonicTime) {
        for event in exchange(&links[index].held, with: []) {
            passed(event, at: time)
            plan(event, at: time)
        }
    }
}
