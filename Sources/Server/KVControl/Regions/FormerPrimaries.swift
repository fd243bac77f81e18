// SPDX-License-Identifier: Apache-2.0

internal import KVShipping
internal import KVStateMachine

// The rules by which a record gains and loses former primaries.
extension RegionRecord {
    /// Makes the clusters this one's former primaries and predecessors.
    mutating func replace(_ clusters: [Peer]) {
        formerPrimaries = clusters
        lineage.forgotten?.removeAll { id in clusters.contains { $0.cluster == id } }
        lineage.setPredecessors(lineage.predecessors + clusters.compactMap(\.cluster))
    }

    /// Adds former primaries that another cluster has named.
    /// - Returns: The unchanged record if there would be too many.
    func adopting(_ clusters: [Peer]) -> RegionRecord {
        let added: [Peer] = clusters.filter { !formerPrimaries.map(\.cluster).contains($0.cluster) }
        guard !added.isEmpty, formerPrimaries.count + added.count <= Lineage.maximumCount else {
            return self
        }
        var next: RegionRecord = self
        next.replace(formerPrimaries + added)
        return next
    }

    /// Takes over what a standby must know in order to succeed its source.
    /// - Parameter cluster: The standby's id.
    func inheriting(from source: ClusterDescription, as cluster: String) -> RegionRecord {
        var next: RegionRecord = self
        let theirs: [Peer] = source.record.formerPrimaries
        // The cluster's own list still counts while it has its old data, and until the source has read it.
        let keepsOwn: Bool = phase != .following || theirs.contains { $0.cluster == cluster }
        next.formerPrimaries =
            theirs.filter { $0.cluster != cluster } + (keepsOwn ? formerPrimaries : [])
        next.lineage.setPredecessors(
            (phase == .following ? [] : lineage.predecessors) + source.record.lineage.predecessors)
        next.lineage.primaryHasArchive = source.hasArchive ?? false
        return next
    }

    /// Drops a former primary that has stopped, and takes over those that it had yet to stop.
    /// - Parameter cluster: This cluster's id.
    func confirming(_ stopped: ClusterDescription, as cluster: String) -> RegionRecord {
        var next: RegionRecord = self
        next.formerPrimaries.removeAll { $0.cluster == stopped.cluster }
        // A predecessor is listed already, or has been confirmed or forgotten.
        let known: [String?] = [cluster] + lineage.predecessors
        return next.adopting(stopped.record.formerPrimaries.filter { !known.contains($0.cluster) })
    }

    /// - Parameter cluster: nil for the only one.
    func forgetting(_ cluster: String?) throws(KVError) -> RegionRecord {
        guard phase == .primary else {
            throw KVError("ERR this cluster is not a primary; not executed")
        }
        let ids: [String] =
            formerPrimaries.compactMap(\.cluster) + (lineage.unwatchedPrimaries ?? [])
        if let cluster, !(ids + lineage.predecessors + (lineage.forgotten ?? [])).contains(cluster)
        {
            throw KVError(
                "ERR cluster \(cluster) is not a former primary: see kvcli region status; not executed"
            )
        }
        guard cluster != nil || ids.count <= 1 else {
            throw KVError(
                "ERR there are several former primaries: name one of \(ids.joined(separator: ", ")); not executed"
            )
        }
        var next: RegionRecord = self
        next.formerPrimaries.removeAll { $0.cluster == cluster ?? $0.cluster }
        guard let gone = cluster ?? ids.first else { return next }
        next.lineage.unwatchedPrimaries?.removeAll { $0 == gone }
        let others: [String] = (lineage.forgotten ?? []).filter { $0 != gone }
        next.lineage.forgotten = Array((others + [gone]).suffix(Lineage.maximumCount))
        return next
    }

    /// What a recovered or restored primary reports until its former primaries are forgotten.
    var unwatchedProblem: String? {
        guard phase == .primary, let id = lineage.unwatchedPrimaries?.first else { return nil }
        return
            "the former primary \(id) may still take writes, and a recovered or restored cluster cannot stop it;"
            + " make sure that it stays down, and run: kvcli kv.region forget \(id)"
    }
}
