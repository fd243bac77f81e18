// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

// Faults that make a member's address temporarily lead to the wrong process. That is either another member, or an
// impostor (a "stranger" in the code): a member of another cluster that was started with a copy of this cluster's
// configuration. An impostor has the same id as the real member, and it also dials the other members.
//
// An impostor has only a transport. Its index in `endpoints` (its "place") comes after those of the real members.
extension SimulatedNetwork {
    /// Returns the endpoint index of this member's impostor: a process of another cluster that has the same member id.
    func stranger(_ member: Int) -> Int { count + member }

    /// Returns the index of the member whose links an endpoint uses. A process of another cluster uses those of the
    /// member with the same id.
    func site(_ place: Int) -> Int { place < count ? place : place - count }

    func id(at place: Int) -> MemberID { ids[site(place)] }

    /// Redirects a member's address to the endpoint at `place`, and breaks the existing connections to that member.
    func lead(_ member: Int, to place: Int) {
        guard addresses[member] != place else { return }
        addresses[member] = place
        for from in ids.indices where from != member { reset(from, member) }
        guard place == stranger(member), endpoints[place] == nil else { return }
        let other = Introduction(
            cluster: ClusterID(high: 0xF0F0, low: 0xF0F0), member: ids[member])
        start(place, as: other)
        for endpoint in endpoints.prefix(count) { endpoint?.acquaintances.met(ids[member]) }
    }

    /// Ends a redirection of a member's address to `place`. A later redirection to another endpoint stays in effect.
    func correct(_ member: Int, from place: Int) {
        if place == stranger(member) { stop(place, silently: false) }
        if addresses[member] == place { addresses[member] = member }
    }

    func correctAll() {
        for member in ids.indices {
            correct(member, from: addresses[member])
            correct(member, from: stranger(member))
        }
    }

    /// Returns the doorkeeper that decides whether to accept an incoming connection.
    ///
    /// About half of the impostors, which are processes of another cluster, accept every connection. The dialer must
    /// then detect by itself that it has reached the wrong process.
    func doorkeeper(
        for connection: SimulatedConnection, _ endpoint: SimulatedEndpoint
    ) -> Doorkeeper {
        guard endpoint.isCredulous, let dialer = endpoints[connection.from] else {
            return endpoint.doorkeeper
        }
        let peer = dialer.dialers[connection.index].link.peer
        return Doorkeeper(
            own: Introduction(
                cluster: dialer.doorkeeper.own.cluster, member: peer),
            peers: ids.filter { $0 != peer })
    }

    // MARK: Checks

    /// Returns the member that the dialer of a connection meant to reach.
    private func intended(_ connection: SimulatedConnection) -> MemberID? {
        endpoints[connection.from]?.dialers[connection.index].link.peer
    }

    /// Whether a connection has reached the wrong member, or a member of another cluster.
    private func isAstray(_ connection: SimulatedConnection) -> Bool {
        guard let dialer = endpoints[connection.from], let acceptor = endpoints[connection.to],
            let intended = intended(connection)
        else { return false }
        if intended != id(at: connection.to) { return true }
        guard let ours = dialer.doorkeeper.own.cluster, let theirs = acceptor.doorkeeper.own.cluster
        else { return false }
        return ours != theirs
    }

    /// Checks a handshake that one end has accepted. The other end must not be the wrong member, belong to another
    /// cluster, or run on a copy of a member's directory.
    func judgeAcquaintance(_ connection: SimulatedConnection, by end: ConnectionEnd) {
        if end == .acceptor, endpoints[connection.from]?.isClone == true {
            docket.note(
                "a copy at another address never takes a member's place",
                found:
                    "\(describe(connection.to)) accepted a copy of member \(id(at: connection.from))",
                expected: "a refusal")
        }
        // Only real members are checked. A simulated process of another cluster may accept any connection.
        guard (end == .acceptor ? connection.to : connection.from) < count, isAstray(connection)
        else { return }
        let sides = "\(describe(connection.from)), which dialed \(describe(intended(connection)))"
        docket.note(
            "nobody talks to whom it did not look for",
            found: end == .acceptor
                ? "\(describe(connection.to)) accepted \(sides)"
                : "\(sides), accepted \(describe(connection.to)) instead",
            expected: "a refusal")
    }

