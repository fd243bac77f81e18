// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// One cluster during one period as a primary. Every promotion starts a higher epoch.
package struct History: Codable, Hashable, Sendable, CustomStringConvertible {
    /// The cluster id, as `INFO raft` shows it.
    package let cluster: String
    package let epoch: UInt64

    package init(cluster: String, epoch: UInt64) { (self.cluster, self.epoch) = (cluster, epoch) }

    package var description: String { "cluster \(cluster), epoch \(epoch)" }
}

/// The argument of `KV.SHIP`, in CBOR. The names in this file are part of the shipping protocol. Version 2 adds only optional fields.
package enum ShipRequest: Codable, Equatable, Sendable {
    /// The answer is a ``ClusterDescription``.
    case describe
    /// The answer is a ``GroupShipment``.
    /// - Parameters:
    ///   - cluster: Another cluster refuses the request.
    ///   - node: The node whose replica is to answer; nil for any.
    ///   - hold: What the receiver will need later. Release 0.3.0 neither sends nor reads it.
    case read(cluster: String, group: GroupNumber, node: MemberID?, GroupRead, hold: LogHold? = nil)
    /// Tells an old primary that its standby has taken over. It succeeds once that cluster has recorded it, and its groups have stopped.
    /// A primary of the same or a later epoch succeeds too, so only a description confirms a stop.
    case promoted(PromotionNotice)
}

/// What a receiver asks of one group.
package enum GroupRead: Codable, Equatable, Sendable {
    /// See `ShippingRequest`. A sharded group first logs an `OrderStamp`, if its last is older than `heartbeat` milliseconds.
    case entries(after: LogIndex, offset: Int, count: Int, heartbeat: Int64?)
    /// Begins a snapshot of the current state, and answers with its index.
    case newSnapshot
    /// See `ShippingRequest`.
    case oldSnapshot(notAfter: LogIndex)
    /// A part of a snapshot on the node that has named it. Only the last part has fewer than `count` bytes.
    case snapshot(LogIndex, offset: Int, count: Int)
    /// Reports the archives of the groups that a node leads to the directory's leader, from machine version 16 on.
    /// The answer's bytes are an ``ArchiveSummary``.
    case archiveProgress([ArchiveProgress], epoch: UInt64)

    /// The largest `count`.
    package static var maximumBytes: Int { 4 << 20 }
}

/// A group's answer to a ``GroupRead``.
package struct GroupShipment: Sendable {
    /// The hash of the store after an entry.
    package struct StateHash: Codable, Sendable {
        package let index: LogIndex
        package let value: UInt64?

        package init(of store: borrowing KVStore, at index: LogIndex) {
            (self.index, value) = (index, store.stateHash)
        }
    }

    package struct Header: Codable, Sendable {
        package var node: MemberID
        /// The index of the snapshot. For entries, an index that covers every write acknowledged before the request.
        package var index: LogIndex
        /// At least the order time at that index, and at least the group's clock.
        package var time: Int64
        package var machineVersion: UInt32
        /// Set if the group has ever been promoted.
        package var fork: Fork?
        /// A recent state of a primary.
        package var hash: StateHash?
        /// The time in which the group keeps deadlines. Releases before 0.5.0 do not send it.
        package var storeTime: Int64?

        package init(
            node: MemberID, index: LogIndex, time: Int64, machineVersion: UInt32, fork: Fork?
        ) {
            (self.node, self.index, self.time, self.machineVersion, self.fork) = (
                node, index, time, machineVersion, fork
            )
        }
    }

    package let header: Header
    package let bytes: [UInt8]

    package init(_ header: Header, bytes: [UInt8]) { (self.header, self.bytes) = (header, bytes) }

    package init(_ encoded: [UInt8]) throws(DecodingFailure) {
        var reader: ByteReader = ByteReader(encoded)
        self.init(
            try reader.readCounted().decoded(), bytes: try reader.read(count: reader.remaining))
    }

    /// The header in CBOR after its length in 4 bytes, and then the bytes.
    package var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter(capacity: bytes.count + 256)
        writer.write(counted: [UInt8].encoding(header))
        writer.bytes += bytes
        return writer.bytes
    }
}

/// Where a promoted group's history has left that of its source.
package struct Fork: Codable, Equatable, Sendable {
    package let epoch: UInt64
    /// The source's last entry that the group has applied; nil if it has followed none.
    package let sourceIndex: LogIndex?
    /// An entry of the group's own log at which it had exactly that state.
    package let ownIndex: LogIndex
    /// After a forced promotion, the cluster that may have writes to merge. Release 0.3.0 does not record it.
    package let formerPrimary: String?

    package init(
        epoch: UInt64, sourceIndex: LogIndex?, ownIndex: LogIndex, formerPrimary: String? = nil
    ) {
        (self.epoch, self.sourceIndex, self.ownIndex) = (epoch, sourceIndex, ownIndex)
        self.formerPrimary = formerPrimary
    }
}

package struct PromotionNotice: Codable, Equatable, Sendable {
    package let oldCluster: String
    package let primary: History
    package let isForced: Bool
    package let addresses: [String]
    /// See ``Lineage/predecessors``. Release 0.3.0 does not send it.
    package let predecessors: [String]?

    /// - Parameters:
    ///   - cluster: The id of the new primary.
    ///   - record: Its record.
    package init(
        oldCluster: String, from cluster: String, _ record: RegionRecord, addresses: [String]
    ) {
        (self.oldCluster, self.addresses) = (oldCluster, addresses)
        primary = History(cluster: cluster, epoch: record.epoch)
        (isForced, predecessors) = (record.promotion?.isForced ?? true, record.lineage.predecessors)
    }
}

/// A cluster as of a linearizable read of its directory.
package struct ClusterDescription: Codable, Equatable, Sendable {
    package let cluster: String
    package let record: RegionRecord
    package let layout: GroupLayout
    package let machineVersion: UInt32
    /// The client addresses of its nodes.
    package let addresses: [String]
    /// Where its clients belong. A former primary passes on its successor's. Release 0.3.0 sends neither of these two.
    package var clients: ClientLayout?
    package var hasArchive: Bool?

    package init(
        cluster: String, record: RegionRecord, layout: GroupLayout, machineVersion: UInt32,
        addresses: [String]
    ) {
        (self.cluster, self.record, self.layout) = (cluster, record, layout)
        (self.machineVersion, self.addresses) = (machineVersion, addresses)
    }

    package var history: History { History(cluster: cluster, epoch: record.epoch) }
}

/// The groups of a cluster.
package struct GroupLayout: Codable, Equatable, Sendable {
    package let isSharded: Bool
    /// The directory, and the data groups except those that only wait to be removed.
    package let groups: [GroupNumber]
    package let lastGroup: GroupNumber

    package init(_ map: ClusterMap?) {
        (isSharded, lastGroup) = (map != nil, map?.lastGroup ?? 0)
        groups = [.directory] + (map?.groups.map(\.id).filter { map?.canRemove($0) != true } ?? [])
    }
}

extension LogHold {
    package static var archiveName: String { "archive" }

    package static func archive(after index: LogIndex) -> LogHold {
        LogHold(archiveName, after: index)
    }

    /// For a standby or a former primary. A merge begins with the last state that both clusters have had.
    package static func cluster(_ id: String, after index: LogIndex) -> LogHold {
        LogHold(id, after: index, needsState: true)
    }
}

extension KVError {
    /// True if the entries, the snapshot or the group of a ``GroupRead`` no longer exist, so that the receiver has to start over.
    package var isGone: Bool { text.starts(with: "GONE ".utf8) }
}
