// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Passes the primary's role on among three clusters, often while replaced primaries are cut off from the others.
///
/// It gives the role only to a standby of the current primary, and makes every other cluster that it can follow that primary.
final class ChainOperator {
    private struct Change {
        let isForced: Bool
        /// True if the primary is promoted again as soon as it has yielded.
        let isCancelled: Bool
        let primary: Region
        let standby: Region
        let epoch: UInt64
    }

    /// The clusters that no other cluster can reach. Their clients still can.
    private(set) var isolated: [Region] = []
    private let regions: [Region]
    private var random: SplitMix64
    private var remaining: Int
    private var change: Change?
    private var nextChange: MonotonicTime = .zero
    /// The latest command's connection to each cluster.
    private var connections: [ClientConnection?]

    init(_ regions: [Region], random: SplitMix64) {
        (self.regions, self.random) = (regions, random)
        remaining = self.random.number(in: 2...4)
        connections = regions.map { _ in nil }
    }

    /// The cluster of the latest promotion.
    var primary: Region {
        regions.dropFirst().reduce(regions[0]) {
            $1.record.promotion?.epoch ?? 0 > $0.record.promotion?.epoch ?? 1 ? $1 : $0
        }
    }

    var isDone: Bool { remaining == 0 && change == nil && primary.record.phase == .primary }

    /// Reconnects all clusters, and begins no further change.
    func heal() { (isolated, remaining) = ([], 0) }

    /// Sends the commands that are due.
    func act() {
        let primary: Region = primary
        if let change, (primary.record.promotion?.epoch ?? 1) > change.epoch { finish(change) }
        if primary.record.phase == .yielding {
            // A standby that needs a new copy gets it only from a primary.
            let isStuck: Bool = change?.standby.status?.problem?.hasSuffix("it is yielding") == true
            if isStuck || change?.isCancelled ?? true { send(["PROMOTE"], to: primary) }
        } else if let change {
            let words: [String] =
                change.isForced
                ? ["PROMOTE"] : ["YIELD", change.standby.id, change.standby.address]
            send(words, to: change.isForced ? change.standby : change.primary)
        } else if primary.record.phase == .primary {
            prepare(for: primary)
        }
    }

    private func prepare(for primary: Region) {
        if isolated.count == regions.count - 1 {
            isolated.remove(at: random.number(in: 0...isolated.count - 1))
        }
        let others: [Region] = regions.filter { other in
            other !== primary && !isolated.contains { $0 === other }
        }
        for other in others where !other.record.isInCharge && other.record.phase != .yielding {
            let hasOtherPeer: Bool = other.record.peer.cluster ?? "" != primary.id
            if other.record.phase == .superseded || hasOtherPeer {
                send(["FOLLOW", primary.id, primary.address], to: other)
            }
        }
        let standbys: [Region] = others.filter { $0.follows(primary) }
        guard remaining > 0, !standbys.isEmpty, primary.cluster.scheduler.now >= nextChange else {
            return
        }
        let isForced: Bool = random.isOne(in: 2)
        change = Change(
            isForced: isForced, isCancelled: random.isOne(in: 6), primary: primary,
            standby: random.one(of: standbys),
            epoch: primary.record.epoch)
        remaining -= 1
        if isForced, !random.isOne(in: 4) { isolated.append(primary) }
    }

    private func finish(_ finished: Change) {
        change = nil
        nextChange = primary.cluster.scheduler.now + .milliseconds(random.next(below: 600))
        // The old primary of a switch then misses the notice.
        if !finished.isForced, primary !== finished.primary, remaining > 0, random.isOne(in: 3) {
            isolated.append(finished.primary)
        }
    }

    private func send(_ arguments: [String], to region: Region) {
        guard let index = regions.firstIndex(where: { $0 === region }),
            connections[index]?.isBusy != true
        else { return }
        connections[index]?.close()
        connections[index] = region.cluster.connectToAnyNode(&random)
        connections[index]?.call([["KV.REGION"] + arguments]) { _ in }
    }
}

extension Region {
    /// An address that leads to any node of the cluster, as that of a load balancer does.
    var address: String { "kvd\(cluster.settings.domain):6379" }
}
