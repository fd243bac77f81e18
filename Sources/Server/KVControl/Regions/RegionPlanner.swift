// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine

/// Derives the next ``RegionRecord`` from what the directory's leader knows. docs/internals/log-shipping.md has the protocol.
struct RegionPlanner {
    let record: RegionRecord
    let cluster: String
    /// The map in the applied state, which on a standby is the source's.
    let map: ClusterMap?
    /// The groups that get the current order, and their answers in this generation.
    let groups: [(id: GroupNumber, progress: StandbyProgress?)]

    /// The groups that a record's orders go to.
    static func groups(of record: RegionRecord, source: ClusterMap?, own: ClusterMap?)
        -> [GroupNumber]
    {
        switch record.phase {
        case .primary: []
        case .copying where record.layout != nil: record.layout?.groups ?? []
        case .yielding, .superseded, .copying: [.directory] + (own?.groups.map(\.id) ?? [])
        case .following: GroupLayout(source).groups
        case .promoting: record.promotion?.groups ?? []
        }
    }

    private var answers: [StandbyProgress] { groups.compactMap(\.progress) }
    private var groupsWithData: [GroupNumber] {
        [.directory] + (map?.groupsWithData.map(\.id) ?? [])
    }

    /// True if the data is at the cut, and no longer changes. A group without data may never start.
    var isSettled: Bool {
        let needed: [GroupNumber] = groupsWithData
        return groups.allSatisfy { $0.progress?.doneCut == record.cut || !needed.contains($0.id) }
    }

    /// The groups that hold the cluster's data, once it ``isSettled``.
    private var completeGroups: [GroupNumber] {
        guard record.phase != .copying else { return record.oldGroups }
        return groups.filter {
            $0.progress?.doneCut == record.cut
                && (record.phase != .following || $0.progress?.isInstalled == true)
        }.map(\.id)
    }

    /// The first cut that all complete copies can reach.
    var copyCut: Int64 { (answers.compactMap(\.copyTime).max() ?? 0) + 1 }

    var isCopyComplete: Bool {
        guard let layout = record.layout else { return false }
        let cut: Int64 = layout.groups.count > 1 ? copyCut : 0
        return groups.allSatisfy {
            $0.progress?.copyTime != nil && $0.progress?.frontier ?? 0 >= cut
        }
    }

    /// True while some groups have yet to load the new copy.
    var isInstalling: Bool {
        record.phase == .following && record.isFirstCut
            && groups.contains { $0.progress?.isInstalled != true }
    }

    /// The cut that would apply all staged writes; nil if a group does not tell.
    var wantedCut: Int64? {
        let cuts: [Int64] = answers.compactMap(\.wantedCut)
        return cuts.count == answers.count && !record.isFirstCut ? cuts.max() : nil
    }

    /// The data has all of the source's writes before this time. While the source is idle, it moves on without the cut.
    var replicatedTime: Int64 {
        max(
            record.cut == .max ? 0 : record.cut,
            groups.map { $0.progress?.replicatedTime ?? 0 }.min() ?? 0)
    }

    var mustStartOver: Bool { answers.contains(where: \.mustStartOver) }

    /// True if the standby has applied everything that its source has ever executed.
    var hasEverything: Bool { record.phase == .following && record.cut == .max && isSettled }

    /// - Parameter nextPlan: The order time of the directory's next entry that may add groups.
    /// - Returns: nil if the cut cannot move.
    func advancingCut(nextPlan: Int64?) -> RegionRecord? {
        guard groups.first?.progress?.doneCut == record.cut else { return nil }
        let frontiers: [Int64] = groups.map {
            $0.progress?.isInstalled == true ? $0.progress?.frontier ?? 0 : 0
        }
        let cut: Int64 = min(frontiers.min() ?? 0, nextPlan.map { $0 + 1 } ?? .max)
        guard cut > record.cut, cut == .max || map?.groups.isEmpty == false else { return nil }
        var next: RegionRecord = record
        (next.cut, next.isFirstCut) = (cut, false)
        return next
    }

    /// The record that stops all contact with the peer, if the data must not follow it any more.
    func holding() -> RegionRecord? {
        var next: RegionRecord = record
        if record.owner ?? cluster != cluster {
            (next.peer, next.notifiesPeer, next.owner) = (RegionRecord.Peer(), false, cluster)
            let unstopped: [String] =
                (record.lineage.unwatchedPrimaries ?? [])
                + record.formerPrimaries.compactMap(\.cluster)
            next.lineage = Lineage()
            next.lineage.unwatchedPrimaries = unstopped.isEmpty ? nil : unstopped
            if record.phase == .copying || record.phase == .following {
                next.hold = "this cluster was restored from the data of a standby"
            }
        } else if record.hold == nil, record.phase == .copying || record.phase == .following {
            next.hold = answers.lazy.compactMap(\.divergence).first
        }
        return next == record ? nil : next
    }

    /// - Parameter addresses: They are recorded, so that the old primary is still told of a promotion without `--standby-of`.
    func copying(_ source: ClusterDescription, at addresses: [String]) -> RegionRecord {
        var next: RegionRecord = record
        next.peer.addresses = Array(addresses.prefix(RegionCommands.maximumAddresses))
        (next.peer.cluster, next.peer.epoch, next.layout) = (
            source.cluster, source.record.epoch, source.layout
        )
        return next.inheriting(from: source, as: cluster)
    }

    func following() -> RegionRecord {
        var next: RegionRecord = record
        (next.phase, next.cut, next.layout, next.oldGroups) = (
            .following, groups.count > 1 ? copyCut : 0, nil, []
        )
        (next.epoch, next.hasData, next.isFirstCut) = (record.peer.epoch, true, true)
        next.parent = record.peer.cluster.map { History(cluster: $0, epoch: record.peer.epoch) }
        return next
    }

