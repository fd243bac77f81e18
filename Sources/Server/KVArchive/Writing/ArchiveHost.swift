// SPDX-License-Identifier: Apache-2.0

package import KVShipping
package import KVStateMachine
package import Raft
package import SwiftRaftObjectStore
import SwiftRaftPlatform

/// The node that writes to an archive. Its methods are called on the archive's threads, and may block.
package protocol ArchiveHost: Sendable {
    var node: MemberID { get }
    func ledGroups() -> [GroupNumber]
    func directoryLeader() -> MemberID?
    /// True if the cluster is empty, and was started to become a standby.
    func mayBecomeStandby() -> Bool
    func ship(_ request: ShipRequest) -> KVReply
    func openStore() throws -> any ObjectStore
    func log(
        _ message: String, isWarning: Bool, group: GroupNumber,
        detail: (name: String, value: String))
}

/// Durations in milliseconds.
package struct ArchiveSchedule: Equatable, Sendable {
    let retention: Int64
    let snapshotInterval: Int64
    /// 0 for never.
    let verifyInterval: Int64
    /// The time between two uploads of a group's log while it changes.
    package let uploadInterval: Int64

    package static var defaultUploadInterval: Int64 { 500 }

    package init(
        retention: Int64, snapshotInterval: Int64, verifyInterval: Int64, uploadInterval: Int64
    ) {
        self.uploadInterval = uploadInterval
        (self.retention, self.snapshotInterval, self.verifyInterval) = (
            retention, snapshotInterval, verifyInterval
        )
    }

    /// The time between two uploads of an idle sharded cluster, which let a restore name a time while it was idle.
    var idleInterval: Int64 { max(uploadInterval, min(600_000, retention / 4)) }
}

extension SystemClock {
    static var monotonicMilliseconds: Int64 { Int64(monotonicNanoseconds() / 1_000_000) }
}

extension ArchiveHost {
    func describe() throws -> ClusterDescription { try ask(.describe).decoded() }

    /// The history that the cluster is writing, or whose end may yet have to be archived.
    func ownHistory(in description: ClusterDescription) -> History? {
        let record: RegionRecord = description.record
        let isOwn: Bool =
            switch record.phase {
            case .primary:
                record != RegionRecord() || description.layout.isSharded || !mayBecomeStandby()
            case .yielding, .superseded, .copying: record.hasData && record.parent == nil
            case .following, .promoting: false
            }
        return isOwn ? description.history : nil
    }

    func ask(_ request: ShipRequest) throws -> [UInt8] {
        let reply: KVReply = ship(request)
        if case .bytes(let bytes) = reply { return bytes }
        guard case .error(let error) = reply else {
            throw ArchiveError.unavailable("the cluster's reply is unexpected")
        }
        throw error.isGone
            ? ArchiveError.gone
            : ArchiveError.unavailable(String(decoding: error.text, as: UTF8.self))
    }
}

/// Reads from the node's own replica of a group.
struct GroupSource: Sendable {
    let host: any ArchiveHost
    let history: History
    let group: GroupNumber

    /// It bounds the time for which one request occupies the event loop.
    static var partBytes: Int { 1 << 20 }

    func read(_ read: GroupRead) throws -> GroupShipment {
        try GroupShipment(
            host.ask(.read(cluster: history.cluster, group: group, node: host.node, read)))
    }

    /// The group's clock. It asks for entries beyond the log's end, so that it does not delay compaction.
    func time() throws -> Int64 {
        try read(.entries(after: LogIndex(1 << 60), offset: 0, count: 1, heartbeat: nil)).header
            .time
    }

    /// Lets the replicas delete the entries before the archive's last, which the next writer compares with its log.
    func releaseLog(before index: LogIndex) {
        _ = try? host.ask(
            .read(
                cluster: history.cluster, group: group, node: host.node,
                .entries(after: LogIndex(1 << 60), offset: 0, count: 1, heartbeat: nil),
                hold: .archive(after: max(index, LogIndex(1)).previous)))
    }

    /// - Returns: nil if the committed log ends before the index.
    func entry(at index: LogIndex) throws -> LogEntry? {
        guard index > .zero else { throw ArchiveError.gone }
        var decoder: ShipmentDecoder = ShipmentDecoder(after: index.previous)
        while true {
            let count: Int = decoder.offset == 0 ? 4096 : Self.partBytes
            let bytes: [UInt8] = try read(
                .entries(after: decoder.index, offset: decoder.offset, count: count, heartbeat: nil)
            ).bytes
            guard !bytes.isEmpty else { return nil }
            if let first = try decoder.decode(bytes).first { return first.entry }
        }
    }

    /// Whether a segment ends with an entry of this log; nil if that entry has been compacted.
    func has(endOf segment: Segment) throws -> Bool? {
        guard let fingerprint = segment.fingerprint else { return nil }
        do {
            return try entry(at: segment.end.index).map(Fingerprint.init) == fingerprint
        } catch ArchiveError.gone { return nil }
    }

    /// - Returns: nil if the history has ended.
    func describePrimary() throws -> ClusterDescription? {
        let description: ClusterDescription = try host.describe()
        return description.history == history && description.record.phase == .primary
            ? description : nil
    }
}
