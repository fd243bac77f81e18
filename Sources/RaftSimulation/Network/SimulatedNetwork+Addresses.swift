// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

// Addresses that lead to somebody else for a while: to another member, or to a member of another cluster
// that was started with a copy of the configuration, has the same id, and dials as well.
//
// Such strangers have places of their own behind those of the members, and no more than a transport.
extension SimulatedNetwork {
    /// The place of the stranger that has a member's id.
    func stranger(_ member: Int) -> Int { count + member }

    /// Where the machine at a place stands: strangers stand where they took an address.
    func site(_ place: Int) -> Int { place < count ? place : place - count }

    func id(at place: Int) -> MemberID { ids[site(place)] }

    /// A member's address leads elsewhere from now on: connections to it break.
    func lead(
        _ member: Int, to place: Int, at now: MonotonicTime, into heap: inout EventHeap<WorldEvent>
    ) {
        guard addresses[member] != place else { return }
        addresses[member] = place
        for from in ids.indices where from != member { reset(from, member, at: now, into: &heap) }
        guard place == stranger(member), endpoints[place] == nil else { return }
        let other = Introduction(
            cluster: ClusterID(high: 0xF0F0, low: 0xF0F0), member: ids[member])
        start(place, as: other, at: now, into: &heap)
        for endpoint in endpoints.prefix(count) { endpoint?.acquaintances.met(ids[member]) }
    }

    /// A member's address leads to it again, unless it has come to lead elsewhere meanwhile.
    func correct(
        _ member: Int, from place: Int, at now: MonotonicTime,
        into heap: inout EventHeap<WorldEvent>
    ) {
        if place == stranger(member) { stop(place, silently: false, at: now, into: &heap) }
        if addresses[member] == place { addresses[member] = member }
    }

    func correctAll(at now: MonotonicTime, into heap: inout EventHeap<WorldEvent>) {
        for member in ids.indices {
            correct(member, from: addresses[member], at: now, into: &heap)
            correct(member, from: stranger(member), at: now, into: &heap)
        }
    }

    /// Who decides on a connection that has reached a machine: every other stranger takes everybody in, so
    /// that it is on the dialer to find out whom it has reached.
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

    // MARK: What has to hold

    /// Whom the dialer of a connection looked for.
    private func intended(_ connection: SimulatedConnection) -> MemberID? {
        endpoints[connection.from]?.dialers[connection.index].link.peer
    }

    /// Whether a connection has led to somebody else than its dialer looked for.
    private func isAstray(_ connection: SimulatedConnection) -> Bool {
        guard let dialer = endpoints[connection.from], let acceptor = endpoints[connection.to],
            let intended = intended(connection)
        else { return false }
        if intended != id(at: connection.to) { return true }
        guard let ours = dialer.doorkeeper.own.cluster, let theirs = acceptor.doorkeeper.own.cluster
        else { return false }
        return ours != theirs
    }

    /// One end of a connection takes the other for whom it is to talk to.
    func judgeAcquaintance(_ connection: SimulatedConnection, by end: ConnectionEnd) {
        if end == .acceptor, endpoints[connection.from]?.isClone == true {
            docket.note(
                "a copy at another address never takes a member's place",
                found:
                    "\(describe(connection.to)) accepted a copy of member \(id(at: connection.from))",
                expected: "a refusal")
        }
        // Strangers may do as they like.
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

    /// A dialer has heard whom it reached, and closes.
    /// - Parameter refusal: What it says of that; nil if nothing.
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

    /// A member is told of a reason to part, or was told before.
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

    /// Whether a member may say that it will never find a majority, as it has met strangers only: now, or at
    /// some moment since this was asked last.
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

/// Whom a member may have met in this life under the ids of its peers.
struct Acquaintances {
    /// Peers that it has only met strangers for.
    private(set) var strangers: [MemberID] = []
    private var mostStrangers = 0
    private var friends: [MemberID] = []
    /// What it was told, of whom.
    var reasons: [(peer: MemberID?, text: String)] = []

    /// - Returns: Whether it is for the first time.
    mutating func hears(_ reason: String, of peer: MemberID?) -> Bool {
        if reasons.contains(where: { $0.peer == peer && $0.text == reason }) { return false }
        reasons.append((peer, reason))
        return true
    }

    /// Whether it has heard so much of a peer that it may be spared the rest.
    func hasHeardMuch(of peer: MemberID?) -> Bool {
        reasons.count { $0.peer == peer } > RefusalLog.capacity
    }

    /// A stranger may have come its way.
    mutating func met(_ stranger: MemberID) {
        if !friends.contains(stranger), !strangers.contains(stranger) { strangers.append(stranger) }
        mostStrangers = max(mostStrangers, strangers.count)
    }

    /// How many strangers there were at once since this was asked last.
    mutating func takeStrangers() -> Int {
        defer { mostStrangers = strangers.count }
        return mostStrangers
    }

    /// The peer itself has taken it in.
    mutating func found(_ peer: MemberID) {
        strangers.removeAll { $0 == peer }
        if !friends.contains(peer) { friends.append(peer) }
    }
}