    /// Checks that a dialer which closes a connection to the wrong process reports which member it reached.
    /// - Parameter refusal: The refusal that the dialer reported, or nil if it reported nothing.
    func judgeParting(_ connection: SimulatedConnection, _ refusal: TransportRefusal?) {
        guard connection.answer.damage.isEmpty, connection.bytes.damage.isEmpty,
            connection.from < count, isAstray(connection)
        else { return }
        reach(.wrongOneFound)
        if let refusal, refusal.text.contains("member \(id(at: connection.to))") { return }
        docket.note(
            "who finds somebody else where it looked for a member says so",
            found: "\(describe(connection.from)) reported \(refusal?.text ?? "nothing")",
            expected: "a report that it reached \(describe(connection.to))")
    }

    /// Checks that the transport reports each refusal reason the first time it occurs, and never again.
    ///
    /// A new reason may go unreported once the refusal log for that peer is full.
    func judgeReport(
        _ isNews: Bool, of peer: MemberID?, _ refusal: TransportRefusal,
        _ endpoint: SimulatedEndpoint
    ) {
        let isToldFirst = endpoint.acquaintances.hears(refusal.text, of: peer)
        if isNews == isToldFirst || !isNews && endpoint.acquaintances.hasHeardMuch(of: peer) {
            return
        }
        docket.note(
            "a reason to part is told once",
            found:
                "\(describe(endpoint.position)) was \(isNews ? "notified again" : "not notified")",
            expected: refusal.text)
    }

    /// Whether a member is justified in stopping because too many of its peers belong to another cluster.
    ///
    /// It is if, at some time since the previous call, it had reached only impostors (processes of another cluster) at
    /// so many peer addresses that the remaining members were not a majority.
    func mayDespair(_ member: Int) -> Bool {
        guard let strangers = endpoints[member]?.acquaintances.takeStrangers() else { return false }
        return strangers > 0 && count - strangers <= count / 2
    }

    private func describe(_ place: Int) -> String {
        place < count ? "member \(ids[place])" : "member \(id(at: place)) of another cluster"
    }

    private func describe(_ member: MemberID?) -> String {
        member.map { "member \($0)" } ?? "nobody"
    }
}

/// Records for the checkers, for each peer id, whether this incarnation of a member has met the real peer, or may
/// have met an impostor from another cluster.
struct Acquaintances {
    /// The peers for which the member may have met an impostor from another cluster, and has not yet reached the real
    /// one.
    private(set) var strangers: [MemberID] = []
    private var mostStrangers = 0
    private var friends: [MemberID] = []
    /// The refusal reasons that have occurred, each with the peer that it concerns.
    var reasons: [(peer: MemberID?, text: String)] = []

    /// Records the reason why a handshake with a peer was refused.
    /// - Returns: True if this is its first occurrence.
    mutating func hears(_ reason: String, of peer: MemberID?) -> Bool {
        if reasons.contains(where: { $0.peer == peer && $0.text == reason }) { return false }
        reasons.append((peer, reason))
        return true
    }

    /// Whether handshakes with a peer were refused for more distinct reasons than `RefusalLog` keeps. The transport
    /// then need not report further reasons.
    func hasHeardMuch(of peer: MemberID?) -> Bool {
        reasons.count { $0.peer == peer } > RefusalLog.capacity
    }

    /// Records that the member may have met a process of another cluster that has this member id.
    mutating func met(_ stranger: MemberID) {
        if !friends.contains(stranger), !strangers.contains(stranger) { strangers.append(stranger) }
        mostStrangers = max(mostStrangers, strangers.count)
    }

    /// Returns the largest number of peers that were known only as impostors at one time, since the previous call.
    mutating func takeStrangers() -> Int {
        defer { mostStrangers = strangers.count }
        return mostStrangers
    }

    /// Records that the real peer has accepted a connection from the member.
    mutating func found(_ peer: MemberID) {
        strangers.removeAll { $0 == peer }
        if !friends.contains(peer) { friends.append(peer) }
    }
}