    /// - Returns: nil while the groups have yet to settle.
    func startingOver() -> RegionRecord? {
        guard var next = entering(.copying) else { return nil }
        next.oldGroups = completeGroups
        return next
    }

    /// - Returns: nil while the groups have yet to settle.
    func promoting(isForced: Bool) -> RegionRecord? {
        guard var next = entering(.promoting), groupsWithData.allSatisfy(completeGroups.contains)
        else { return nil }
        next.epoch = max(record.epoch, record.peer.epoch) + 1
        next.promotion = Promotion(epoch: next.epoch, isForced: isForced, groups: completeGroups)
        next.hold = nil
        next.replace(record.formerPrimaries + [record.peer])
        return next
    }

    /// - Returns: The unchanged record if the change has been made, and nil if it has to wait.
    func applying(_ change: RegionChange) throws(KVError) -> RegionRecord? {
        switch change {
        case .promote:
            guard record.hasData else {
                throw KVError(
                    "ERR the standby's first copy is not complete, so it has no data to serve; not executed"
                )
            }
            return record.phase == .primary || record.phase == .promoting
                ? record : promoting(isForced: true)
        case .yield(var peer):
            if !record.isInCharge, record.peer.cluster == peer.cluster { return record }
            guard record.phase == .primary else {
                throw KVError("ERR this cluster is not a primary; not executed")
            }
            guard peer.cluster != cluster else { throw Self.ownCluster }
            peer.epoch = record.epoch + 1
            return stopping(.yielding, for: peer)
        case .follow(let peer): return try following(peer)
        case .forget: return try record.forgetting(nil)
        case .forgetCluster(let former): return try record.forgetting(former)
        case .promoted(let notice): return try learning(notice)
        }
    }

    private static var ownCluster: KVError {
        KVError("ERR that is this cluster's own id; not executed")
    }

    private func following(_ peer: RegionRecord.Peer) throws(KVError) -> RegionRecord? {
        guard peer.cluster != cluster else { throw Self.ownCluster }
        var next: RegionRecord? = record
        switch record.phase {
        case .primary, .promoting:
            throw KVError(
                "ERR this cluster is a primary: use kvcli region switch or rejoin; not executed")
        case .copying, .following:
            if record.peer.cluster != peer.cluster || record.hold != nil { next = startingOver() }
        case .yielding, .superseded: next = startingOver()
        }
        next?.hold = nil
        next?.peer = RegionRecord.Peer(
            cluster: peer.cluster, epoch: record.peer.epoch, addresses: peer.addresses)
        // Until the new copy is complete, a promotion would continue the old peer's data.
        next?.formerPrimaries = record.formerPrimaries + (record.hasData ? [record.peer] : [])
        return next
    }

    private func learning(_ notice: PromotionNotice) throws(KVError) -> RegionRecord? {
        guard notice.oldCluster == cluster, notice.primary.cluster != cluster else {
            throw KVError("ERR this is cluster \(cluster), not the old primary")
        }
        let peer: RegionRecord.Peer = RegionRecord.Peer(
            cluster: notice.primary.cluster, epoch: notice.primary.epoch,
            addresses: notice.addresses)
        // The peer of a stopped cluster has either passed the role on to the sender, or is a second primary.
        if !record.isInCharge, let other = record.peer.cluster, other != peer.cluster {
            guard notice.predecessors?.contains(other) == true,
                peer.epoch > max(record.epoch, record.peer.epoch)
            else {
                throw KVError(
                    "ERR cluster \(other) has also taken over from the old primary: keep one of the two, and rejoin the other"
                )
            }
        }
        guard let next = learning(of: peer, isForced: notice.isForced) else { return nil }
        // The sender takes the answer to mean that no group executes writes.
        return next == record && next.phase == .superseded && !isSettled ? nil : next
    }

    private func learning(of peer: RegionRecord.Peer, isForced: Bool) -> RegionRecord? {
        guard record.phase != .promoting else { return nil }
        guard peer.epoch > record.epoch else {
            return record.phase == .primary && peer.epoch < record.epoch
                ? record.adopting([peer]) : record
        }
        switch record.phase {
        // Only an operator's `YIELD` lets the cluster replace its data by itself.
        case .yielding
        where !isForced && record.peer.cluster == peer.cluster
            && record.peer.epoch == peer.epoch:
            return startingOver()
        case .primary, .promoting, .yielding: return stopping(.superseded, for: peer)
        case .superseded where record.peer.cluster != peer.cluster:
            return stopping(.superseded, for: peer)
        case .superseded, .copying, .following:
            // The notice is not repeated, and a later promotion of this cluster has to supersede that epoch.
            guard record.peer.cluster == peer.cluster, record.peer.epoch < peer.epoch else {
                return record
            }
            var next: RegionRecord? = record.layout == nil ? record : startingOver()
            next?.peer.epoch = peer.epoch
            return next
        }
    }

    private func stopping(_ phase: RegionRecord.Phase, for peer: RegionRecord.Peer) -> RegionRecord?
    {
        guard var next = entering(phase) else { return nil }
        (next.peer, next.parent, next.lineage.wasPrimary) = (peer, nil, true)
        // A peer that was to take over may have done so.
        next.formerPrimaries = record.formerPrimaries + (record.isInCharge ? [] : [record.peer])
        return next
    }

    /// A generation ends only when its data is consistent, so an order never depends on an earlier one.
    private func entering(_ phase: RegionRecord.Phase) -> RegionRecord? {
        guard record.phase == .copying || isSettled else { return nil }
        var next: RegionRecord = record
        (next.phase, next.generation, next.cut, next.layout) = (
            phase, record.generation + 1, 0, nil
        )
        return next
    }
}
