// SPDX-License-Identifier: Apache-2.0

/// The protocol by which members without data create a new cluster.
///
/// All initial members must be running, have no data, and have the same member list. The protocol has three steps:
///
/// 1. The member with the lowest id chooses a random cluster id, stores it, and offers it to the others.
/// 2. Each of the others stores the id and accepts it.
/// 3. When all have accepted, the lowest member announces that, and term 1 may begin.
///
/// A member that restarts in between resumes from what it has stored. A member that has no data although the cluster
/// exists refuses to start: it may have voted before it lost its data, and could vote twice.
///
/// If the cluster starts from a backup, all members must have the same backup.
package struct Bootstrap: Sendable {
    /// An action for the caller to perform.
    package enum Action: Sendable, Equatable {
        case send(BootstrapMessage, to: MemberID)
        /// Write this bootstrap record, which has the cluster id, to disk. Then call ``stored()``.
        case store(Founding)
        /// The bootstrap is complete. The record has the member's identity and the group's initial members.
        case finished(Founding)
        case fail(RaftError)
    }

    private enum Phase: Sendable {
        /// Waiting for all initial members to announce themselves.
        case greeting
        /// On the member with the lowest id: storing the cluster id, then offering it until all have accepted.
        case founding(Founding, isStored: Bool)
        /// On all members but the one with the lowest id: storing the offered cluster id, then repeating the acceptance
        /// until the bootstrap is complete.
        case joining(Founding, isStored: Bool)
        /// Storing the fact that all members have accepted the cluster id.
        case establishing(Founding)
        /// A peer has a different member list or backup. This member sends greetings for some more rounds before it
        /// fails, so that the peer also detects the mismatch and does not wait forever.
        case objecting(RaftError, rounds: Int)
        case finished
    }

    let member: MemberID
    private let group: GroupID
    let members: [Peer]
    let own: Abilities
    let backup: Backup?
    private let interval: Interval
    private var random: SplitMix64
    private var phase: Phase
    private var present: [MemberID]
    /// The machine and framework versions that each peer supports, according to its latest greeting.
    var told: [(member: MemberID, abilities: Abilities)] = []
    private var accepted: [MemberID] = []
    /// True while the bootstrap is delayed, so that members of an earlier cluster have time to contact this one.
    private var isListening: Bool
    /// How many more rounds of greetings a bootstrapping member sends before it fails because a peer has another member
    /// list or backup. They let the peer detect the mismatch too. One round might be lost, because the connection may
    /// not be open yet.
    private static let objectionRounds = 10

    /// When unanswered messages are next sent again.
    package private(set) var deadline: MonotonicTime

    /// Starts a bootstrap, or resumes one that a restart interrupted.
    /// - Parameters:
    ///   - members: All initial members, including this one.
    ///   - abilities: The versions that this program supports.
    ///   - begun: The record that the interrupted bootstrap stored, if any. It must not be established.
    ///   - backup: The backup from which the group starts; nil to start empty.
    ///   - random: The generator for the cluster id.
    package init(
        member: MemberID, group: GroupID = .first, members: [Peer],
        abilities: Abilities = Abilities(), begun: Founding?, backup: Backup? = nil,
        interval: Interval, random: SplitMix64, now: MonotonicTime, delay: Interval? = nil
    ) {
        self.member = member
        self.group = group
        self.members = members.sorted { $0.id < $1.id }
        own = abilities
        self.backup = backup
        self.interval = interval
        self.random = random
        present = [member]
        deadline = now + (delay ?? .seconds(0))
        isListening = deadline > now
        if let begun {
            precondition(!begun.isEstablished, "bootstrapping an established cluster")
            phase =
                members.map(\.id).min() == member
                ? .founding(begun, isStored: true) : .joining(begun, isStored: true)
        } else {
            phase = .greeting
        }
        accepted = [member]
    }

    /// The initial members that this member has not heard from yet.
    package var missing: [MemberID] {
        members.map(\.id).filter { !present.contains($0) }
    }

    private var isLowest: Bool { members.first?.id == member }
    private var others: [MemberID] { members.map(\.id).filter { $0 != member } }

    /// A hash that all initial members must agree on. The upper 32 bits cover the member list, the lower 32 the
    /// backup.
    var fingerprint: UInt64 {
        var hash = SplitMix64(seed: UInt64(members.count))
        for peer in members { hash = hash.split(peer.address, UInt64(peer.id.rawValue)) }
        let contents = backup.map { $0.snapshot.checksum ^ SessionIDRange.fingerprintMask } ?? 0
        return hash.next() & 0xFFFF_FFFF << 32 | UInt64(contents)
    }

    /// Resends the messages that have not been answered.
    package mutating func deadlinePassed(at now: MonotonicTime) -> [Action] {
        guard now >= deadline else { return [] }
        (deadline, isListening) = (now + interval, false)
        switch phase {
        case .greeting: return greetings + foundIfComplete()
        case .objecting(let refusal, let rounds):
            guard rounds > 0 else { return [.fail(refusal)] }
            phase = .objecting(refusal, rounds: rounds - 1)
            return greetings
        case .founding(let founding, let isStored):
            // If this is the only initial member and it restarted during the bootstrap, no peer's acceptance will
            // arrive to trigger the completion. So check for completion here too.
            return isStored ? offers(founding) + establishIfAccepted(founding) : []
        case .joining(let founding, let isStored):
            guard isStored, let lowest = members.first?.id else { return [] }
            return [.send(.accepted(founding.identity.cluster), to: lowest)]
        case .establishing, .finished: return []
        }
    }

    private var greetings: [Action] {
        others.map { .send(.hello(fingerprint: fingerprint, abilities: own), to: $0) }
    }

    /// A bootstrap message arrived.
    package mutating func receive(
        _ message: BootstrapMessage, from peer: MemberID
    ) -> [Action] {
        guard members.contains(where: { $0.id == peer }), peer != member else {
            guard case .established(let cluster) = message else { return [] }
            return called(by: peer, of: cluster)
        }
        switch message {
        case .hello(let theirs, let abilities):
            guard agrees(theirs, peer) else { return [] }
            note(peer)
            told.removeAll { $0.member == peer }
            told.append((peer, abilities))
            return foundIfComplete()
        case .offer(let cluster, let theirs, let versions):
            guard agrees(theirs, peer) else { return [] }
            note(peer)
            return receiveOffer(cluster, versions, from: peer)
        case .accepted(let cluster): return receiveAcceptance(of: cluster, from: peer)
        case .begin(let cluster): return begin(cluster)
        case .established(let cluster): return receiveEstablished(cluster, from: peer)
        }
    }

    /// True if a peer's hash of the initial members and the backup equals this member's. If not, this member fails its
    /// bootstrap, after sending a few more greetings so that the peer detects the mismatch too.
    private mutating func agrees(_ theirs: UInt64, _ peer: MemberID) -> Bool {
        guard let refusal = mismatch(theirs, peer) else { return true }
        if case .objecting = phase { return false }
        phase = .objecting(refusal, rounds: Self.objectionRounds)
        return false
    }

    /// Handles a message that is not part of the bootstrap. Its sender is already serving, so all
    /// members have accepted the cluster id.
    package mutating func receivedOther(from peer: MemberID) -> [Action] {
        if case .joining(let founding, true) = phase { return begin(founding.identity.cluster) }
        return []
    }

    /// Fails the bootstrap, because a member of an existing cluster has contacted this member as its peer.
    ///
    /// A member that starts from a backup ignores the contact, because it is meant to replace that cluster.
    package func called(by peer: MemberID, of cluster: ClusterID) -> [Action] {
        guard case .greeting = phase, backup == nil else { return [] }
        return [.fail(tooLate(for: cluster, peer))]
    }

    /// Continues after the record of the last `store` action has been written to disk.
    package mutating func stored() -> [Action] {
        switch phase {
        case .founding(let founding, _):
            phase = .founding(founding, isStored: true)
            return offers(founding) + establishIfAccepted(founding)
        case .joining(let founding, _):
            phase = .joining(founding, isStored: true)
            guard let lowest = members.first?.id else { return [] }
            return [.send(.accepted(founding.identity.cluster), to: lowest)]
        case .establishing(let founding):
            phase = .finished
            let begins: [Action] =
                isLowest ? others.map { .send(.begin(founding.identity.cluster), to: $0) } : []
            return begins + [.finished(founding)]
        case .greeting, .objecting, .finished: return []
        }
    }

    private mutating func foundIfComplete() -> [Action] {
        guard case .greeting = phase, !isListening, isLowest, missing.isEmpty else { return [] }
        guard let versions = commonVersions else { return [.fail(nothingInCommon)] }
        let cluster =
            backup == nil
            ? ClusterID(high: random.next(), low: random.next())
            : SessionIDRange.drawCluster(&random)
        let founding = draft(of: cluster, in: versions)
        phase = .founding(founding, isStored: false)
        return [.store(founding)]
    }

    /// The machine and framework versions in which the group starts: the backup's, or else the newest common ones. Nil
    /// if a member does not support them.
    private var commonVersions: Versions? {
        guard let versions = backup?.origin.versions else {
            return Abilities.newestCommon([own] + told.map(\.abilities))
        }
        let isCommon = own.include(versions) && told.allSatisfy { $0.abilities.include(versions) }
        return isCommon ? versions : nil
    }

    private func draft(of cluster: ClusterID, in versions: Versions) -> Founding {
        Founding(
            Identity(cluster: cluster, group: group, member: member),
            from: backup?.origin(for: members) ?? Origin(members: members, versions: versions))
    }

    private func offers(_ founding: Founding) -> [Action] {
        others.filter { !accepted.contains($0) }
            .map {
                .send(
                    .offer(
                        founding.identity.cluster, fingerprint: fingerprint,
                        versions: founding.origin.versions), to: $0)
            }
    }

    private mutating func receiveOffer(
        _ cluster: ClusterID, _ versions: Versions, from peer: MemberID
    ) -> [Action] {
        guard peer == members.first?.id else { return [] }
        switch phase {
        case .greeting:
            let founding = draft(of: cluster, in: versions)
            phase = .joining(founding, isStored: false)
            return [.store(founding)]
        case .joining(let founding, let isStored):
            guard founding.identity.cluster == cluster else {
                return [.fail(foreign(cluster, peer))]
            }
            return isStored ? [.send(.accepted(cluster), to: peer)] : []
        case .founding, .establishing, .objecting, .finished: return []
        }
    }

    private mutating func receiveAcceptance(
        of cluster: ClusterID, from peer: MemberID
    ) -> [Action] {
        if case .greeting = phase, isLowest {
            // Only this member, which has the lowest id, can have offered the cluster id that the peer accepts. It has
            // no record of that offer, so it must have lost its data since.
            return receiveEstablished(cluster, from: peer)
        }
        guard case .founding(let founding, true) = phase, founding.identity.cluster == cluster
        else {
            return []
        }
        note(peer)
        if !accepted.contains(peer) { accepted.append(peer) }
        return establishIfAccepted(founding)
    }

    private mutating func establishIfAccepted(_ founding: Founding) -> [Action] {
        guard accepted.count == members.count else { return [] }
        assert(
            isLowest && members.allSatisfy { accepted.contains($0.id) },
            "every initial member must accept the lowest member's cluster id")
        return establish(founding)
    }

    private mutating func begin(_ cluster: ClusterID) -> [Action] {
        guard case .joining(let founding, true) = phase, founding.identity.cluster == cluster else {
            return []
        }
        return establish(founding)
    }

    private mutating func establish(_ founding: Founding) -> [Action] {
        assert(!founding.isEstablished, "a cluster must be established only once")
        var established = founding
        established.isEstablished = true
        phase = .establishing(established)
        return [.store(established)]
    }

    private mutating func receiveEstablished(
        _ cluster: ClusterID, from peer: MemberID
    ) -> [Action] {
        switch phase {
        case .greeting:
            return [.fail(tooLate(for: cluster, peer))]
        case .founding(let founding, _), .joining(let founding, _):
            return founding.identity.cluster == cluster ? [] : [.fail(foreign(cluster, peer))]
        case .establishing, .objecting, .finished: return []
        }
    }

    private mutating func note(_ peer: MemberID) {
        if !present.contains(peer) { present.append(peer) }
    }
}

extension WireMessage {
    /// The message as a frame, for a member that has no replica.
    package func frame(to peer: MemberID, group: GroupID, wall: ClusterTime) -> Frame {
        Frame(
            peer: peer, channel: channel,
            bytes: encoded(FrameHeader(group: group, clock: nil, wall: wall)))
    }
}
