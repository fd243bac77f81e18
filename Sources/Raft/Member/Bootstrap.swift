// SPDX-License-Identifier: Apache-2.0

/// How members without any data found a cluster together.
///
/// Every initial member has to be there, empty, and started with the same list of members. The one with
/// the lowest id draws the cluster's id, writes it down and offers it; the others write it down and
/// accept; when all have, the lowest says so and term 1 may begin. Whoever is restarted in between takes
/// up where it was. A member that is empty although the cluster exists has lost its data: it may have
/// voted before, so it must not come back as if it had not, and refuses.
///
/// If they are to begin with a backup, each of them has to have the same one.
package struct Bootstrap: Sendable {
    /// What has to be done.
    package enum Action: Sendable, Equatable {
        case send(BootstrapMessage, to: MemberID)
        /// Make this durable, then call ``stored()``.
        case store(Founding)
        /// The cluster exists, and this is how.
        case finished(Founding)
        case fail(RaftError)
    }

    private enum Phase: Sendable {
        /// Waiting for everybody to be there.
        case greeting
        /// The lowest: writing the id down, then offering it until all have accepted.
        case founding(Founding, isStored: Bool)
        /// Not the lowest: writing the id down, then saying so until all have.
        case joining(Founding, isStored: Bool)
        /// Writing down that all have accepted.
        case establishing(Founding)
        /// Somebody was started for another cluster than this member: both have to hear of it, so that
        /// neither waits for the other for ever.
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
    /// What the others have said that they can run; the newest word counts.
    var told: [(member: MemberID, abilities: Abilities)] = []
    private var accepted: [MemberID] = []
    /// True until the members of an earlier cluster have had time to call.
    private var isListening: Bool
    /// How often an objection is said, as the first words may find no connection.
    private static let objectionRounds = 10

    /// When everything is said again.
    package private(set) var deadline: MonotonicTime

    /// Starts, or takes up what an earlier life began.
    /// - Parameters:
    ///   - members: All initial members, this one among them.
    ///   - abilities: What this program can run.
    ///   - begun: What the earlier life wrote down, if anything; not established.
    ///   - backup: What the group is to begin with, if not with nothing.
    ///   - random: For the cluster's id.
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

    /// Members that have not been heard yet.
    package var missing: [MemberID] {
        members.map(\.id).filter { !present.contains($0) }
    }

    private var isLowest: Bool { members.first?.id == member }
    private var others: [MemberID] { members.map(\.id).filter { $0 != member } }

    /// Equal for members that were started with equal lists, in the upper half, and begin with the same, in the lower.
    var fingerprint: UInt64 {
        var hash = SplitMix64(seed: UInt64(members.count))
        for peer in members { hash = hash.split(peer.address, UInt64(peer.id.rawValue)) }
        let contents = backup.map { $0.snapshot.checksum ^ SessionIDRange.fingerprintMask } ?? 0
        return hash.next() & 0xFFFF_FFFF << 32 | UInt64(contents)
    }

    /// Says everything again that has not been answered.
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
            // An only member has nobody whose acceptance could come after a restart.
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

    /// Whether a peer was started for the same cluster; if not, this member ends once it has said so.
    private mutating func agrees(_ theirs: UInt64, _ peer: MemberID) -> Bool {
        guard let refusal = mismatch(theirs, peer) else { return true }
        if case .objecting = phase { return false }
        phase = .objecting(refusal, rounds: Self.objectionRounds)
        return false
    }

    /// A member of the cluster talks to this one as to a member: all must have accepted.
    package mutating func receivedOther(from peer: MemberID) -> [Action] {
        if case .joining(let founding, true) = phase { return begin(founding.identity.cluster) }
        return []
    }

    /// A member of an existing cluster takes this one for its peer. A restore replaces that cluster on purpose.
    package func called(by peer: MemberID, of cluster: ClusterID) -> [Action] {
        guard case .greeting = phase, backup == nil else { return [] }
        return [.fail(tooLate(for: cluster, peer))]
    }

    /// What was to be stored is durable.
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

    /// In which versions the group begins: with a backup, in those that hold there.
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
            // Only this member can have offered an id, in a life it knows nothing of.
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
        return establish(founding)
    }

    private mutating func begin(_ cluster: ClusterID) -> [Action] {
        guard case .joining(let founding, true) = phase, founding.identity.cluster == cluster else {
            return []
        }
        return establish(founding)
    }

    private mutating func establish(_ founding: Founding) -> [Action] {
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
