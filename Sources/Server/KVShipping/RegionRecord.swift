// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

/// A cluster's role among regions, which its directory's log records. The names are part of the log format.
package struct RegionRecord: Codable, Equatable, Sendable {
    package enum Phase: String, Codable, Sendable {
        case primary
        /// It has stopped taking writes for a planned switch, and follows the peer once that has taken over.
        case yielding
        /// The peer was promoted by force. This cluster keeps its data until an operator lets it rejoin.
        case superseded
        /// A standby that stages a new copy of all groups. It still has the old one, if any.
        case copying
        case following
        /// The data groups become primaries, and then the directory.
        case promoting
    }

    /// The other cluster: the source of a standby, or the old primary of a promoted cluster.
    package struct Peer: Codable, Equatable, Sendable {
        /// nil until a new standby has reached its primary.
        package var cluster: String?
        package var epoch: UInt64 = 0
        package var addresses: [String] = []

        package init(cluster: String? = nil, epoch: UInt64 = 0, addresses: [String] = []) {
            (self.cluster, self.epoch, self.addresses) = (cluster, epoch, addresses)
        }
    }

    package var phase: Phase = .primary
    /// The epoch of the history that the cluster holds.
    package var epoch: UInt64 = 1
    /// Rises with every new task for the groups, so that they can ignore the orders of a deposed leader.
    package var generation: UInt64 = 0
    package var peer: Peer = Peer()
    /// False until a new standby's first copy is complete.
    package var hasData: Bool = true
    /// The groups that are being copied; nil until the primary has named them.
    package var layout: GroupLayout?
    /// The groups with the data that the cluster had before it began to copy.
    package var oldGroups: [GroupNumber] = []
    /// All groups have stored the source's entries before this order time, and apply exactly those.
    package var cut: Int64 = 0
    /// True until the cut has moved after a copy.
    package var isFirstCut: Bool = false
    /// The latest promotion.
    package var promotion: Promotion?
    /// The history of which the cluster holds a copy, or held one at its promotion; nil if the data is its own.
    package var parent: History?
    /// True while the peer is one of the ``formerPrimaries``. Release 0.3.0 knows only this one.
    package var notifiesPeer: Bool = false
    /// The cluster that has logged the record. One that is restored from its backup has another id.
    package var owner: String?
    /// Why a standby keeps its data as it is, until an operator promotes it or names a primary.
    package var hold: String?
    /// ``currentFormat``, or nil if release 0.3.0 has logged the record. That release ignores and drops the lineage.
    package var format: Int?
    private var ancestry: Lineage?

    package static var currentFormat: Int { 2 }

    package init() {}

    package var lineage: Lineage {
        get { ancestry ?? Lineage() }
        set { ancestry = newValue == Lineage() ? nil : newValue }
    }

    /// True for a primary, and for a cluster that is becoming one.
    package var isInCharge: Bool { phase == .primary || phase == .promoting }

    /// The replaced primaries that are not known to have stopped. A standby has those of its primary.
    ///
    /// Set it after the phase and the peer. Only a cluster that ``isInCharge`` lists its own peer.
    package var formerPrimaries: [Peer] {
        get { lineage.earlierPrimaries + (notifiesPeer ? [peer] : []) }
        set {
            notifiesPeer =
                isInCharge && peer.cluster != nil
                && newValue.contains { $0.cluster == peer.cluster }
            var seen: Set<String?> = [nil, peer.cluster]
            lineage.earlierPrimaries = newValue.filter { seen.insert($0.cluster).inserted }
        }
    }

    /// True if the cluster has had clients as a primary, and knows which cluster has taken over.
    package var redirectsClients: Bool {
        peer.cluster != nil
            && (phase == .superseded
                || lineage.wasPrimary && (phase == .copying || phase == .following))
    }

    /// True for a standby that has data.
    package var hasLag: Bool { hasData && (phase == .copying || phase == .following) }
}

/// What operators see of a cluster's role.
package struct RegionStatus: Codable, Equatable, Sendable {
    package struct Group: Codable, Equatable, Sendable {
        package let group: GroupNumber
        /// The source's last entry that is applied.
        package let sourceIndex: UInt64
        /// The source's last entry at which the hashes of both stores were compared and equal.
        package let verifiedIndex: UInt64
        package let copiedBytes: Int

        package init(
            group: GroupNumber, sourceIndex: UInt64, verifiedIndex: UInt64, copiedBytes: Int
        ) {
            (self.group, self.sourceIndex) = (group, sourceIndex)
            (self.verifiedIndex, self.copiedBytes) = (verifiedIndex, copiedBytes)
        }
    }

    package var record: RegionRecord
    /// A standby has all writes before this time on the primary's clock; nil if it has no data.
    package var replicatedTime: Int64?
    /// How far that time is behind this cluster's clock, in milliseconds.
    package var lag: Int64?
    package var problem: String?
    package var groups: [Group] = []
    /// Where a former primary sends its clients; nil while its peer does not answer.
    package var clients: ClientLayout?

    package init(_ record: RegionRecord) { self.record = record }
}
